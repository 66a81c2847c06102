import {isDate} from 'node:util/types';
import {viewTypes} from './binary-encoding.ts';
import {maxDepth} from './depth-limit.ts';

/** A string of this many characters, or as many bytes, takes about as long to encode as text as one value. */
const lengthPerValue = 256;
/** Below this many values, text takes only a few milliseconds. */
const minValues = 5000;
/** An object with up to this many primitive values is cheaper to visit again than to remember. */
const maxRevisitedValues = 16;
/**
 * Copies of equal strings may add this many characters for each value. Shorter strings are therefore not
 * compared.
 */
const maxRepeatedLengthPerValue = 64;

const viewPrototypes = new Set<unknown>(viewTypes.map(type => type.prototype));

const isLarge = (value: unknown): boolean =>
	typeof value === 'string' ? value.length >= lengthPerValue : typeof value === 'object' && value !== null;

/**
 * Returns whether the binary encoding is faster than `serialize` for this data, and restores the same value.
 * This rejects nothing: it recognizes a subset of what `serialize` accepts, and leaves the rest to it.
 */
export function suitsBinary(data: unknown): boolean {
	const seen = new Set<unknown>();
	let values = 0;
	let distinctLength = 0;
	let repeatedLength = 0;
	/** The depth of the object that was entered last, counted as in `limitDepth`. */
	let depth = 0;

	function visit(value: unknown): boolean {
		values++;
		if (typeof value === 'object') return value === null || seen.has(value) || visitObject(value);
		if (typeof value === 'string' && value.length > maxRepeatedLengthPerValue) {
			if (seen.has(value)) repeatedLength += value.length;
			else distinctLength += value.length;
			seen.add(value);
		}

		return typeof value !== 'function' && typeof value !== 'symbol';
	}

	function visitObject(object: object): boolean {
		if (++depth >= maxDepth) return false;
		const prototype: unknown = Object.getPrototypeOf(object);
		if (prototype === Object.prototype) {
			if (Object.hasOwn(object, '__proto__') || Object.getOwnPropertySymbols(object).length > 0) return false;
			return visitProperties(object, Object.values(object));
		}

		if (prototype === Array.prototype && Array.isArray(object)) {
			const elements = Object.values(object);
			// One hole and one other property would add up to the length as well.
			const isDense = !object.includes(undefined) || Object.keys(object).at(-1) === `${object.length - 1}`;
			return elements.length === object.length && isDense && visitProperties(object, elements);
		}

		if (prototype === Date.prototype) return isDate(object);
		seen.add(object);
		if (prototype === Map.prototype) return visitEntries(object as Map<unknown, unknown>);
		if (prototype === Set.prototype) return visitEach(object as Set<unknown>);
		if (!viewPrototypes.has(prototype) || !ArrayBuffer.isView(object)) return false;
		distinctLength += object.byteLength;
		return true;
	}

	function visitProperties(parent: object, children: readonly unknown[]): boolean {
		if (children.length > maxRevisitedValues || children.some(isLarge)) seen.add(parent);
		return visitEach(children);
	}

	function visitEach(children: Iterable<unknown>): boolean {
		const parentDepth = depth;
		for (const child of children) {
			depth = parentDepth;
			if (!visit(child)) return false;
		}

		return true;
	}

	function visitEntries(map: ReadonlyMap<unknown, unknown>): boolean {
		const parentDepth = depth;
		for (const [key, value] of map) {
			depth = parentDepth;
			if (!visit(key) || !visit(value)) return false;
		}

		return true;
	}

	if (!visit(data)) return false;
	if (values + distinctLength / lengthPerValue < minValues) return false;
	// Text holds equal strings only once, whereas V8 writes and restores every copy.
	return repeatedLength <= values * maxRepeatedLengthPerValue + distinctLength;
}
