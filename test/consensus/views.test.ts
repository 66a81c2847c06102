import {describe, expect, test} from '@jest/globals';
import {
	epochOf,
	firstViewOf,
	fullViewName,
	leaderOf,
	majorityOf,
	noView,
	rankOf,
	viewName,
	viewsBetween,
} from '../../source/consensus/views.ts';
import {noVoters} from '../../source/consensus/voters.ts';
import {firstVoters} from './core-harness.ts';

const sizes = [1, 2, 3, 4, 5, 7];

describe('views', () => {
	test('assigns the views of each epoch to its voters round-robin', () => {
		const {voters} = firstVoters(3);
		expect([0, 1, 2, 3, 4].map(view => leaderOf(view, voters))).toEqual([0, 1, 2, 0, 1]);
		const next = [voters[2]!, voters[0]!];
		expect([0, 1, 2].map(number => leaderOf(firstViewOf(7) + number, next))).toEqual([2, 0, 2]);
	});

	test('orders views by epoch and number, and names them', () => {
		expect([noView, 0, 999_999_999, 1_000_000_002].map(epochOf)).toEqual([noVoters.epoch, 0, 0, 1]);
		const views = [noView, 2, firstViewOf(3) + 10];
		expect(views.map(viewName)).toEqual(['-', '2', '10']);
		expect(views.map(fullViewName)).toEqual(['-', '2', '10 of epoch 3']);
	});

	test('counts views across epochs', () => {
		expect(viewsBetween(2, 5)).toBe(3);
		expect(viewsBetween(5, firstViewOf(1))).toBe(1);
		expect(viewsBetween(5, firstViewOf(3) + 2)).toBe(5);
		expect(viewsBetween(firstViewOf(3), 7)).toBe(0);
	});

	test('counts views from an epoch after the first', () => {
		expect(viewsBetween(firstViewOf(2) + 1, firstViewOf(2) + 4)).toBe(3);
		expect(viewsBetween(firstViewOf(2) + 7, firstViewOf(3) + 1)).toBe(2);
	});

	test('has no leader and no majority without voters', () => {
		expect(leaderOf(noView, noVoters.voters)).toBeUndefined();
		expect(majorityOf(0)).toBe(Number.POSITIVE_INFINITY);
	});

	test.each(sizes)('n=%i: ranks each voter once, the leader of the view last', size => {
		const {voters} = firstVoters(size);
		const ids = voters.map(({id}) => id);
		for (let view = firstViewOf(3); view < firstViewOf(3) + 2 * size; view++) {
			const order = [...ids].sort((a, b) => rankOf(a, view, voters) - rankOf(b, view, voters));
			expect(order.map(id => rankOf(id, view, voters))).toEqual(ids);
			expect(order.map((_, rank) => leaderOf(view + 1 + rank, voters))).toEqual(order);
			expect(order.at(-1)).toBe(leaderOf(view, voters));
		}
	});

	test.each(sizes)('n=%i: uses the smallest majorities that overlap', size => {
		expect(2 * majorityOf(size)).toBeGreaterThan(size);
		expect(2 * (majorityOf(size) - 1)).toBeLessThanOrEqual(size);
	});
});
