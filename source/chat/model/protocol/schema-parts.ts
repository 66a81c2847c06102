import * as v from 'valibot';
import {isCount} from '../../../common/checks.ts';
import {safeLine} from '../../../common/text/safe-text.ts';
import {checkedNamePattern, maxCount} from './limits.ts';

/** A schema that rebuilds a `T` from untrusted JSON, without the keys that it does not know. */
export type Schema<T> = v.GenericSchema<unknown, T>;
/** Decodes untrusted JSON. Returns undefined if it is malformed, and never throws. */
export type Decoder<T> = (value: unknown) => T | undefined;

/**
 * Turns a schema into a decoder. It stops at the first error, because a hostile payload may have very many.
 */
export const createDecoder =
	<T>(schema: Schema<T>): Decoder<T> =>
	value => {
		const result = v.safeParse(schema, value, {abortEarly: true});
		return result.success ? result.output : undefined;
	};

// These wrappers keep the inferred types plain and read-only.
export const object = <Entries extends v.ObjectEntries>(
	entries: Entries,
): Schema<Readonly<v.InferOutput<v.ObjectSchema<Entries, undefined>>>> => v.object(entries);
export const variant = <Key extends string, const Options extends v.VariantOptions<Key>>(
	key: Key,
	options: Options,
): Schema<Readonly<v.InferOutput<Options[number]>>> => v.variant(key, options);
export const list = <T>(item: Schema<T>, maxLength = 10_000): Schema<readonly T[]> =>
	v.pipe(v.array(item), v.maxLength(maxLength));
export const text = (maxLength: number, minLength = 0): Schema<string> =>
	v.pipe(v.string(), v.minLength(minLength), v.maxLength(maxLength));
export const matching = (pattern: RegExp): Schema<string> => v.pipe(v.string(), v.regex(pattern));

/** One of `names`. Any other name comes from a later release, and is decoded as `unrecognized`. */
export const knownName = <const Name extends string>(names: readonly Name[]): Schema<Name | 'unrecognized'> =>
	v.pipe(
		v.string(),
		v.transform(name => names.find(each => each === name) ?? 'unrecognized'),
	);

/** Whether a value failed only by naming an alternative that the schema lacks. */
const isUnknownAlternative = ({type, input, expected}: v.BaseIssue<unknown>): boolean =>
	typeof input === 'string' && (type === 'picklist' || (type === 'variant' && expected !== 'Object'));

/** Decodes a value as null if it has an alternative from a later release. A malformed value still fails. */
export const nullIfUnknown = <T>(schema: Schema<T>): Schema<T | null> =>
	v.pipe(
		v.unknown(),
		v.rawTransform(({dataset, addIssue}) => {
			const result = v.safeParse(schema, dataset.value, {abortEarly: true});
			if (result.success) return result.output;
			if (!isUnknownAlternative(result.issues[0])) addIssue();
			return null;
		}),
	);

/** A list without the items that have an alternative from a later release. */
export const knownItems = <T>(item: Schema<T>, maxLength?: number): Schema<readonly T[]> =>
	v.pipe(
		list(nullIfUnknown(item), maxLength),
		v.transform(items => items.filter(each => each !== null)),
	);

/**
 * A list of objects that travels as changes. Unchanged items keep their identity (see changes.ts), and are
 * decoded only once, so the input must not be modified afterwards.
 */
export function changingList<T extends object>(item: Schema<T>, maxLength = 10_000): Schema<readonly T[]> {
	const decode = createDecoder(item);
	const decoded = new WeakMap<object, T>();
	return v.pipe(
		v.custom<readonly object[]>(value => Array.isArray(value) && value.length <= maxLength),
		v.rawTransform(({dataset, addIssue, NEVER}) => {
			const items: T[] = [];
			for (const each of dataset.value) {
				const known = decoded.get(each);
				const result = known ?? decode(each);
				if (!result) {
					addIssue();
					return NEVER;
				}

				if (!known) decoded.set(each, result);
				items.push(result);
			}

			return items;
		}),
	);
}

/** A list without its invalid items, for files in which one bad entry must not cost the others. */
export const validItems = <T>(item: Schema<T>): Schema<readonly T[]> =>
	v.pipe(
		v.fallback(v.array(v.unknown()), []),
		v.transform(items => items.map(createDecoder(item)).filter(each => each !== undefined)),
	);

export const isBoundedCount = (value: unknown): value is number => isCount(value) && value <= maxCount;
/** Slots, positions and sequence numbers count from 1. */
export const isPositiveInteger = (value: unknown): value is number => isBoundedCount(value) && value > 0;

export const count = v.custom<number>(isBoundedCount);
export const positiveInteger = v.custom<number>(isPositiveInteger);
export const fraction = v.pipe(v.number(), v.minValue(0), v.maxValue(1));
/** A view, or `noView`. */
export const view = v.union([count, v.literal(-1)]);
/** The id of a replica. */
export const id = v.pipe(count, v.maxValue(1000));
export const ids = list(id);
/** A nonce, or the id of a person or device. */
export const hexId = matching(/^[0-9a-f]{32}$/);
export const digest = matching(/^[0-9a-f]{64}$/);
export const checkedName = matching(checkedNamePattern);
/** A human-readable reason from an untrusted source, sanitized for display. */
export const reason: Schema<string> = v.pipe(text(1000), v.transform(safeLine));
