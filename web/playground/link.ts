import {hash} from 'node:crypto';
import * as v from 'valibot';
import {decodeTarget} from '../../source/chat/model/state/request-codec.ts';
import type {Destination} from '../../source/chat/model/state/types.ts';
import {tour} from '../../source/demo/tour.ts';
import type {UserAction} from '../../source/screen/user-actions.ts';

/**
 * A user action that can affect the log. Actions are recorded with their times so that a link can replay
 * them.
 */
export type Action =
	| UserAction
	| {readonly type: 'packet'; readonly id: number; readonly to: 'hold' | 'release' | 'lose'};

/** The inputs that fully determine a run of the playground. */
export type Script = {
	readonly seed: number;
	readonly replicas: 3 | 5;
	/** An index into `tour`, or null for free play. */
	readonly scenario: number | null;
	readonly actions: ReadonlyArray<readonly [atMs: number, action: Action]>;
};

/**
 * The content of a shared link: a script, the simulated time to replay it to, and the log hashes at that
 * time.
 */
export type Link = {readonly script: Script; readonly atMs: number; readonly log: string};

/**
 * The version of the link format. Changes in behaviour are detected after the replay, by comparing log
 * hashes.
 */
const version = 1;
const checksumOf = (text: string): string => hash('sha256', text).slice(0, 8);

const upTo = (max: number) => v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(max));
const count = upTo(Number.MAX_SAFE_INTEGER);
const replicaId = upTo(4);
const ids = v.array(replicaId);
const fault = v.variant('kind', [
	v.object({kind: v.picklist(['kill', 'restart', 'isolate', 'heal']), ids}),
	v.object({kind: v.literal('loss'), probability: v.pipe(v.number(), v.minValue(0), v.maxValue(1)), ids}),
	v.object({kind: v.literal('skip'), slot: v.nullable(count)}),
]);
const isDestination = (value: unknown) => {
	const target = decodeTarget(value);
	return target !== undefined && target.readers === undefined;
};
const action = v.variant('type', [
	v.object({type: v.literal('packet'), id: count, to: v.picklist(['hold', 'release', 'lose'])}),
	v.object({
		type: v.literal('say'),
		text: v.string(),
		target: v.optional(v.custom<Destination>(isDestination)),
	}),
	v.object({type: v.literal('withdraw'), key: count}),
	v.object({type: v.picklist(['rename', 'ignore']), nick: v.string()}),
	v.object({type: v.literal('fault'), fault}),
	v.object({type: v.literal('batch'), messages: count, clients: upTo(10_000), nick: v.string()}),
	v.object({type: v.literal('stopBatch')}),
	v.object({type: v.literal('connect'), id: replicaId}),
]);
const linkSchema = v.object({
	script: v.object({
		seed: count,
		replicas: v.picklist([3, 5]),
		scenario: v.nullable(upTo(tour.length - 1)),
		actions: v.array(v.tuple([count, action])),
	}),
	atMs: count,
	log: v.string(),
});

/** Returns the URL fragment for a link, including the `#`. */
export function encodeLink(link: Link): string {
	const text = Buffer.from(JSON.stringify(link)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
	return `#${version}.${checksumOf(text)}.${text.replace(/=+$/, '')}`;
}

/**
 * Decodes an untrusted URL fragment. Throws a user-facing error if it is truncated, invalid or from another
 * version.
 */
export function decodeLink(fragment: string): Link {
	const [madeBy, checksum, text = ''] = fragment.slice(1).split('.');
	if (madeBy !== `${version}`) throw new Error('This link was made by another version of the page.');
	const padded = text.padEnd(Math.ceil(text.length / 4) * 4, '=');
	if (checksum !== checksumOf(padded)) throw new Error('This link is incomplete: copy all of it.');
	const json = Buffer.from(text.replaceAll('-', '+').replaceAll('_', '/'), 'base64').toString();
	const result = v.safeParse(v.pipe(v.string(), v.parseJson(), linkSchema), json);
	if (!result.success) throw new Error('This link does not describe a valid run.');
	return result.output;
}
