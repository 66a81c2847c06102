import {describe, expect, test} from '@jest/globals';
import {noOp} from '../../source/consensus/index.ts';
import {accept, accepted, CoreHarness, heartbeat, prepare, request, value} from './core-harness.ts';

/**
 * Tests the statements of Leslie Lamport's Paxos Made Simple (2001), one by one. In this project a proposal
 * number is a view, a chosen value is decided, and the distinguished proposer is the leader of a view.
 */
const one = value(request(1));
const two = value(request(2));

describe('2.2, choosing a value', () => {
	test('P1: an acceptor must accept the first proposal that it receives', () => {
		expect(new CoreHarness(1).receive(0, accept(0, 1, one)).takeMessages('accepted')).toEqual([
			accepted(0, 1),
		]);
	});

	test('P1a: it accepts a proposal iff it has not responded to a prepare request with a greater number', () => {
		const core = new CoreHarness(1).receive(2, prepare(2, 1));
		core.takeOutput();
		expect(core.receive(0, accept(0, 1, one)).takeMessages('accepted')).toEqual([]);
		expect(core.receive(2, accept(2, 1, one)).takeMessages('accepted')).toEqual([accepted(2, 1)]);
	});

	test('an acceptor can accept more than one proposal', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one)).receive(2, accept(2, 1, two));
		expect(core.replica.acceptor.accepted.get(1)).toEqual({view: 2, slot: 1, value: two});
	});

	test('P2c: the value is that of the highest-numbered proposal among those that a majority reports', () => {
		const core = new CoreHarness(0).receive(1, accept(1, 1, one));
		core.lead(3, [{view: 2, slot: 1, value: two}]);
		expect(core.takeMessages('accept')).toContainEqual(accept(3, 1, two));
	});

	test('P2c: it is any value if no acceptor of the majority has accepted a proposal', () => {
		const core = new CoreHarness(0).lead().submit(request(1));
		expect(core.takeMessages('accept')[0]?.value.requests).toEqual([request(1)]);
	});

	test('a promise holds the proposal with the highest number that the acceptor has accepted, if any', () => {
		const core = new CoreHarness(1)
			.receive(0, accept(0, 1, one))
			.receive(2, accept(2, 1, two))
			.receive(0, prepare(3, 1));
		expect(core.takeMessages('promise')).toMatchObject([
			{view: 3, accepted: [{view: 2, slot: 1, value: two}]},
		]);
	});

	test('an acceptor needs to remember its promise and its highest proposal, even if it fails and is restarted', () => {
		const entries = new CoreHarness(1)
			.receive(0, accept(0, 1, one))
			.receive(2, prepare(2, 1))
			.takeOutput().writes;
		const again = new CoreHarness(1, {}, entries);
		expect(again.receive(0, accept(0, 1, two)).takeMessages('accepted')).toEqual([]);
		expect(again.receive(2, prepare(2, 1)).takeMessages('promise')).toMatchObject([
			{accepted: [{view: 0, value: one}]},
		]);
	});

	test('the proposer can abandon a proposal and forget it, as long as it never issues another one with that number', () => {
		const entries = new CoreHarness(0).lead().submit(request(1)).takeOutput().writes;
		const again = new CoreHarness(0, {}, entries).tick(5).submit(request(2));
		expect(again.takeMessages('accept')).toEqual([]);
		again.campaign(3);
		expect(again.takeMessages('prepare').map(({view}) => view)).toEqual([3]);
	});
});

describe('2.3, learning a chosen value', () => {
	test('a learner finds out that a majority of acceptors have accepted the proposal', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one));
		expect(core.receive(0, accepted(0, 1)).takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('a learner that missed it learns when a new proposal is issued, or asks', () => {
		const core = new CoreHarness(2).receive(0, accept(0, 1, one));
		core.receive(1, heartbeat(0, {deliveredSlot: 1})).receive(1, heartbeat(0, {deliveredSlot: 1}));
		expect(core.takeMessages('logRequest')).toEqual([{type: 'logRequest', fromSlot: 1}]);
		core.receive(1, accept(1, 1, one), accepted(1, 1));
		expect(core.takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});
});

describe('2.4, progress', () => {
	test('a distinguished proposer is the only one to try issuing proposals', () => {
		const core = new CoreHarness(1)
			.receive(0, heartbeat(0, {isLeading: true}))
			.submit(request(1))
			.tick(20);
		const types = new Set(core.takeOutput().messages.map(({message}) => message.type));
		expect(types).not.toContain('prepare');
		expect(types).not.toContain('accept');
	});

	test('a proposer that hears of a higher number abandons its own', () => {
		const core = new CoreHarness(0).lead().receive(1, heartbeat(1));
		expect(core.replica.status()).toMatchObject({view: 1, role: 'follower'});
		core.takeOutput();
		expect(core.submit(request(1)).takeMessages('accept')).toEqual([]);
	});

	test('it then tries a higher number of its own, when its turn comes', () => {
		const core = new CoreHarness(0).lead().receive(1, heartbeat(1)).campaign(3);
		expect(core.takeMessages('prepare')).toContainEqual(prepare(3, 1));
	});
});

describe('2.5, the implementation', () => {
	test('the response is recorded in stable storage before it is sent', () => {
		// One step returns both the write and the message; the driver sends the message once the write is
		// durable.
		const {writes, messages} = new CoreHarness(1).receive(0, accept(0, 1, one)).takeOutput();
		expect(writes).toContainEqual({type: 'accepted', view: 0, slot: 1, value: one});
		expect(messages).toContainEqual({to: 'all', message: accepted(0, 1)});
	});

	test('no two proposals are ever issued with the same number: different proposers choose from disjoint sets', () => {
		const views = [0, 1, 2].map(id => {
			const core = new CoreHarness(id);
			for (const view of [id, id + 3]) core.campaign(view);
			return core.takeMessages('prepare').map(({view}) => view);
		});
		for (const [id, own] of views.entries()) for (const view of own) expect(view % 3).toBe(id);
	});
});

describe('3, implementing a state machine', () => {
	test('a new leader executes phase 1 for all instances from a slot on, with a single short message', () => {
		const core = new CoreHarness(1)
			.receive(0, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2})
			.campaign(1);
		expect(core.takeMessages('prepare')).toEqual([prepare(1, 3)]);
	});

	test('commands 136 and 137: it fills the gap with a no-op that leaves the state unchanged', () => {
		const core = new CoreHarness(0).lead(0, [{view: 0, slot: 2, value: two}]);
		expect(core.takeMessages('accept')).toEqual([accept(0, 1, noOp), accept(0, 2, two)]);
	});

	test('command 138 may be proposed before the leader learns that 137 is chosen, up to a window', () => {
		const core = new CoreHarness(0, {windowSlots: 2}).lead();
		for (const sequence of [1, 2, 3]) core.submit(request(sequence));
		expect(core.takeMessages('accept').map(({slot}) => slot)).toEqual([1, 2]);
	});

	test('a server executes command i only when it has learned all commands before it', () => {
		const core = new CoreHarness(1)
			.receive(0, accept(0, 1, one), accept(0, 2, two))
			.receive(0, accepted(0, 2));
		expect(core.takeOutput().decisions).toEqual([]);
		expect(
			core
				.receive(0, accepted(0, 1))
				.takeOutput()
				.decisions.map(({slot}) => slot),
		).toEqual([1, 2]);
	});
});

describe('rules beyond the paper', () => {
	test('R1: a promise never decreases, and is written before it is sent', () => {
		const core = new CoreHarness(1)
			.receive(2, prepare(2, 1))
			.receive(0, prepare(0, 1))
			.receive(1, heartbeat(1));
		const {writes} = core.takeOutput();
		expect(writes).toEqual([
			{type: 'view', view: 0},
			{type: 'view', view: 2},
		]);
	});

	test('R2: messages of older views are ignored, newer views are entered', () => {
		const core = new CoreHarness(1).receive(2, heartbeat(2));
		core.takeOutput();
		expect(core.receive(0, accept(0, 1, one), accepted(0, 1), prepare(0, 1)).takeOutput().messages).toEqual(
			[],
		);
		expect(core.receive(2, accept(5, 1, one)).replica.view).toBe(5);
	});

	test('R3: a restarted leader does not propose in a view of an earlier run', () => {
		const entries = new CoreHarness(0).lead().takeOutput().writes;
		const again = new CoreHarness(0, {}, entries).submit(request(1)).tick(10);
		expect(again.replica.status()).toMatchObject({view: 0, role: 'follower'});
		expect(again.takeMessages('accept')).toEqual([]);
	});

	test('R8: a promise reports which slots it has compacted, and a leader behind them catches up first', () => {
		const core = new CoreHarness(0).lead(0, [], 3);
		expect(core.replica.status().role).toBe('candidate');
		expect(core.takeMessages('accept')).toEqual([]);
	});

	test('R9: a replica that is alone in suspecting the leader stays in the view', () => {
		const core = new CoreHarness(1).receive(0, heartbeat(0, {isLeading: true})).tick(50);
		expect(core.replica.status()).toMatchObject({view: 0, isSuspecting: true});
	});

	test('R10: a candidate keeps its view and repeats its prepare', () => {
		const core = new CoreHarness(1).campaign(1).tick(50);
		expect(core.replica.view).toBe(1);
		expect(new Set(core.takeMessages('prepare').map(({view}) => view))).toEqual(new Set([1]));
	});
});
