import {describe, expect, test} from '@jest/globals';
import type {ChatPromised} from '../../source/chat/model/state/types.ts';
import {accept, accepted, CoreHarness, heartbeat, prepare, promise, request, value} from './core-harness.ts';

const one = value(request(1));
const two = value(request(2));

describe('Acceptor', () => {
	test('writes a view before it sends a promise', () => {
		const core = new CoreHarness(1).receive(0, prepare(0, 1));
		const {writes, messages} = core.takeOutput();
		expect(writes).toEqual([{type: 'view', view: 0}]);
		expect(messages).toContainEqual({
			to: 0,
			message: promise(0, 1),
		});
	});

	test('votes again for a duplicate accept, but writes the vote only once', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one));
		core.takeOutput();
		const {writes, messages} = core.receive(0, accept(0, 1, one)).takeOutput();
		expect(writes).toEqual([]);
		expect(messages).toEqual([{to: 'all', message: accepted(0, 1)}]);
	});

	test('stops the replica on a second value in the same view and slot', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one));
		expect(() => core.receive(0, accept(0, 1, two))).toThrow('R3');
	});

	test('reports the highest-view proposal for each slot in a promise, starting at the requested slot', () => {
		const core = new CoreHarness(1)
			.receive(0, accept(0, 1, one), accept(0, 2, one))
			.receive(0, accept(3, 2, two))
			.receive(2, prepare(5, 2));
		expect(core.takeMessages('promise')).toEqual([
			promise(5, 2, {accepted: [{view: 3, slot: 2, value: two}]}),
		]);
	});

	test('restores its promise and all accepted proposals after a restart', () => {
		const entries = new CoreHarness(1)
			.receive(0, accept(0, 1, one))
			.receive(2, prepare(5, 1))
			.takeOutput().writes;
		const again = new CoreHarness(1, {}, entries);
		expect(again.replica.view).toBe(5);
		expect(again.receive(0, accept(3, 1, two)).takeOutput().writes).toEqual([]);
		expect(again.receive(2, prepare(5, 1)).takeMessages('promise')[0]?.accepted).toEqual([
			{view: 0, slot: 1, value: one},
		]);
	});

	test('restores its latest vote for a slot', () => {
		const {writes} = new CoreHarness(1).receive(0, accept(0, 1, one), accept(3, 1, two)).takeOutput();
		const {accepted} = new CoreHarness(1, {}, writes).replica.acceptor;
		expect([...accepted.values()]).toEqual([{view: 3, slot: 1, value: two}]);
	});

	test('reports every vote behind a decision after restarting from an older snapshot', () => {
		const core = new CoreHarness(1).receive(
			0,
			accept(0, 1, one),
			accepted(0, 1),
			accept(0, 2, two),
			accepted(0, 2),
		);
		const before = core.takeOutput();
		expect(before.decisions.map(({slot}) => slot)).toEqual([1, 2]);
		// The replica restarts from a snapshot of slot 2, which covers slot 1, so this vote is not written.
		const after = new CoreHarness(1, {}, before.writes, 2).receive(0, accept(3, 1, one)).takeOutput();
		expect(after.messages).toContainEqual({to: 'all', message: accepted(3, 1)});
		expect(after.writes).toEqual([{type: 'view', view: 3}]);

		// The snapshot is lost before the journal has been rotated to start from it.
		const again = new CoreHarness(1, {}, [...before.writes, ...after.writes]);
		expect(again.replica.view).toBe(3);
		const votes = [
			{view: 0, slot: 1, value: one},
			{view: 0, slot: 2, value: two},
		];
		expect(again.receive(2, prepare(5, 1)).takeMessages('promise')).toMatchObject([
			{accepted: votes, unknownThrough: 0},
		]);
	});

	test('splits a long promise into pages that are requested one by one', () => {
		const core = new CoreHarness(1, {batchBytes: 300});
		for (let slot = 1; slot <= 5; slot++) core.receive(0, accept(0, slot, one));
		core.takeOutput();
		const pages: number[][] = [];
		let from: number | null = 1;
		while (from !== null) {
			const [promise]: ChatPromised[] = core.receive(2, prepare(2, from)).takeMessages('promise');
			pages.push(promise!.accepted.map(({slot}) => slot));
			from = promise!.untilSlot;
		}

		expect(pages.length).toBeGreaterThan(1);
		expect(pages.flat()).toEqual([1, 2, 3, 4, 5]);
	});

	test('drops the votes that the snapshot covers, and reports that in every promise', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one), accept(0, 2, two));
		core.receive(0, accepted(0, 1)).compact(1);
		core.takeOutput();
		const [promise] = core.receive(2, prepare(2, 1)).takeMessages('promise');
		expect(promise).toMatchObject({unknownThrough: 1, accepted: [{slot: 2}]});
	});

	test('writes its view and uncompacted votes to a new journal', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one), accept(0, 2, two));
		core.receive(0, accepted(0, 1)).receive(2, prepare(2, 1)).compact(1);
		const again = new CoreHarness(1, {}, core.replica.toEntries(), 1);
		expect(again.replica.view).toBe(2);
		expect([...again.replica.acceptor.accepted.values()]).toEqual([{view: 0, slot: 2, value: two}]);
	});

	test('enters the view of a newer heartbeat, and ignores an older one', () => {
		const core = new CoreHarness(1).receive(2, heartbeat(5));
		expect(core.replica.view).toBe(5);
		core.takeOutput();
		expect(core.receive(0, heartbeat(3, {isSuspecting: true})).takeOutput().writes).toEqual([]);
		expect(core.replica.view).toBe(5);
	});

	test('leaves the votes that the snapshot covers out of a new journal, even after a restart', () => {
		const core = new CoreHarness(1).receive(0, accept(0, 1, one), accept(0, 2, one), accept(0, 3, two));
		const {writes} = core.receive(0, accepted(0, 1), accepted(0, 2)).takeOutput();
		for (const {replica} of [core.compact(2), new CoreHarness(1, {}, writes, 2)])
			expect(replica.toEntries()).toEqual([
				{type: 'view', view: 0},
				{type: 'accepted', view: 0, slot: 3, value: two},
			]);
	});

	test.each([4, 5])('stops the replica on an attempt to enter view %i from view 5', view => {
		const {acceptor} = new CoreHarness(1).receive(2, heartbeat(5)).replica;
		expect(() => acceptor.enterView(view)).toThrow('R1');
	});
});
