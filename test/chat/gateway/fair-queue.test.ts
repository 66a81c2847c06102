import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {FairQueue} from '../../../source/chat/gateway/fair-queue.ts';

type Item = {readonly path: readonly string[]; readonly name: string};

const createTurns = (...items: readonly Item[]): FairQueue<Item> => {
	const turns = new FairQueue<Item>();
	for (const item of items) turns.add(item.path, item.name, item);
	return turns;
};
const itemsOf = (path: string, count: number): Item[] =>
	Array.from({length: count}, (_, index) => ({path: path.split('/'), name: `${index}`}));
const takeAll = (turns: FairQueue<Item>): string[] => {
	const taken: string[] = [];
	for (let item = turns.take(); item; item = turns.take()) taken.push([...item.path, item.name].join('/'));
	return taken;
};

describe('FairQueue', () => {
	test('serves networks round-robin, and the connections within each', () => {
		const turns = createTurns(...itemsOf('n1/a', 3), ...itemsOf('n1/b', 2), ...itemsOf('n2/c', 2));
		expect(takeAll(turns)).toEqual(['n1/a/0', 'n2/c/0', 'n1/b/0', 'n2/c/1', 'n1/a/1', 'n1/b/1', 'n1/a/2']);
	});

	test('a new sender waits for at most one item from each other sender', () => {
		const turns = createTurns(...itemsOf('n/a', 9), ...itemsOf('n/b', 9));
		turns.take();
		turns.add(['n', 'c'], 'late', {path: ['n', 'c'], name: 'late'});
		expect(takeAll(turns).indexOf('n/c/late')).toBeLessThanOrEqual(2);
	});

	test('an idle sender goes ahead of the busy ones', () => {
		const names = Array.from({length: 100}, (_, index) => `n${index}`);
		const turns = createTurns(...names.flatMap(name => itemsOf(name, 3)));
		for (let count = 0; count < 100; count++) turns.take();
		turns.add(['late'], 'item', {path: ['late'], name: 'item'});
		expect(takeAll(turns).indexOf('late/item')).toBeLessThanOrEqual(1);
	});

	test('a busy sender is not starved by senders that keep returning', () => {
		const turns = createTurns(...itemsOf('much', 50));
		const taken: string[] = [];
		for (let count = 0; count < 100; count++) {
			for (const name of ['a', 'b', 'c']) turns.add([name], 'item', {path: [name], name: 'item'});
			taken.push(turns.take()!.path[0]!);
		}

		expect(taken.filter(name => name === 'much').length).toBeGreaterThanOrEqual(10);
	});

	test('skips branches that may not be served', () => {
		const turns = createTurns(...itemsOf('n1/a', 2), ...itemsOf('n2/b', 2));
		const take = () => turns.take(name => name !== 'n1')?.path[0];
		expect([take(), take(), take(), turns.size]).toEqual(['n2', 'n2', undefined, 2]);
		expect(takeAll(turns)).toEqual(['n1/a/0', 'n1/a/1']);
	});

	test('divides the limit equally among the waiting branches', () => {
		const turns = createTurns(...itemsOf('n1/a', 6), ...itemsOf('n1/b', 1), ...itemsOf('n2/c', 5));
		const hasRoom = (path: string) => turns.hasRoom(12, path.split('/'));
		expect(['n1/a', 'n1/b', 'n2/c', 'n3/d'].map(hasRoom)).toEqual([false, true, true, true]);
		// A limit of 2 leaves no room for a third network.
		expect(turns.hasRoom(2, ['n3', 'd'])).toBe(false);
	});

	test('returns each item once, in FIFO order within a path', () => {
		const step = fc.oneof(
			fc.record({
				path: fc.tuple(fc.constantFrom('x', 'y', 'z'), fc.constantFrom('a', 'b')),
				name: fc.nat(20),
			}),
			fc.constant('take' as const),
		);
		fc.assert(
			fc.property(fc.array(step, {maxLength: 100}), steps => {
				const turns = new FairQueue<Item>();
				const expected = new Map<string, string[]>();
				const take = () => {
					const item = turns.take();
					expect(item?.name).toBe(item && expected.get(item.path.join())!.shift());
					return item;
				};
				for (const each of steps) {
					if (each === 'take') {
						take();
						continue;
					}

					const name = String(each.name);
					const names = expected.get(each.path.join()) ?? [];
					expected.set(each.path.join(), names);
					if (!names.includes(name)) names.push(name);
					turns.add(each.path, name, {path: each.path, name});
					expect(turns.size).toBe([...expected.values()].flat().length);
				}

				while (take());
				expect([turns.size, ...[...expected.values()].flat()]).toEqual([0]);
			}),
		);
	});
});
