import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {FairQueue} from '../../../../source/chat/server/endpoint/fair-queue.ts';

type Item = {readonly path: readonly string[]; readonly name: string};

const createQueue = (...items: readonly Item[]): FairQueue<Item> => {
	const queue = new FairQueue<Item>();
	for (const item of items) queue.add(item.path, item.name, item);
	return queue;
};
const itemsOf = (path: string, count: number): Item[] =>
	Array.from({length: count}, (_, index) => ({path: path.split('/'), name: `${index}`}));
const takeAll = (queue: FairQueue<Item>): string[] => {
	const taken: string[] = [];
	for (let item = queue.take(); item; item = queue.take()) taken.push([...item.path, item.name].join('/'));
	return taken;
};

describe('FairQueue', () => {
	test('serves networks round-robin, and the connections within each', () => {
		const queue = createQueue(...itemsOf('n1/a', 3), ...itemsOf('n1/b', 2), ...itemsOf('n2/c', 2));
		expect(takeAll(queue)).toEqual(['n1/a/0', 'n2/c/0', 'n1/b/0', 'n2/c/1', 'n1/a/1', 'n1/b/1', 'n1/a/2']);
	});

	test('a new sender waits for at most one item from each other sender', () => {
		const queue = createQueue(...itemsOf('n/a', 9), ...itemsOf('n/b', 9));
		queue.take();
		queue.add(['n', 'c'], 'late', {path: ['n', 'c'], name: 'late'});
		expect(takeAll(queue).indexOf('n/c/late')).toBeLessThanOrEqual(2);
	});

	test('an idle sender goes ahead of the busy ones', () => {
		const names = Array.from({length: 100}, (_, index) => `n${index}`);
		const queue = createQueue(...names.flatMap(name => itemsOf(name, 3)));
		for (let count = 0; count < 100; count++) queue.take();
		queue.add(['late'], 'item', {path: ['late'], name: 'item'});
		expect(takeAll(queue).indexOf('late/item')).toBeLessThanOrEqual(1);
	});

	test('a busy sender is not starved by senders that keep returning', () => {
		const queue = createQueue(...itemsOf('much', 50));
		const taken: string[] = [];
		for (let count = 0; count < 100; count++) {
			for (const name of ['a', 'b', 'c']) queue.add([name], 'item', {path: [name], name: 'item'});
			taken.push(queue.take()!.path[0]!);
		}

		expect(taken.filter(name => name === 'much').length).toBeGreaterThanOrEqual(10);
	});

	test('skips branches that may not be served', () => {
		const queue = createQueue(...itemsOf('n1/a', 2), ...itemsOf('n2/b', 2));
		const take = () => queue.take(name => name !== 'n1')?.path[0];
		expect([take(), take(), take(), queue.size]).toEqual(['n2', 'n2', undefined, 2]);
		expect(takeAll(queue)).toEqual(['n1/a/0', 'n1/a/1']);
	});

	test('divides the limit equally among the waiting branches', () => {
		const queue = createQueue(...itemsOf('n1/a', 6), ...itemsOf('n1/b', 1), ...itemsOf('n2/c', 5));
		const hasRoom = (path: string) => queue.hasRoom(12, path.split('/'));
		expect(['n1/a', 'n1/b', 'n2/c', 'n3/d'].map(hasRoom)).toEqual([false, true, true, true]);
		// A limit of 2 leaves no room for a third network.
		expect(queue.hasRoom(2, ['n3', 'd'])).toBe(false);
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
				const queue = new FairQueue<Item>();
				const expected = new Map<string, string[]>();
				const take = () => {
					const item = queue.take();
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
					queue.add(each.path, name, {path: each.path, name});
					expect(queue.size).toBe([...expected.values()].flat().length);
				}

				while (take());
				expect([queue.size, ...[...expected.values()].flat()]).toEqual([0]);
			}),
		);
	});
});
