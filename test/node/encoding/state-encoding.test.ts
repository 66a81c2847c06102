import {serialize as v8Serialize} from 'node:v8';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {decodeBinary, isBinary} from '../../../source/node/encoding/binary-encoding.ts';
import {serialize} from '../../../source/node/encoding/serialization.ts';
import {decodeSnapshotState, encodeSnapshotState} from '../../../source/node/encoding/state-encoding.ts';
import {suitsBinary} from '../../../source/node/encoding/suits-binary.ts';

const padding = Array.from({length: 5000}, () => 0);
const encode = (state: unknown) => encodeSnapshotState(Buffer.alloc(0), state);
/** Encodes a value as part of a state that is large enough for the binary encoding. */
const encodeLarge = (value: unknown) => encode([value, padding]);
const decodeLarge = (bytes: Buffer) => (decodeSnapshotState(bytes, 'the snapshot') as unknown[])[0];
/** Describes types, order and shared references too, and unlike `toEqual` ignores the realm of an object. */
const textOf = (value: unknown) => serialize(value, 'the state');
const nest = (depth: number, wrap: (inner: unknown) => unknown): unknown =>
	depth === 0 ? null : wrap(nest(depth - 1, wrap));

const common = fc.oneof(
	fc.anything({
		withBigInt: true,
		withDate: true,
		withMap: true,
		withSet: true,
		withTypedArray: true,
		maxDepth: 3,
	}),
	fc.string({unit: 'binary'}),
	fc.constantFrom(-0, Number.NaN, '\ud800', new Date(Number.NaN), new BigInt64Array([-1n])),
	fc.uint8Array().map(bytes => Buffer.from(bytes)),
	fc.uint8Array({minLength: 1}).map(({buffer}) => new DataView(buffer, 1)),
);
const rare = fc.oneof(
	fc.anything({withBoxedValues: true, withNullPrototype: true, withSparseArray: true, maxDepth: 2}),
	fc.constantFrom<unknown>(
		new URL('https://example.org/'),
		new URLSearchParams('a=1'),
		/a/g,
		new ArrayBuffer(3),
	),
);

describe('encodeSnapshotState', () => {
	test('restores every state unchanged, with its shared references and cycles, or rejects it like a command', () => {
		const encodings = new Set<boolean>();
		const values = fc.array(fc.oneof({arbitrary: common, weight: 9}, {arbitrary: rare, weight: 1}), {
			maxLength: 6,
		});
		const property = fc.property(values, list => {
			const state = {list, again: new Set(list), cycle: new Map()};
			state.cycle.set(state, list);
			let expected: string;
			try {
				expected = textOf(state);
			} catch {
				return expect(() => encodeLarge(state)).toThrow('cannot be serialized');
			}

			const bytes = encodeLarge(state);
			encodings.add(isBinary(bytes));
			expect(textOf(decodeLarge(bytes))).toBe(expected);
		});
		fc.assert(property, {seed: 1, numRuns: 300});
		expect(encodings).toEqual(new Set([true, false]));
	});

	test.each<[string, unknown]>([
		['a function', {run() {}}],
		['an instance of a class', new (class Job {})()],
		['a subclass of Map', new (class Jobs extends Map {})()],
		['an Error', new Error('no')],
		['a symbol as a key', {[Symbol('key')]: 1}],
		['the key __proto__', JSON.parse('{"__proto__":1}')],
		['deep nesting', nest(500, inner => ({inner}))],
		['deep nesting in Maps', nest(500, inner => new Map([[1, inner]]))],
	])('rejects a large state with %s', (_name, value) => {
		expect(() => encodeLarge(value)).toThrow('the result of `snapshot` cannot be serialized');
	});

	test.each<[string, unknown]>([
		['a proxy', new Proxy({a: 1}, {})],
		['the deepest nesting', nest(499, inner => [inner])],
		['exponentially many paths', nest(100, inner => [inner, inner])],
	])('keeps a large state with %s', (_name, value) => {
		expect(textOf(decodeLarge(encodeLarge(value)))).toBe(textOf(value));
	});

	test('treats an array with one hole and one other property alike in a small and a large state', () => {
		const array = Object.assign([1, 2, 3], {extra: 4});
		delete array[1];
		expect(suitsBinary([array, ...new Array(10_000).fill(0)])).toBe(false);
		expect(suitsBinary([[1, undefined, 3], ...new Array(10_000).fill(0)])).toBe(true);
	});

	test.each([
		[1_000_000, 1000],
		[200, 50_000],
	])('does not multiply a string of %i characters that the state repeats', (length, count) => {
		expect(encodeLarge(new Array(count).fill('x'.repeat(length))).length).toBeLessThan(2_000_000);
	});

	test('restores views that share no memory with the snapshot', () => {
		const bytes = encodeLarge([Buffer.of(1), Uint8Array.of(2)]);
		const views = decodeLarge(bytes) as Uint8Array[];
		bytes.fill(0);
		expect(views.map(view => view[0])).toEqual([1, 2]);
	});

	test("writes a large state in version 15 of V8's format, after the prefix", () => {
		const expected = Buffer.concat([Buffer.from('0aff0f', 'hex'), v8Serialize(padding).subarray(2)]);
		expect(encodeSnapshotState(Buffer.from('\n'), padding).equals(expected)).toBe(true);
	});
});

describe('decodeSnapshotState', () => {
	test('reads the binary encoding as it was first stored', () => {
		const views = [
			Buffer.of(1),
			new DataView(new ArrayBuffer(1)),
			Int8Array.of(1),
			Uint8Array.of(1),
			Uint8ClampedArray.of(1),
			Int16Array.of(1),
			Uint16Array.of(1),
			Int32Array.of(1),
			Uint32Array.of(1),
			Float32Array.of(1),
			Float64Array.of(1),
			BigInt64Array.of(1n),
			BigUint64Array.of(1n),
		];
		const stored =
			'/w87AGME6QCsIG8iAmF0RAAAAAAAAPA/IgdudW1iZXJzJ04AAAAAAADgP1oQAQAAAAAAAAAsAiIFdmlld3NBDVwAAQFcAQEAXAIBAVwDAQFcBAEBXAUCAQBcBgIBAFwHBAEAAABcCAQBAAAAXAkEAACAP1wKCAAAAAAAAPA/XAsIAQAAAAAAAABcDAgBAAAAAAAAACQADXsDOgI=';
		const state = new Map([['é€', {at: new Date(1), numbers: new Set([0.5, 1n]), views}]]);
		expect(textOf(decodeBinary(Buffer.from(stored, 'base64')))).toBe(textOf(state));
	});

	test('says what to do about a value that this version of Node cannot decode', () => {
		expect(() => decodeSnapshotState(Buffer.from('[["RegExp","a","z"]]'), 'the snapshot')).toThrow(
			/^Node [\d.]+ cannot decode the snapshot: .+; run the same version of Node as the node that wrote it/,
		);
	});
});
