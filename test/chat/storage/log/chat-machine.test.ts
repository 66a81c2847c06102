import {describe, expect, jest, test} from '@jest/globals';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import {ReplicatedState} from '../../../../source/chat/model/state/replicated-state.ts';
import type {ChatValue, RequestResult} from '../../../../source/chat/model/state/types.ts';
import {ChatMachine} from '../../../../source/chat/storage/log/chat-machine.ts';
import {noOp, type Slot} from '../../../../source/consensus/index.ts';
import type {SimulatedDisk} from '../../../../source/simulation/simulated-disk.ts';
import {firstVoters} from '../../../consensus/core-harness.ts';
import {ManualClock} from '../../../replication/manual-clock.ts';
import {clusterAt} from '../../client/fixtures.ts';
import {createDisk, LoneReplica, paths} from './lone-replica.ts';

/** Opens the only session of this log. */
const opening = {type: 'openSession', client: 'a'.repeat(32), nonce: 'a', nick: 'ada'} as const;
/** A log without messages. Its first slot names the voters. */
const log: readonly ChatValue[] = [
	{...noOp, next: firstVoters(3)},
	{at: 1000, requests: [opening]},
];
const valueIn = (slot: Slot): ChatValue => log[slot - 1] ?? noOp;

/** Applies the sample log to `chat` up to a slot, and returns the resulting log text. */
function applyLog(chat: ReplicatedState, through: Slot): string {
	let text = '';
	while (chat.appliedSlot < through)
		text += chat.apply(chat.appliedSlot + 1, valueIn(chat.appliedSlot + 1)).logText;
	return text;
}

/** Returns the text of the chat log up to a slot. */
const logThrough = (slot: Slot): string => applyLog(new ReplicatedState({sessions: 10}), slot);

/** A replica whose checkpoints do not make the chat log durable until `finishCheckpoint` is called. */
class TestReplica {
	readonly lone: LoneReplica;
	/** The length of the longest single append. */
	longest = 0;
	readonly results: RequestResult[] = [];
	readonly #disk: SimulatedDisk;
	readonly #unfinished: (() => void)[] = [];

	private constructor(lone: LoneReplica, disk: SimulatedDisk) {
		this.lone = lone;
		this.#disk = disk;
		const {listeners, storage} = lone.chat.replica.machine;
		listeners.push({onResults: (_messages, results) => this.results.push(...results)});
		const append = storage.append.bind(storage);
		jest.spyOn(storage, 'append').mockImplementation((text, ...rest) => {
			this.longest = Math.max(this.longest, text.length);
			append(text, ...rest);
		});
		const sync = storage.chatLog.sync.bind(storage.chatLog);
		jest
			.spyOn(storage.chatLog, 'sync')
			.mockImplementation(() => new Promise<void>(resolve => this.#unfinished.push(resolve)).then(sync));
	}

	static async start(): Promise<TestReplica> {
		const disk = await createDisk();
		const settings = {sessions: 10, segmentBytes: 1_048_576};
		return new TestReplica(await LoneReplica.start(disk, {settings}), disk);
	}

	/** Learns the decided values up to a slot from a peer. */
	learn(through: Slot): this {
		const fromSlot = this.lone.chat.replica.core.learner.deliveredSlot + 1;
		const values = Array.from({length: through - fromSlot + 1}, (_, index) => valueIn(fromSlot + index));
		this.lone.receive(2, {type: 'logEntries', fromSlot, values, deliveredSlot: through});
		return this;
	}

	/** Fetches the chat log up to `slot` from a peer that has compacted its journal that far. */
	fetch(slot: Slot): this {
		const ahead = new ReplicatedState({sessions: 10});
		const fromByte = this.lone.chat.state.end.bytes;
		const data = applyLog(ahead, slot).slice(fromByte);
		const {hash, bytes: logBytes} = ahead.end;
		this.lone.receive(0, {type: 'compacted', compactedThrough: slot});
		this.lone.receive(0, {type: 'logBytes', fromByte, data, hash, logBytes, restoredAt: 0});
		return this;
	}

	async finishCheckpoint(): Promise<void> {
		await this.lone.settle();
		expect(this.#unfinished).toHaveLength(1);
		this.#unfinished.pop()!();
		await this.lone.settle();
	}

	async readLog(): Promise<string> {
		await this.lone.settle();
		return this.#disk.contentOf(paths.chatLog).toString();
	}

	get slots() {
		const {core, machine} = this.lone.chat.replica;
		return [machine.appliedSlot, core.learner.deliveredSlot, core.acceptor.compactedThrough];
	}
}

describe('a fetched log', () => {
	test('is applied immediately, and reported to the core once it is durable', async () => {
		const replica = (await TestReplica.start()).learn(1).fetch(7);
		await replica.lone.settle();
		expect(replica.slots).toEqual([7, 1, 0]);
		await replica.finishCheckpoint();
		expect(replica.slots).toEqual([7, 7, 7]);
	});

	test.each([5, 7, 9])(
		'and slots up to %d that the core learns meanwhile are written only once',
		async through => {
			const replica = await TestReplica.start();
			await replica.fetch(7).learn(through).finishCheckpoint();
			const latest = Math.max(7, through);
			expect(replica.slots).toEqual([latest, latest, 7]);
			expect(replica.learn(10).slots).toEqual([10, 10, 7]);
			expect(await replica.readLog()).toBe(logThrough(10));
		},
	);

	test.each([1, 7])(
		'answers the requests it contains, and the core drops them (core at slot %d)',
		async through => {
			const replica = (await TestReplica.start()).learn(1);
			const {chat} = replica.lone;
			const {requests} = chat.replica.core;
			chat.submit([opening]);
			expect(requests.size).toBe(1);
			await replica.fetch(7).learn(through).finishCheckpoint();
			expect(replica.results).toEqual([expect.objectContaining({status: 'opened', session: 2})]);
			replica.lone.advance(4 * defaults.heartbeatMs);
			await replica.lone.settle();
			expect(requests.size).toBe(0);
		},
	);
});

test.each(['learn', 'fetch'] as const)(
	'a long stretch of the log is appended in chunks, because reads seek to chunk boundaries: %s',
	async how => {
		const replica = (await TestReplica.start())[how](4000);
		const text = await replica.readLog();
		expect(text.length).toBeGreaterThan(150_000);
		expect(replica.longest).toBeLessThan(70_000);
		expect(text).toBe(logThrough(4000));
	},
);

test('the core compacts slots only after the chat log is durable', async () => {
	const replica = (await TestReplica.start()).learn(5);
	replica.lone.chat.replica.requestCheckpoint();
	// The second checkpoint waits for the first.
	replica.lone.chat.replica.requestCheckpoint();
	await replica.learn(8).lone.settle();
	expect(replica.slots).toEqual([8, 8, 0]);
	await replica.finishCheckpoint();
	expect(replica.slots).toEqual([8, 8, 5]);
	await replica.finishCheckpoint();
	expect(replica.slots).toEqual([8, 8, 8]);
});

test('a replica that detects its own divergence does not apply the rest of the packet', async () => {
	const {lone} = await TestReplica.start();
	const {replica, state} = lone.chat;
	// Only the hashes of voters count, so the peers must appear to be connected with the voters' storage.
	const {voters} = firstVoters(3);
	const sender = {durableRecords: 0, run: '', version: 1};
	jest.spyOn(replica.peers, 'senderOf').mockImplementation(peer => ({...sender, ...voters[peer]!}));
	const [one, other] = [0, 1, 2].filter(id => id !== replica.core.options.id);
	lone.receive(one!, {type: 'logEntries', fromSlot: 1, values: log, deliveredSlot: 2});
	const wrongHash = {type: 'logHash', slot: 2, hash: 'f'.repeat(64)} as const;
	lone.receive(one!, wrongHash);
	lone.receive(other!, {type: 'logEntries', fromSlot: 3, values: [noOp], deliveredSlot: 3}, wrongHash);
	expect((await replica.failure).message).toContain('diverged after slot 2');
	expect(state.appliedSlot).toBe(2);
});

test.each([
	['an unknown session', {session: 1000}, false],
	['a gap in the sequence', {sequence: 9}, false],
	['a declined reply', {sequence: 3, target: {reference: {kind: 'reply', position: 99}}}, false],
	[
		'an edit of an erased message',
		{
			sequence: 3,
			original: {author: '', nick: 'ada', room: '#main', readers: null},
			target: {reference: {kind: 'edit', position: 1}},
		},
		true,
	],
	['a duplicate of a message that still exists', {sequence: 2}, false],
	['a duplicate of an erased message', {sequence: 1}, true],
] as const)('whether %s clears the journal', async (_name, fields, isCleared) => {
	const {machine} = (await TestReplica.start()).lone.chat.replica;
	const message = {
		type: 'message',
		client: 'a'.repeat(32),
		session: 2,
		sequence: 1,
		nick: 'ada',
		text: 'hi',
	} as const;
	applyLog(machine.state, 2);
	machine.state.apply(3, {at: 1000, requests: [message, {...message, sequence: 2}]});
	machine.state.references.erase(1);
	const clearJournal = jest.spyOn(machine, 'clearJournal');
	machine.apply([{slot: 4, value: {at: 1000, requests: [{...message, ...fields}]}}]);
	expect(clearJournal).toHaveBeenCalledTimes(Number(isCleared));
});

describe('ChatMachine', () => {
	/** Creates a machine whose appends complete when the test calls them, in `appends`. */
	function createMachine() {
		const appends: Array<() => void> = [];
		const published: string[] = [];
		const machine = new ChatMachine({
			state: new ReplicatedState({sessions: 10}),
			storage: {
				append: (_text, _end, done) => appends.push(done),
				checkpoint: ({end}) => ({persist: async () => end, release: async () => {}}),
				read() {},
				async close() {},
			},
			cluster: {...clusterAt(1), checkpointBytes: 10_000},
			transfers: {send() {}} as never,
			clock: new ManualClock(),
			pendingRequests: () => [],
		});
		machine.listeners.push({
			onResults: (messages, results) =>
				published.push(...messages.map(({text}) => text), ...results.map(({status}) => status)),
		});
		const message = {
			type: 'message',
			client: opening.client,
			session: 1,
			sequence: 1,
			nick: 'ada',
			text: 'hi',
		} as const;
		machine.apply(
			[opening, message].map((request, index) => ({slot: index + 1, value: {at: 0, requests: [request]}})),
		);
		return {appends, machine, message, published};
	}

	test('publishes messages and results, also those of a retry, only once they are in the chat log', () => {
		const {appends, machine, message, published} = createMachine();
		machine.publishResults([message]);
		expect(published).toEqual([]);
		for (const done of appends) done();
		expect(published).toEqual(['hi', 'opened', 'ok', 'ok']);
		expect(machine.founding).toBe(machine.hashAt(1));
	});

	test('publishes a long stretch of slots once, after its last chunk', () => {
		const {appends, machine, message, published} = createMachine();
		const text = 'x'.repeat(70_000);
		machine.apply(
			[2, 3].map(sequence => ({
				slot: sequence + 1,
				value: {at: 0, requests: [{...message, sequence, text}]},
			})),
		);
		const counts = appends.map(done => {
			done();
			return published.length;
		});
		expect(counts).toEqual([3, 3, 7]);
	});

	test('clears the journal of an erased text that shares its slot with other requests of its client', () => {
		const {machine, message} = createMachine();
		machine.state.references.erase(1);
		const clearJournal = jest.spyOn(machine, 'clearJournal');
		const requests = [{...message, sequence: 9}, {...message, session: 9}, message];
		machine.apply([{slot: 3, value: {at: 0, requests}}]);
		expect(clearJournal).toHaveBeenCalled();
	});

	test('asks for a checkpoint once a text is erased, or the journal is long', () => {
		const {machine} = createMachine();
		expect([0, 10_001].map(bytes => machine.isCheckpointDue(bytes))).toEqual([false, true]);
		machine.state.references.erase(1);
		expect(machine.isCheckpointDue(0)).toBe(true);
	});

	test('takes no checkpoint among the slots of a cluster from before the restore', () => {
		const {machine} = createMachine();
		machine.onTransfer(1, {type: 'logBytes', fromByte: 0, data: '', hash: null, logBytes: 0, restoredAt: 3});
		expect(machine.checkpoint()).toBeUndefined();
		machine.apply([{slot: 3, value: noOp}]);
		expect(machine.checkpoint()).toBeDefined();
	});
});
