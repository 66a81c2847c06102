import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {changesBetween, withChanges} from '../../../source/chat/protocol/status-changes.ts';

describe('withChanges', () => {
	test('restores an object from an earlier version and the changes between them', () => {
		const value = fc.constantFrom<unknown>(0, 1, null, [], [1], {a: 1}, {a: 1, b: 1}, {a: 1, b: {c: 2}});
		const fields = fc.record({x: value, y: value}, {noNullPrototype: true});
		fc.assert(
			fc.property(fields, fields, (before, after) => {
				const changes = changesBetween(before, after);
				fc.pre(changes !== undefined);
				expect(withChanges(before, changes)).toEqual(after);
			}),
		);
	});

	test('ignores unknown fields', () => {
		expect(withChanges({a: 1, b: {c: 1}}, {later: 1, b: {c: 2, later: 1}})).toEqual({a: 1, b: {c: 2}});
	});
});
