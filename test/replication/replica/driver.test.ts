import {describe, expect, test} from '@jest/globals';
import {requestFunctions} from '../../../source/chat/model/state/requests.ts';
import type {Request} from '../../../source/chat/model/state/types.ts';
import {
	type Input,
	InvariantError,
	type JournalEntry,
	type Message,
	noOp,
	type ReplicaId,
} from '../../../source/consensus/index.ts';
import {type DriverCallbacks, ReplicaDriver} from '../../../source/replication/replica/driver.ts';
import {
	accept,
	accepted,
	CoreHarness,
	firstVoters,
	heartbeat,
	options,
	prepare,
	promise,
	request,
	value,
} from '../../consensus/core-harness.ts';

type Ping = {readonly type: 'ping'};
type Packet = {readonly to: ReplicaId | 'all'; readonly messages: readonly (Message<Request> | Ping)[]};

const one = value(request(1));
const two = value(request(2));
const forwarded = (...requests: readonly Request[]) => ({type: 'request', requests}) as const;

/**
 * Starts the driver of a replica, by default of replica 1, a follower in view 0, with a journal whose writes
 * finish only on command. The records are empty when it returns.
 */
function startDriver(overrides: Partial<DriverCallbacks<Request, Ping>> = {}, core = new CoreHarness(1)) {
	const writes: {readonly entries: readonly JournalEntry<Request>[]; done(): void}[] = [];
	const deferred: (readonly JournalEntry<Request>[])[] = [];
	const packets: Packet[] = [];
	const inputs: Input<Request>[] = [];
	const obsolete = new Set<Request>();
	const driver = new ReplicaDriver<Request, Ping>(
		core.replica,
		{append: (entries, done) => writes.push({entries, done}), defer: entries => deferred.push(entries)},
		{
			broadcast: messages => packets.push({to: 'all', messages}),
			send: (to, messages) => packets.push({to, messages}),
		},
		{
			apply() {},
			reject() {},
			fetchState() {},
			onPeerMessage() {},
			onEvents() {},
			isObsolete: each => obsolete.has(each),
			keyOf: requestFunctions.keyOf,
			filterMessages: messages => messages,
			...overrides,
		},
		() => 1000,
		(input, step) => {
			inputs.push(input);
			return step();
		},
	);
	const finishWrite = () => writes.shift()!.done();
	const finishAllWrites = () => {
		while (writes.length > 0) finishWrite();
	};
	finishAllWrites();
	packets.length = 0;
	inputs.length = 0;
	return {driver, writes, deferred, packets, inputs, obsolete, finishWrite, finishAllWrites};
}

/**
 * Starts the driver of the leader of view 0. `takeProposals` finishes the writes and returns new proposals.
 */
function startLeader() {
	const {driver, packets, finishAllWrites} = startDriver({}, new CoreHarness(0).lead());
	const takeProposals = () => {
		finishAllWrites();
		return packets.splice(0).flatMap(({messages}) => messages.filter(({type}) => type === 'accept'));
	};
	return {driver, takeProposals};
}

describe('ReplicaDriver', () => {
	test.each([
		['behind the clock', 400, 1000],
		['8 s ahead of the clock', 9000, 9001],
		['at the end of the tolerance', 11_000, 11_000],
		['beyond the tolerance', 60_000, 1000],
	])('stamps the next value correctly if the latest time is %s', (_, at, now) => {
		const {driver, inputs} = startDriver();
		driver.receive(0, [accept(0, 1, {...one, at})]);
		driver.propose([request(2)]);
		expect(inputs.at(-1)).toMatchObject({type: 'request', now});
	});

	test.each([
		['promise', prepare(3, 1), {to: 0, messages: [promise(3, 1)]}],
		['vote', accept(0, 1, one), {to: 'all', messages: [accepted(0, 1)]}],
	])('sends a %s only once it is durable', (_, message, reply) => {
		const {driver, packets, finishWrite} = startDriver();
		driver.receive(0, [message]);
		expect(packets).toEqual([]);
		finishWrite();
		expect(packets).toEqual([reply]);
	});

	test('stops if the journal completes a write twice', () => {
		const {driver, writes} = startDriver();
		driver.receive(0, [prepare(3, 1)]);
		writes[0]!.done();
		expect(writes[0]!.done).toThrow(InvariantError);
	});

	test('stops instead of sending a promise for a view that is not durable', () => {
		const core = new CoreHarness(1);
		const {driver, packets} = startDriver({}, core);
		// Bypassing the driver loses the journal entry of the view.
		core.replica.step({type: 'messages', now: 0, from: 0, messages: [prepare(3, 1)]});
		expect(() => driver.receive(0, [prepare(3, 1)])).toThrow(InvariantError);
		expect(packets).toEqual([]);
	});

	test('counts its own vote only once it is durable, and does not wait for the decision to be written', () => {
		const applied: unknown[] = [];
		const {driver, writes, deferred, finishWrite} = startDriver({
			apply: decisions => applied.push(decisions),
		});
		driver.receive(0, [accept(0, 1, one), accepted(0, 1)]);
		expect(applied).toEqual([]);
		finishWrite();
		expect(applied).toEqual([[{slot: 1, value: one}]]);
		expect(deferred).toEqual([[{type: 'decided', slot: 1}]]);
		expect(writes).toEqual([]);
	});

	test('holds back a repeated vote, which has no entry of its own, until the first is durable', () => {
		const {driver, packets, finishWrite} = startDriver();
		driver.receive(0, [accept(0, 1, one)]);
		driver.receive(0, [accept(0, 1, one)]);
		expect(packets).toEqual([]);
		finishWrite();
		expect(packets.flatMap(({messages}) => messages)).toEqual([accepted(0, 1), accepted(0, 1)]);
	});

	test('puts the steps taken during a write into the next write, and sends their messages after it', () => {
		const {driver, writes, packets, finishWrite} = startDriver();
		driver.receive(0, [accept(0, 1, one)]);
		driver.receive(0, [accept(0, 2, two), accepted(0, 1)]);
		driver.receive(0, [accept(0, 3, two)]);
		expect(writes).toHaveLength(1);
		finishWrite();
		expect(writes.map(({entries}) => entries.map(({type}) => type))).toEqual([
			['accepted', 'accepted', 'decided'],
		]);
		expect(packets.splice(0)).toEqual([{to: 'all', messages: [accepted(0, 1)]}]);
		finishWrite();
		expect(packets).toEqual([{to: 'all', messages: [accepted(0, 2), accepted(0, 3)]}]);
	});

	test('sends one packet to each peer, and its messages to itself to none', () => {
		const {driver, packets, inputs, finishWrite} = startDriver();
		driver.receive(0, [prepare(3, 1), prepare(3, 2)]);
		finishWrite();
		expect(packets.splice(0)).toEqual([{to: 0, messages: [promise(3, 1), promise(3, 2)]}]);
		// View 4 is this replica's own, so it forwards requests to itself.
		driver.receive(0, [heartbeat(4)]);
		finishWrite();
		driver.propose([request(1)]);
		expect(packets).toEqual([]);
		expect(inputs.at(-1)).toMatchObject({from: 1, messages: [forwarded(request(1))]});
	});

	test('sends only the messages that the filter lets through', () => {
		const {driver, packets} = startDriver({filterMessages: () => []});
		driver.propose([request(1)]);
		expect(packets).toEqual([]);
	});

	test('keeps obsolete requests out of the core, whether they come from a client or a peer', () => {
		const {driver, obsolete} = startDriver();
		const applied = request(1);
		obsolete.add(applied);
		// A write in progress delays the forwarding, which would also remove an obsolete request.
		driver.receive(0, [accept(0, 1, one)]);
		expect(driver.propose([applied, request(2)])).toEqual([applied]);
		driver.receive(2, [forwarded(applied, request(3))]);
		expect(driver.replica.requests.commands).toEqual([request(2), request(3)]);
	});

	test('drops the requests that became obsolete while they waited to be forwarded', () => {
		const {driver, packets, obsolete, finishWrite} = startDriver();
		const [first, second, third] = [request(1), request(2), request(3)];
		driver.receive(0, [accept(0, 1, one)]);
		driver.propose([first]);
		driver.propose([second, third]);
		obsolete.add(first).add(second);
		finishWrite();
		expect(packets.filter(({to}) => to === 0)).toEqual([{to: 0, messages: [forwarded(third)]}]);
		expect(driver.replica.requests.commands).toEqual([third]);
	});

	describe('after a request was decided without effect', () => {
		function decide() {
			const {driver, packets, finishAllWrites} = startDriver();
			driver.receive(0, [accept(0, 1, one), accepted(0, 1)]);
			finishAllWrites();
			expect(driver.replica.learner.deliveredSlot).toBe(1);
			/** Returns where requests have been sent by the time that the first retransmission is due. */
			const destinations = () => {
				for (let tick = 0; tick < 2 * options.heartbeatTicks; tick++) driver.tick();
				return packets
					.filter(({messages}) => messages.some(({type}) => type === 'request'))
					.map(({to}) => to);
			};
			return {driver, destinations};
		}

		test("forwards a peer's copy once, and then drops it", () => {
			const {driver, destinations} = decide();
			driver.receive(2, [forwarded(request(1))]);
			expect(destinations()).toEqual([0]);
			expect(driver.replica.requests.size).toBe(0);
		});

		test("retransmits a client's retry", () => {
			const {driver, destinations} = decide();
			driver.propose([request(1)]);
			expect(destinations()).toEqual([0, 'all']);
		});
	});

	test('passes the messages that are not for the core to the callback', () => {
		const received: unknown[] = [];
		const {driver, inputs} = startDriver({onPeerMessage: (...call) => received.push(call)});
		driver.receive(2, [{type: 'ping'}]);
		expect(received).toEqual([[2, {type: 'ping'}]]);
		expect(inputs).toEqual([]);
	});

	test('reports the requests that do not fit into the queue', () => {
		const rejected: unknown[] = [];
		const {driver} = startDriver({reject: requests => rejected.push(requests)});
		for (let sequence = 0; sequence <= options.queueRequests; sequence++) driver.propose([request(sequence)]);
		expect(rejected).toEqual([[request(options.queueRequests)]]);
	});

	test("fetches a peer's state if its log is compacted, and starts the next journal after that state", () => {
		const fetched: ReplicaId[] = [];
		const {driver, finishWrite} = startDriver({fetchState: peer => fetched.push(peer)});
		driver.receive(0, [accept(0, 5, one), accept(0, 6, two)]);
		finishWrite();
		driver.receive(2, [{type: 'compacted', compactedThrough: 5}]);
		expect(fetched).toEqual([2]);
		expect(driver.compact({slot: 5, configuration: firstVoters(3)}, entries => entries)).toEqual([
			{type: 'view', view: 0},
			{type: 'accepted', view: 0, slot: 6, value: two},
		]);
	});

	test("writes the view of a fetched state's epoch after the rotation, without waiting for another input", () => {
		const {driver, writes} = startDriver();
		const configuration = {...firstVoters(3), epoch: 1};
		expect(driver.compact({slot: 5, configuration}, () => writes.length)).toBe(0);
		expect(writes.map(({entries}) => entries)).toEqual([[{type: 'view', view: driver.replica.view}]]);
	});

	test('does not suspect a leader that is ahead while its state is arriving', () => {
		const {driver} = startDriver();
		for (let tick = 0; tick < 4 * options.suspicionTimeoutTicks; tick++) {
			driver.receive(0, [heartbeat(0, {isLeading: true, deliveredSlot: 9})]);
			driver.onFetchProgress();
			driver.tick();
		}

		expect(driver.replica.status().isSuspecting).toBe(false);
	});

	test('sends one heartbeat for every heartbeatTicks ticks', () => {
		const {driver, packets} = startDriver();
		for (let tick = 0; tick < 2 * options.heartbeatTicks; tick++) driver.tick();
		expect(packets).toEqual([
			{to: 'all', messages: [heartbeat(0)]},
			{to: 'all', messages: [heartbeat(0)]},
		]);
	});

	test('proposes a change of voters, stamped with the current time', () => {
		const {driver, takeProposals} = startLeader();
		const next = {...firstVoters(2), epoch: 1};
		driver.changeVoters(next);
		expect(takeProposals()).toEqual([accept(0, 1, {at: 1000, requests: [], next})]);
	});

	test('leaves a skipped slot open, and fills it with a no-op on heal', () => {
		const {driver, takeProposals} = startLeader();
		driver.skip(1);
		driver.propose([request(1)]);
		expect(takeProposals()).toEqual([accept(0, 2, one)]);
		driver.heal();
		expect(takeProposals()).toEqual([accept(0, 1, noOp)]);
	});

	test('reports a suspicion as soon as the leader disconnects', () => {
		const events: string[] = [];
		const {driver} = startDriver({onEvents: all => events.push(...all.map(({type}) => type))});
		driver.onDisconnected(0);
		expect(events).toContain('leaderSuspected');
	});
});
