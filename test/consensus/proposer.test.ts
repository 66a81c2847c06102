import {describe, expect, test} from '@jest/globals';
import {firstViewOf, noOp} from '../../source/consensus/index.ts';
import {
	accept,
	accepted,
	CoreHarness,
	firstVoters,
	heartbeat,
	prepare,
	promise,
	request,
	value,
} from './core-harness.ts';

const one = value(request(1));
const two = value(request(2));

/** Returns the slots proposed since the last call, each with its number of requests. */
const proposals = (core: CoreHarness) =>
	core.takeMessages('accept').map(({slot, value: {requests}}) => [slot, requests.length]);

describe('Proposer', () => {
	test('proposes nothing before a majority has promised', () => {
		const core = new CoreHarness(0).campaign();
		expect(core.replica.view).toBe(0);
		core.submit(request(1));
		expect(proposals(core)).toEqual([]);
		core.lead();
		expect(proposals(core)).toEqual([[1, 1]]);
	});

	test('re-proposes the highest-view value for each slot, or a no-op if there is none', () => {
		const core = new CoreHarness(0).receive(1, {
			type: 'accept',
			view: 1,
			slot: 1,
			value: one,
		});
		core.lead(3, [
			{view: 2, slot: 1, value: two},
			{view: 2, slot: 3, value: two},
		]);
		const again = core.takeMessages('accept').filter(({view}) => view === 3);
		expect(again.map(({slot, value: proposed}) => [slot, proposed])).toEqual([
			[1, two],
			[2, noOp],
			[3, two],
		]);
	});

	test('proposes new requests after all slots that older views left undecided', () => {
		const core = new CoreHarness(0).campaign().submit(request(7));
		core.lead(0, [{view: 0, slot: 2, value: two}]);
		expect(proposals(core)).toEqual([
			[1, 0],
			[2, 1],
			[3, 1],
		]);
	});

	test('catches up before leading if a promise has compacted slots that it has not delivered', () => {
		const core = new CoreHarness(0).campaign().submit(request(3)).lead(0, [], 2);
		expect(core.replica.status().role).toBe('candidate');
		expect(proposals(core)).toEqual([]);
		core.receive(1, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
		expect(core.replica.status().role).toBe('leader');
		expect(proposals(core)).toEqual([[3, 1]]);
	});

	test('leads without catching up if enough other promises have compacted nothing', () => {
		const core = new CoreHarness(1);
		core.campaign(1);
		core.receive(2, promise(1, 1, {unknownThrough: 9}));
		expect(core.replica.status().role).toBe('candidate');
		core.receive(0, promise(1, 1));
		expect(core.replica.status().role).toBe('leader');
	});

	test('counts a promise when it has received all of its pages', () => {
		const core = new CoreHarness(0).campaign();
		core.takeOutput();
		const first = promise(0, 1, {untilSlot: 2, accepted: [{view: 0, slot: 1, value: one}]});
		core.receive(1, first);
		expect(core.replica.status().role).toBe('candidate');
		expect(core.takeMessages('prepare')).toEqual([prepare(0, 2)]);
		core.receive(1, first);
		expect(core.replica.status().role).toBe('candidate');
		core.receive(1, {
			...first,
			fromSlot: 2,
			untilSlot: null,
			accepted: [{view: 0, slot: 2, value: two}],
		});
		expect(proposals(core)).toEqual([
			[1, 1],
			[2, 1],
		]);
	});

	test('batches the requests that had to wait for the window', () => {
		const core = new CoreHarness(0, {windowSlots: 1, queueRequests: 9}).lead();
		core.submit(request(1)).submit(request(2)).submit(request(3), request(4));
		expect(proposals(core)).toEqual([[1, 1]]);
		core.receive(1, accepted(0, 1));
		expect(proposals(core)).toEqual([[2, 2]]);
		core.receive(1, accepted(0, 2));
		expect(proposals(core)).toEqual([[3, 1]]);
	});

	test('skips a slot on command', () => {
		const core = new CoreHarness(0).lead().step({type: 'skip', slot: 2});
		for (const sequence of [1, 2, 3]) core.submit(request(sequence));
		expect(proposals(core)).toEqual([
			[1, 1],
			[3, 1],
			[4, 1],
		]);
		expect(core.replica.status().skips).toEqual([]);
	});

	test('still skips a slot after the voters have changed', () => {
		const next = {...firstVoters(3), epoch: 1};
		const core = new CoreHarness(0, {skipSlots: [3]}).lead();
		core.step({type: 'changeVoters', now: 1000, next}).receive(1, accepted(0, 1));
		core.lead(firstViewOf(1)).takeOutput();
		core.submit(request(1)).submit(request(2));
		expect(proposals(core)).toEqual([
			[2, 1],
			[4, 1],
		]);
	});

	test('reports a missed skip when another leader has filled the slot', () => {
		const core = new CoreHarness(0, {skipSlots: [1, 9]}).lead().receive(1, heartbeat(1));
		core.receive(1, accept(1, 1, one), accepted(1, 1));
		expect(core.takeOutput().events).toContainEqual({type: 'skipMissed', view: 1, slot: 1});
		expect(core.replica.status().skips).toEqual([9]);
	});

	test('does not skip a slot that is already proposed', () => {
		const core = new CoreHarness(0).lead().submit(request(1)).step({type: 'skip', slot: 1});
		expect(core.replica.status().skips).toEqual([]);
	});

	test('does not re-propose a request that is decided above a hole', () => {
		const core = new CoreHarness(0)
			.lead()
			.step({type: 'skip', slot: 1})
			.submit(request(1))
			.receive(1, accepted(0, 2));
		expect(core.replica.status()).toMatchObject({delivered: 0, holes: [1]});
		core.takeOutput();
		core
			.receive(1, {type: 'request', requests: [request(1)]})
			.submit(request(1))
			.tick(8);
		expect(proposals(core)).toEqual([]);
	});

	test('deduplicates a queued request that an older view has already proposed', () => {
		const core = new CoreHarness(0).campaign().submit(request(1), request(2));
		core.lead(0, [{view: 0, slot: 1, value: one}]);
		const {messages} = core.takeOutput();
		const proposed = messages.flatMap(({message}) =>
			message.type === 'accept' ? message.value.requests : [],
		);
		expect(proposed).toMatchObject([{sequence: 1}, {sequence: 2}]);
	});

	test('retransmits prepare and accept on heartbeats until they are answered', () => {
		const core = new CoreHarness(0).campaign();
		core.takeOutput();
		expect(core.tick(2).takeMessages('prepare')).toEqual([prepare(0, 1)]);
		core.lead().submit(request(1)).tick(2);
		core.takeOutput();
		expect(proposals(core.tick(2))).toEqual([[1, 1]]);
		core.receive(1, accepted(0, 1));
		core.takeOutput();
		expect(proposals(core.tick(4))).toEqual([]);
	});
});
