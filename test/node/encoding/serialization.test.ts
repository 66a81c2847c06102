import {describe, expect, test} from '@jest/globals';
import {deserialize, serialize} from '../../../source/node/encoding/serialization.ts';

const encode = (data: unknown) => serialize(data, 'the data');

describe('serialize', () => {
	test.each<[string, (inner: unknown) => unknown]>([
		['objects', inner => ({before: [{}], inner})],
		['arrays', inner => [[[]], inner]],
		['Sets', inner => new Set([[[]], inner])],
		['the keys of Maps', inner => new Map([[inner, 1]])],
		['the values of Maps', inner => new Map([[1, inner]])],
	])('limits the depth of %s', (_name, wrap) => {
		const nest = (depth: number): unknown => (depth === 0 ? null : wrap(nest(depth - 1)));
		const text = encode(nest(498));
		expect(encode(deserialize(text))).toBe(text);
		expect(() => encode(nest(501))).toThrow('the data cannot be serialized: it is nested more than 500');
	});

	test('counts neither siblings nor repeated references as depth', () => {
		const list: object[] = [];
		for (let index = 0; index < 2000; index++) list.push({list, previous: list.at(-1)});
		const createEntries = () => list.map((_, index) => [{index}, {index}] as const);
		expect(() => encode([list, new Map(createEntries()), new Set(createEntries())])).not.toThrow();
	});

	test('encodes only the bytes within a view, wherever they are in its buffer', () => {
		const {buffer} = new Uint8Array([1, 2, 3, 4]);
		const exact = buffer.slice(2);
		expect(encode(new Uint16Array(buffer, 2))).toBe(encode(new Uint16Array(exact)));
		expect(encode(new DataView(buffer, 2))).toBe(encode(new DataView(exact)));
		expect((deserialize(encode(new DataView(buffer, 2))) as DataView).buffer.byteLength).toBe(2);
	});
});
