import {describe, expect, test} from '@jest/globals';
import {ReplicaService} from '../../../source/chat/log/chat-machine.ts';
import {ReplicatedState} from '../../../source/chat/state/replicated-state.ts';
import {requestFunctions} from '../../../source/chat/state/requests.ts';
import type {Request, RequestResult, Value} from '../../../source/chat/state/types.ts';
import {noOp, Replica, type Slot} from '../../../source/consensus/index.ts';
import {firstVoters, options} from '../../consensus/core-harness.ts';

/** Opens the only session of this log. */
const opening: Request = {type: 'openSession', client: 'a'.repeat(32), nonce: 'a', nick: 'ada'};
/** A log without messages. Its first slot names the voters. */
const log: readonly Value[] = [
	{...noOp, next: firstVoters(3)},
	{at: 1000, requests: [opening]},
];
const valueIn = (slot: Slot): Value => log[slot - 1] ?? noOp;

/** Lets a state apply that log up to a slot. Returns its lines. */
function applyLog(chat: ReplicatedState, through: Slot): string {
	let text = '';
	while (chat.appliedSlot < through)
		text += chat.apply(chat.appliedSlot + 1, valueIn(chat.appliedSlot + 1)).logText;
	return text;
}

/** The service of replica 1. A compaction ends when `finishCompaction` is called, and everything else is done at once. */
class TestService {
	readonly chat = new ReplicatedState({sessions: 10});
	readonly service: ReplicaService;
	text = '';
	/** The longest text that was appended at once. */
	longest = 0;
	readonly results: RequestResult[] = [];
	readonly #unfinished: (() => void)[] = [];

	constructor() {
		this.service = new ReplicaService({
			replica: new Replica({...options, id: 1}, requestFunctions, []),
			chat: this.chat,
			journal: {append: (_entries, done) => done(), defer: () => {}},
			storage: {
				append: (text, {bytes}, done) => {
					this.text += text;
					this.longest = Math.max(this.longest, text.length);
					expect(this.text).toHaveLength(bytes);
					done();
				},
				compact: (_state, entries, done) => {
					this.#unfinished.push(() => {
						entries();
						done();
					});
				},
				read: () => {},
			},
			transport: {broadcast: () => {}, send: () => {}},
			time: () => 1000,
			fetcher: {
				bytesFor: () => 0,
				leader: () => null,
				onMismatch: peer => {
					throw new Error(`r${peer} has another log`);
				},
				now: () => 0,
				schedule: run => run(),
			},
			callbacks: {
				onApplied: () => {},
				onFetched: () => {},
				onResults: (_messages, results) => this.results.push(...results),
				onRejected: () => {},
				onEvents: () => {},
			},
		});
	}

	/** Learns the log up to this slot from a peer. */
	learn(through: Slot): this {
		const fromSlot = this.service.replica.learner.deliveredSlot + 1;
		const values = Array.from({length: through - fromSlot + 1}, (_, index) => valueIn(fromSlot + index));
		this.service.driver.receive(2, [{type: 'logEntries', fromSlot, values, deliveredSlot: through}]);
		return this;
	}

	/** Fetches the chat log up to this slot from a peer that has compacted its journal up to there. */
	fetch(slot: Slot): this {
		const ahead = new ReplicatedState({sessions: 10});
		const fromByte = this.chat.end.bytes;
		const data = applyLog(ahead, slot).slice(fromByte);
		const {hash, bytes: logBytes} = ahead.end;
		this.service.driver.receive(0, [{type: 'compacted', compactedThrough: slot}]);
		this.service.driver.receive(0, [{type: 'logBytes', fromByte, data, hash, logBytes}]);
		return this;
	}

	finishCompaction(): this {
		expect(this.#unfinished).toHaveLength(1);
		this.#unfinished.pop()!();
		return this;
	}

	get slots() {
		const {learner, acceptor} = this.service.replica;
		return [this.chat.appliedSlot, learner.deliveredSlot, acceptor.compactedThrough];
	}
}

describe('a fetched log', () => {
	test('is applied at once, and known to the core when it is durable', () => {
		const service = new TestService().learn(1).fetch(7);
		expect(service.slots).toEqual([7, 1, 0]);
		expect(service.finishCompaction().slots).toEqual([7, 7, 7]);
	});

	test.each([5, 7, 9])('and what the core learns meanwhile, up to slot %d, are written once', through => {
		const service = new TestService().fetch(7).learn(through).finishCompaction();
		const latest = Math.max(7, through);
		expect(service.slots).toEqual([latest, latest, 7]);
		expect(service.learn(10).slots).toEqual([10, 10, 7]);
		expect(service.text).toBe(applyLog(new ReplicatedState({sessions: 10}), 10));
	});

	test.each([1, 7])(
		'answers requests that are in it, and the core forgets them: it knows slot %d',
		through => {
			const fixture = new TestService().learn(1);
			const {driver, replica} = fixture.service;
			fixture.service.submit([opening]);
			expect(replica.requests.size).toBe(1);
			fixture.fetch(7).learn(through).finishCompaction();
			expect(fixture.results).toEqual([expect.objectContaining({status: 'opened', session: 2})]);
			for (let tick = 0; tick < 4 * options.heartbeatTicks; tick++) driver.tick();
			expect(replica.requests.size).toBe(0);
		},
	);
});

test('a long part of the log is appended in pieces, as messages are found by their ends', () => {
	for (const service of [new TestService().learn(4000), new TestService().fetch(4000)]) {
		expect(service.text.length).toBeGreaterThan(150_000);
		expect(service.longest).toBeLessThan(70_000);
		expect(service.text).toBe(applyLog(new ReplicatedState({sessions: 10}), 4000));
	}
});

test('the core drops what the chat log covers when that is durable, and not before', () => {
	const service = new TestService().learn(5);
	service.service.compact();
	// Is under way.
	service.service.compact();
	expect(service.learn(8).slots).toEqual([8, 8, 0]);
	expect(service.finishCompaction().slots).toEqual([8, 8, 5]);
});
