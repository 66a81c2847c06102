import {hash} from 'node:crypto';
import {isMap, isSet} from 'node:util/types';
import {deserialize, serialize} from './serialization.ts';

/**
 * Identifies a value by its content alone. The serialized text is unsuitable, because it also encodes shared
 * references, which differ between a node that has restored a snapshot and one that has not.
 */
export type Fingerprint = {
	/**
	 * A short string that is equal for two values if and only if they are deeply equal, with keys in the same
	 * order.
	 */
	readonly digest: string;
	/** The approximate serialized length of the value, with every shared reference expanded. */
	readonly size: number;
};

/** Digests longer than this are replaced by their hash. */
const maxDigestLength = 100;

/** Returns the fingerprint of a result of `serialize`, in linear time; undefined if the value has a cycle. */
export function fingerprintOf(text: string): Fingerprint | undefined {
	const known = new Map<unknown, Fingerprint | undefined>();

	function visit(value: unknown): Fingerprint | undefined {
		const mayBeLarge = isObject(value) || typeof value === 'string' || typeof value === 'bigint';
		if (!mayBeLarge) return leafOf(value);
		if (known.has(value)) return known.get(value);
		// A value that is reached again before it has a fingerprint is part of a cycle.
		known.set(value, undefined);
		const container = asContainer(value);
		const fingerprint = container ? combine(container) : leafOf(value);
		known.set(value, fingerprint);
		return fingerprint;
	}

	function combine({kind, children}: Container): Fingerprint | undefined {
		let digests = '';
		let size = kind.length;
		for (const child of children) {
			const fingerprint = visit(child);
			if (!fingerprint) return undefined;
			digests += `${fingerprint.digest},`;
			size += fingerprint.size + 1;
		}

		return {digest: shorten(`${kind}(${digests})`), size: Math.min(size, Number.MAX_SAFE_INTEGER)};
	}

	return visit(deserialize(text));
}

type Container = {readonly kind: string; readonly children: Iterable<unknown>};

/** Returns the kind and the children of a deserialized value; undefined if it cannot hold other values. */
function asContainer(value: unknown): Container | undefined {
	if (isMap(value)) return {kind: 'Map', children: [...value].flat()};
	if (isSet(value)) return {kind: 'Set', children: value};
	if (Array.isArray(value)) {
		const isDense = Object.values(value).length === value.length;
		if (isDense) return {kind: 'Array', children: value};
		return {kind: `Sparse${value.length}`, children: Object.entries(value).flat()};
	}

	if (!isObject(value) || Object.prototype.toString.call(value) !== '[object Object]') return undefined;
	const kind = Object.getPrototypeOf(value) ? 'Object' : 'Dictionary';
	return {kind, children: Object.entries(value).flat()};
}

function leafOf(value: unknown): Fingerprint {
	const text = textOf(value);
	return {digest: shorten(text), size: text.length};
}

function textOf(leaf: unknown): string {
	if (isObject(leaf)) return serialize(leaf, 'a value');
	if (typeof leaf === 'string') return JSON.stringify(leaf);
	if (typeof leaf === 'bigint') return `${leaf}n`;
	return Object.is(leaf, -0) ? '-0' : String(leaf);
}

const isObject = (value: unknown): value is object => typeof value === 'object' && value !== null;

const shorten = (text: string): string =>
	text.length > maxDigestLength ? `#${hash('sha256', text, 'base64')}` : text;
