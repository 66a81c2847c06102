import {describe, expect, test} from '@jest/globals';
import {parseJsonc, withValues} from '../../../source/common/files/jsonc.ts';

describe('parseJsonc', () => {
	test.each([
		'{"a": 1, "a": 2}',
		'{"__proto__": {"f": 1}}',
		String.raw`{"a": "http://b/*c*/\/\u00e9\\", "b": [-0, 1e3, 0.5, null, true]}`,
	])('reads %s as JSON.parse does', text => {
		const value = parseJsonc(text, 'file') as {f?: number};
		expect(JSON.stringify(value)).toBe(JSON.stringify(JSON.parse(text)));
		expect(value.f).toBeUndefined();
	});

	test('reads and edits a text with 20,000 comments', () => {
		const text = `{"a": 1${'// note\n'.repeat(20_000)}}`;
		expect(parseJsonc(withValues(text, {b: 2}), 'file')).toEqual({a: 1, b: 2});
	});

	test('ends a comment at a carriage return', () => {
		expect(parseJsonc('{// note\r"a": [1,],\r}', 'file')).toEqual({a: [1]});
	});

	test('does not quote a file, which may be a secret that was named by mistake', () => {
		expect(() => parseJsonc('fedcba', 'file')).toThrow(
			/^file: line 1, column 1: invalid JSON: unexpected \w+$/,
		);
	});
});

describe('withValues', () => {
	test.each([
		['{"a": [1,2]}', '{"a": [1,2], "b": 2}'],
		['{\n  "a": 1 // one\n}\n// end }\n', '{\n  "a": 1, // one\n  "b": 2\n}\n// end }\n'],
		['{\r\n\t"a": 1, // one\r\n}', '{\r\n\t"a": 1, // one\r\n\t"b": 2,\r\n}'],
		['{"a": 1 // "b": 0\n}', '{"a": 1, // "b": 0\n"b": 2\n}'],
		['{/* "b": 0 */ "b" : 1 /* one */}', '{/* "b": 0 */ "b" : 2 /* one */}'],
		['{"b": 0, "b": 1}', '{"b": 0, "b": 2}'],
		['\uFEFF{"b": 1}', '{"b": 2}'],
	])('sets a key in %j', (before, after) => {
		expect(withValues(before, {b: 2})).toBe(after);
	});

	test('changes only the entries of a list that differ', () => {
		const text = '{"list": [\n\t{"id": 0}, // ant\n\t{"id": 1}, // bee\n]}';
		const expected = text.replace('1}', '1, "bind": "::"}');
		expect(withValues(text, {bind: '::'}, ['list', 1])).toBe(expected);
		expect(withValues(text, {list: [{id: 0}, {id: 1, bind: '::'}]})).toBe(expected);
		expect(parseJsonc(withValues(text, {list: [{id: 2}]}), 'file')).toEqual({list: [{id: 2}]});
	});
});
