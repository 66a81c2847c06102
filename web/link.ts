import {hash} from 'node:crypto';
import type {UserAction} from '../cli/tui/user-actions.ts';

/** What changes the log. It is recorded with its time, so that others can see the same. */
export type Action =
	| UserAction
	| {readonly type: 'packet'; readonly id: number; readonly to: 'hold' | 'release' | 'lose'};

/** Everything that a run of the playground follows from. */
export type Script = {
	readonly seed: number;
	readonly replicas: 3 | 5;
	/** Index in `tour`; null: no scenario. */
	readonly scenario: number | null;
	readonly actions: ReadonlyArray<readonly [atMs: number, action: Action]>;
};

/** What stands behind `#` in the address: a script, how far it was seen, and the hash of the log at that time. */
export type Link = {readonly script: Script; readonly atMs: number; readonly log: string};

/** Of the format. Whether the same script still leads to the same log is known in the end. */
const version = 1;
const checksumOf = (text: string): string => hash('sha256', text).slice(0, 8);

export function encodeLink(link: Link): string {
	const text = Buffer.from(JSON.stringify(link)).toString('base64').replaceAll('+', '-').replaceAll('/', '_');
	return `#${version}.${checksumOf(text)}.${text.replace(/=+$/, '')}`;
}

/** Null if there is none. Throws if it is damaged, or of another version. */
export function decodeLink(fragment: string): Link | null {
	if (fragment.length < 2) return null;
	const [madeBy, checksum, text = ''] = fragment.slice(1).split('.');
	if (/^\d+$/.test(madeBy!) && madeBy !== `${version}`)
		throw new Error('This link was made by another version of the playground, so it begins anew.');
	const padded = text.padEnd(Math.ceil(text.length / 4) * 4, '=');
	if (checksum !== checksumOf(padded))
		throw new Error('This link is not complete, so the playground begins anew.');
	return JSON.parse(Buffer.from(text.replaceAll('-', '+').replaceAll('_', '/'), 'base64').toString());
}
