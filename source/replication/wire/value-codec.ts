import {isCount} from '../../common/checks.ts';
import {attempt} from '../../common/system-errors.ts';
import type {Value} from '../../consensus/index.ts';
import {decodeConfiguration} from './configuration-codec.ts';

/** Converts an application's commands to and from JSON-serializable data. */
export type CommandCodec<Command> = {
	readonly encode: (command: Command) => unknown;
	/** Decodes untrusted data; undefined if it is not a valid command. */
	readonly decode: (data: unknown) => Command | undefined;
	/** Returns whether these commands may share a slot with a change of voters. By default, none may. */
	readonly mayAccompanyVoterChange?: (requests: readonly Command[]) => boolean;
};

/** The text encoding of values, used both in the journal and on the wire. */
export type ValueCodec<Command> = {
	/** Encodes a value as JSON text. */
	readonly encode: (value: Value<Command>) => string;
	/** Parses untrusted text; undefined if it is not a valid value. */
	readonly parse: (text: string) => Value<Command> | undefined;
	/** Like `parse`, but caches the text, for a value that will soon be sent or written again. */
	readonly decode: (text: string) => Value<Command> | undefined;
};

/**
 * Creates the codec for values. The leader encodes a value once, and the same text is sent to all peers and
 * written to the journal: `{"at":…,"requests":[…]}`, or for a change of voters
 * `{"at":…,"requests":[],"next":{"epoch":…,"voters":[{"id":…,"storageId":"…"},…]}}`.
 */
export function createValueCodec<Command>({
	encode: encodeCommand,
	decode: decodeCommand,
	mayAccompanyVoterChange = requests => requests.length === 0,
}: CommandCodec<Command>): ValueCodec<Command> {
	const encodedValues = new WeakMap<Value<Command>, string>();

	/**
	 * Caches the text of a value, unless it has control characters: each takes six characters in JSON, but the
	 * core's memory limits count only one.
	 */
	function remember(value: Value<Command>, text: string): void {
		if (!text.includes('\\u00')) encodedValues.set(value, text);
	}

	function encode(value: Value<Command>): string {
		const cached = encodedValues.get(value);
		if (cached !== undefined) return cached;
		const {at, requests, next} = value;
		const text = JSON.stringify({at, requests: requests.map(encodeCommand), next});
		remember(value, text);
		return text;
	}

	function parse(text: string): Value<Command> | undefined {
		const parsed: unknown = attempt(() => JSON.parse(text));
		if (typeof parsed !== 'object' || parsed === null) return undefined;
		const {at, requests: rows, next: nextObject} = parsed as Record<string, unknown>;
		const next = nextObject === undefined ? undefined : decodeConfiguration(nextObject);
		if (Object.keys(parsed).length !== (next ? 3 : 2)) return undefined;
		if (!isCount(at) || !Array.isArray(rows)) return undefined;
		// Use `map`, because `push` reserves room for 16 more items and most values have only one request.
		const requests = rows.map(row => decodeCommand(row));
		if (!requests.every(request => request !== undefined)) return undefined;

		// An epoch needs at least one voter.
		if (next && (next.voters.length === 0 || !mayAccompanyVoterChange(requests))) return undefined;
		return next ? {at, requests, next} : {at, requests};
	}

	function decode(text: string): Value<Command> | undefined {
		const value = parse(text);
		if (value) remember(value, text);
		return value;
	}

	return {encode, parse, decode};
}
