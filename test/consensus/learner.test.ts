import {describe, expect, test} from '@jest/globals';
import {accept, accepted, CoreHarness, heartbeat, request, value} from './core-harness.ts';

const one = value(request(1));
const two = value(request(2));
const three = value(request(3));

/** Builds a reply to a log request that holds the whole log. */
const log = (...values: readonly (typeof one)[]) =>
	({type: 'logEntries', fromSlot: 1, values, deliveredSlot: values.length}) as const;

/** Returns the messages with which a replica answers a request for its log. */
function replyTo(core: CoreHarness, fromSlot: number) {
	core.takeOutput();
	const {messages} = core.receive(2, {type: 'logRequest', fromSlot}).takeOutput();
	return messages.map(({message}) => message);
}

describe('Learner', () => {
	test('decides a slot when a majority has voted for it, including its own vote', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one));
		expect(core.takeOutput().decisions).toEqual([]);
		const {decisions, writes} = core.receive(2, accepted(0, 1)).takeOutput();
		expect(decisions).toEqual([{slot: 1, value: one}]);
		expect(writes).toEqual([{type: 'decided', slot: 1}]);
	});

	test('counts one vote per replica', () => {
		const core = new CoreHarness(1, {replicas: 5}).receive(0, accept(0, 1, one));
		for (let time = 0; time < 5; time++) core.receive(2, accepted(0, 1));
		expect(core.takeOutput().decisions).toEqual([]);
		expect(core.receive(3, accepted(0, 1)).takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('does not count the vote of a replica that is not a voter', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one));
		expect(core.receive(7, accepted(0, 1)).takeOutput().decisions).toEqual([]);
		expect(core.receive(2, accepted(0, 1)).takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('does not combine votes from different views', () => {
		const core = new CoreHarness(1, {replicas: 5}).receive(0, accept(0, 1, one)).receive(2, accepted(0, 1));
		core.receive(2, accept(2, 1, one));
		expect(core.receive(3, accepted(2, 1)).takeOutput().decisions).toEqual([]);
		expect(core.receive(4, accepted(2, 1)).takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('does not decide the value of an older view with votes for a newer one', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one)).receive(2, heartbeat(2));
		const {decisions} = core.receive(0, accepted(2, 1)).receive(2, accepted(2, 1)).takeOutput();
		expect(decisions).toEqual([]);
	});

	test('delivers slots once, in order and without gaps', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one), accept(0, 2, two), accept(0, 3, three));
		core.receive(2, accepted(0, 3)).receive(2, accepted(0, 2));
		expect(core.takeOutput().decisions).toEqual([]);
		expect(core.replica.status()).toMatchObject({delivered: 0, decided: 3, holes: [1]});
		core.receive(2, accepted(0, 1)).receive(2, accepted(0, 1));
		expect(core.takeOutput().decisions.map(({slot}) => slot)).toEqual([1, 2, 3]);
	});

	test('requests missing slots from a peer that had them at the last heartbeat, and delivers the reply', () => {
		const core = new CoreHarness(1).receive(0, heartbeat(0, {deliveredSlot: 2, isLeading: true}));
		expect(core.takeMessages('logRequest')).toEqual([]);
		core.receive(0, heartbeat(0, {deliveredSlot: 2, isLeading: true}));
		expect(core.takeMessages('logRequest')).toEqual([{type: 'logRequest', fromSlot: 1}]);
		core.receive(0, {type: 'logEntries', fromSlot: 1, values: [one, two], deliveredSlot: 2});
		const {decisions, writes} = core.takeOutput();
		expect(decisions.map(({slot}) => slot)).toEqual([1, 2]);
		expect(writes).toContainEqual({type: 'decided', slot: 1, value: one});
	});

	test('requests the next page after an incomplete reply', () => {
		const core = new CoreHarness(1).receive(0, {
			type: 'logEntries',
			fromSlot: 1,
			values: [one],
			deliveredSlot: 3,
		});
		expect(core.takeMessages('logRequest')).toEqual([{type: 'logRequest', fromSlot: 2}]);
	});

	test('answers a log request with delivered values, or with the snapshot slot for older ones', () => {
		const core = new CoreHarness(1).receive(0, {
			type: 'logEntries',
			fromSlot: 1,
			values: [one, two],
			deliveredSlot: 2,
		});
		core.takeOutput();
		expect(core.receive(2, {type: 'logRequest', fromSlot: 2}).takeMessages('logEntries')).toEqual([
			{type: 'logEntries', fromSlot: 2, values: [two], deliveredSlot: 2},
		]);
		expect(core.compact(1).takeOutput().decisions).toEqual([]);
		expect(core.receive(2, {type: 'logRequest', fromSlot: 1}).takeMessages('compacted')).toEqual([
			{type: 'compacted', compactedThrough: 1},
		]);
	});

	test('delivers decided values again after a restart, in the first step', () => {
		const entries = new CoreHarness(1)
			.receive(0, accept(0, 1, one))
			.receive(2, accepted(0, 1))
			.takeOutput().writes;
		expect(new CoreHarness(1, {}, entries).tick().takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('recognizes a decided value whose commands have their keys in a different order', () => {
		// A codec may order a command's keys differently from the application that proposed it.
		const requests = one.requests.map(command => Object.fromEntries(Object.entries(command).reverse()));
		const decoded = {...one, requests} as unknown as typeof one;
		expect(JSON.stringify(decoded)).not.toBe(JSON.stringify(one));
		const page = {type: 'logEntries', fromSlot: 1, deliveredSlot: 1} as const;
		const core = new CoreHarness(1).receive(0, {...page, values: [one]});
		expect(() => core.receive(2, {...page, values: [decoded]})).not.toThrow();
	});

	test('stops the replica when two values are decided for one slot', () => {
		const core = new CoreHarness(1).receive(0, {
			type: 'logEntries',
			fromSlot: 1,
			values: [one],
			deliveredSlot: 1,
		});
		expect(() => core.receive(2, {type: 'logEntries', fromSlot: 1, values: [two], deliveredSlot: 1})).toThrow(
			'agreement',
		);
	});

	test('retains extra log for a lagging replica if the checkpoint asks for it', () => {
		const core = new CoreHarness(1);
		core.receive(0, {type: 'logEntries', fromSlot: 1, values: [one], deliveredSlot: 1});
		core.step({
			type: 'compact',
			slot: 1,
			configuration: core.replica.voters.configuration,
			extraRetainBytes: 1,
		});
		expect(core.receive(2, {type: 'logRequest', fromSlot: 1}).takeMessages('logEntries')).toHaveLength(1);
	});

	test('counts the votes that arrive before the proposal', () => {
		const core = new CoreHarness(1).receive(0, accepted(0, 1)).receive(2, accepted(0, 1));
		expect(core.takeOutput().decisions).toEqual([]);
		expect(core.receive(0, accept(0, 1, one)).takeOutput().decisions).toEqual([{slot: 1, value: one}]);
	});

	test('keeps no record of the votes for a slot once it is decided', () => {
		const decidedWith = (voter: number) =>
			new CoreHarness(1).receive(0, accept(0, 1, one)).receive(voter, accepted(0, 1));
		const stateOf = ({replica}: CoreHarness) => replica.learner.fingerprint;
		expect(stateOf(decidedWith(2))).toEqual(stateOf(decidedWith(0)));
		const lateVote = decidedWith(0).compact(1).receive(2, accepted(0, 1));
		expect(stateOf(lateVote)).toEqual(stateOf(decidedWith(0).compact(1)));
	});

	test('does not serve a decision above a hole, which the end of the epoch may still void', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 2, two), accepted(0, 2));
		expect(core.replica.status()).toMatchObject({decided: 2, delivered: 0});
		expect(replyTo(core, 2)).toEqual([]);
	});

	test('splits a long log into pages', () => {
		const core = new CoreHarness(1, {batchBytes: 300}).receive(0, log(one, two, three));
		expect(replyTo(core, 1)).toEqual([{...log(one, two), deliveredSlot: 3}]);
	});

	test('retains only the latest values that the snapshot covers, up to retainBytes', () => {
		const core = new CoreHarness(1, {retainBytes: 300}).receive(0, log(one, two, three)).compact(3);
		expect(replyTo(core, 1)).toEqual([{type: 'compacted', compactedThrough: 3}]);
		expect(replyTo(core, 2)).toMatchObject([{type: 'logEntries', values: [two, three]}]);
	});

	test('does not store a dropped value again when a late page repeats it', () => {
		const core = new CoreHarness(1).receive(0, log(one)).compact(1).receive(2, log(one));
		expect(replyTo(core, 1)).toEqual([{type: 'compacted', compactedThrough: 1}]);
	});

	test("drops the decisions that a peer's snapshot covers, and delivers the later ones", () => {
		const core = new CoreHarness(1, {retainBytes: 1000}).receive(0, log(one));
		core.receive(0, accept(0, 3, two), accepted(0, 3), accept(0, 4, three), accepted(0, 4)).takeOutput();
		expect(core.compact(3).takeOutput().decisions).toEqual([{slot: 4, value: three}]);
		for (const slot of [1, 3])
			expect(replyTo(core, slot)).toEqual([{type: 'compacted', compactedThrough: 3}]);
	});

	test("finds the hole that a peer's snapshot leaves if it is lost in a restart", () => {
		const core = new CoreHarness(1).compact(2).receive(0, accept(0, 3, three), accepted(0, 3));
		const restarted = new CoreHarness(1, {}, core.takeOutput().writes).tick();
		expect(restarted.replica.status()).toMatchObject({delivered: 0, decided: 3, holes: [1, 2]});
	});

	test('lists only as many holes as it is asked for', () => {
		const {learner} = new CoreHarness(1).receive(0, accept(0, 9, one), accepted(0, 9)).replica;
		expect(learner.holes(3)).toEqual([1, 2, 3]);
	});

	test('refuses a journal that has a decision but not its value', () => {
		expect(() => new CoreHarness(1, {}, [{type: 'decided', slot: 1}])).toThrow('without a value');
	});

	test('stops the replica on an attempt to drop a slot that is not delivered', () => {
		const {learner} = new CoreHarness(1).receive(0, log(one)).replica;
		expect(() => learner.compact(2, 0)).toThrow('R8');
	});
});
