import * as v from 'valibot';
import {attempt} from '../../../common/system-errors.ts';
import {count, createDecoder} from './schema-parts.ts';

/**
 * The events that a replica sends whole once per connection, each with the event that then carries its
 * changes.
 */
export const changeEvents = {
	people: 'peopleChanges',
	rooms: 'roomsChanges',
	roster: 'rosterChanges',
	status: 'statusChanges',
} as const;
export type ChangingEvent = keyof typeof changeEvents;
export type ChangeEvent = (typeof changeEvents)[ChangingEvent];

type Fields = Readonly<Record<string, unknown>>;
/** A part of a changed list: a slice of the earlier list, or a new item. */
type Part = [start: number, end: number] | {readonly item: unknown};

const decodeParts = createDecoder<{readonly parts: readonly Part[]}>(
	v.object({parts: v.array(v.union([v.strictTuple([count, count]), v.object({item: v.unknown()})]))}),
);

/** Decodes the changes of an idle replica's status, and no others. */
export const decodeIdleChanges = createDecoder<{readonly now: number}>(v.strictObject({now: count}));

const hasFields = (value: unknown): value is Fields =>
	typeof value === 'object' && value !== null && !Array.isArray(value);

/**
 * Describes a JSON value by how it differs from an earlier one: an object by its changed fields, a list by
 * its `parts` if they are shorter, and anything else by itself. Returns undefined if the whole value has to
 * be sent, because a field was added or removed, or a list has become an object.
 */
export function changesBetween(before: unknown, after: unknown): unknown {
	if (Array.isArray(before) && Array.isArray(after)) {
		const changes = {parts: partsOf(before, after)};
		return JSON.stringify(changes).length < JSON.stringify(after).length ? changes : after;
	}

	if (!hasFields(after)) return after;
	if (!hasFields(before)) return Array.isArray(before) ? undefined : after;
	if (JSON.stringify(Object.keys(before)) !== JSON.stringify(Object.keys(after))) return undefined;
	const changes = Object.entries(after)
		.filter(([key, value]) => JSON.stringify(before[key]) !== JSON.stringify(value))
		.map(([key, value]) => [key, changesBetween(before[key], value)]);
	return changes.some(([, change]) => change === undefined) ? undefined : Object.fromEntries(changes);
}

/**
 * Splits `after` into parts, in linear time. Each item of `before` is used at most once, wherever it has
 * moved.
 */
function partsOf(before: readonly unknown[], after: readonly unknown[]): readonly Part[] {
	const unused = Map.groupBy([...before.keys()].reverse(), index => JSON.stringify(before[index]));
	const parts: Part[] = [];
	for (const item of after) {
		const index = unused.get(JSON.stringify(item))?.pop();
		const last = parts.at(-1);
		if (index === undefined) parts.push({item});
		else if (Array.isArray(last) && last[1] === index) last[1]++;
		else parts.push([index, index + 1]);
	}

	return parts;
}

/**
 * The inverse of `changesBetween`. Returns undefined if the changes do not fit, and does not validate the
 * result.
 */
export const applyChanges = (before: unknown, changes: unknown): unknown =>
	attempt(() => withChanges(before, changes));

function withChanges(before: unknown, changes: unknown): unknown {
	if (!hasFields(changes)) return changes;
	if (Array.isArray(before)) return joinParts(before, changes);
	if (!hasFields(before)) return changes;
	return Object.fromEntries(
		Object.entries(before).map(([key, old]) => [
			key,
			Object.hasOwn(changes, key) ? withChanges(old, changes[key]) : old,
		]),
	);
}

function joinParts(before: readonly unknown[], changes: Fields): readonly unknown[] {
	const parts = decodeParts(changes)?.parts;
	if (!parts) throw new TypeError('the parts of a list are malformed');
	// Without this limit, a short event could make a huge list.
	let unused = before.length;
	return parts.flatMap(part => {
		if (!Array.isArray(part)) return [part.item];
		const [start, end] = part;
		unused -= end - start;
		if (start >= end || end > before.length || unused < 0)
			throw new RangeError('a slice does not fit the list');
		return before.slice(start, end);
	});
}

const wholeEvents = new Map<string, string>(
	Object.entries(changeEvents).map(([whole, name]) => [name, whole]),
);

/** Turns the changes that arrive on one connection back into whole events. */
export class ChangeReceiver {
	/** The latest payload of each event. It is kept undecoded, because decoding may drop items from a list. */
	readonly #latest = new Map<string, unknown>();

	/**
	 * Returns the event that a received one stands for. Its payload is still untrusted, and undefined if the
	 * changes do not fit. Never throws.
	 */
	receive(name: string, payload: unknown): readonly [name: string, payload: unknown] {
		const whole = wholeEvents.get(name);
		if (whole !== undefined) return this.receive(whole, this.#apply(whole, payload));
		if (Object.hasOwn(changeEvents, name)) this.#latest.set(name, payload);
		return [name, payload];
	}

	#apply(name: string, changes: unknown): unknown {
		return this.#latest.has(name) ? applyChanges(this.#latest.get(name), changes) : undefined;
	}
}
