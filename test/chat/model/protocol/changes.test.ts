import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {ChangeReceiver, changesBetween} from '../../../../source/chat/model/protocol/changes.ts';
import {serverDecoders} from '../../../../source/chat/model/protocol/client-codec.ts';

/** Returns the payload that a connection ends with, after a whole one and then changes. */
function receive(before: unknown, changes: unknown): unknown {
	const receiver = new ChangeReceiver();
	receiver.receive('status', before);
	const [name, payload] = receiver.receive('statusChanges', changes);
	expect(name).toBe('status');
	return payload;
}

const long = (name: number | string) => ({name: String(name).padEnd(40, 'ż')});

describe('changesBetween', () => {
	test('describes any JSON value so that a receiver restores it', () => {
		const leaf = fc.constantFrom<unknown>(0, 1, null, 'a', [0, 1], {item: 1}, {parts: [[0, 1]]});
		const list = fc.array(fc.oneof(leaf, fc.nat(6).map(long)), {maxLength: 12});
		const field = fc.oneof(leaf, list, fc.record({parts: list}, {noNullPrototype: true}));
		const value = fc.oneof(list, fc.record({x: field, y: list}, {noNullPrototype: true}));
		fc.assert(
			fc.property(value, value, (before, after) => {
				const changes = changesBetween(before, after);
				fc.pre(changes !== undefined);
				expect(JSON.stringify(receive(before, changes))).toBe(JSON.stringify(after));
				expect(JSON.stringify(changes).length).toBeLessThanOrEqual(JSON.stringify(after).length);
			}),
			{numRuns: 1000},
		);
	});

	test('takes little more than one item to add, remove, replace or move one, however long the list is', () => {
		fc.assert(
			fc.property(fc.nat(500), fc.nat(500), fc.nat(500), (length, from, to) => {
				const before = Array.from({length}, (_, index) => long(index));
				const rest = before.toSpliced(from, 1);
				const moved = rest.toSpliced(to, 0, ...before.slice(from, from + 1));
				for (const after of [
					before.toSpliced(to, 0, long('new')),
					rest,
					rest.toSpliced(to, 0, long('new')),
					moved,
				])
					expect(JSON.stringify(changesBetween(before, after)).length).toBeLessThan(110);
			}),
		);
	});
});

describe('ChangeReceiver', () => {
	test('ignores unknown fields', () => {
		expect(receive({a: 1, b: {c: 1}}, {later: 1, b: {c: 2, later: 1}})).toEqual({a: 1, b: {c: 2}});
	});

	test.each(['{}', '{"parts":[7]}', '{"parts":[[0,3]]}', '{"parts":[[2,1]]}', '{"parts":[[0,2],[0,2]]}'])(
		'rejects %s as the changes of a list of two',
		changes => expect(receive(['a', 'b'], JSON.parse(changes))).toBeUndefined(),
	);

	test('rejects changes that follow no whole event', () => {
		expect(new ChangeReceiver().receive('roomsChanges', [])).toEqual(['rooms', undefined]);
	});
});

test('only the new items of a changed list are decoded, and they are still checked', () => {
	const receiver = new ChangeReceiver();
	const decode = (event: string, data: unknown) => serverDecoders.people(receiver.receive(event, data)[1]);
	const add = (item: unknown) => decode('peopleChanges', {people: {parts: [[0, 1], {item}]}});
	const ann = {nick: 'ann', rooms: ['#main'], away: null};
	const [first] = decode('people', {people: [ann], isComplete: true})!.people;
	const {people} = add({...ann, nick: 'bob', unknown: 1})!;
	expect(people).toEqual([ann, {...ann, nick: 'bob'}]);
	expect(people[0]).toBe(first);
	for (const wrong of [null, 1, {...ann, nick: 'two words'}]) expect(add(wrong)).toBeUndefined();
});
