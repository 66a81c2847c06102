/**
 * The names of private conversations, such as `@bob` and `@ann,bob`. See "Rooms and private messages" in
 * docs/chat-protocol.md.
 */

import {nickPattern} from '../text/name-characters.ts';
import {foldName} from './rooms.ts';
import type {Target} from './types.ts';

/** How many people may read a private message, including its author. */
export const maxPeople = 8;

/** The format of `Target.recipient`. */
export const recipientPattern = new RegExp(
	`^(?=.)(?:[0-9a-f]{32})?(?:,(?:[0-9a-f]{32})?){0,${maxPeople - 1}}$`,
);

/**
 * Returns the names in a private room. Never fold a room first: the valid nick `ann🄂bob` folds to `ann1,bob`.
 */
export const namesOf = (room: string): string[] => room.slice(1).split(',');

/** Whether a room is private and has more than one name. */
export const namesSeveral = (room: string | undefined): boolean => room?.[0] === '@' && room.includes(',');

/** Returns the one name of the conversation with these people, however they are spelled and ordered. */
export const privateRoom = (names: readonly string[]): string =>
	`@${[...new Set(names.map(toAddress))].sort().join(',')}`;

/**
 * Folds a nick. The result is also its address, so a nick that would no longer be valid, such as `İpek` or
 * `½`, has only its ASCII letters lowercased. So has one that would gain its first mark, such as `คำ`, whose
 * conversation is stored under a name from before marks were valid.
 */
function toAddress(nick: string): string {
	const folded = foldName(nick);
	const gainsMark = /\p{M}/u.test(folded) && !/\p{M}/u.test(nick);
	return nickPattern.test(folded) && !gainsMark ? folded : nick.replaceAll(/[A-Z]/g, foldName);
}

/** Whether these readers are too many for a pair. Only connections that have opted in see their messages. */
export const areGroup = (readers: readonly string[]): boolean => readers.length > 2;

export const isGroup = ({target}: {readonly target?: Target | undefined}): boolean =>
	areGroup(target?.readers ?? []);

/** A name in a private room, and the id of its person. */
export type Recipient = {readonly name: string; readonly person: string};

/**
 * Pairs the names in a private message with its readers. The author is among them only in a note to
 * themselves.
 */
export function recipientsIn({room = '@', readers = []}: Pick<Target, 'room' | 'readers'>): Recipient[] {
	const names = namesOf(room);
	return readers.slice(-names.length).map((person, index) => ({name: names[index]!, person}));
}

/**
 * Returns 24 hex digits that identify a group whatever its people are called. They grant nothing, and
 * browsers have no synchronous SHA-256, so they are the start of a 128-bit FNV-1a hash.
 */
export function groupKey(readers: readonly string[]): string {
	let hash = 0x6c62272e07bb014262b821756295c58dn;
	for (const digit of readers.toSorted().join())
		hash = BigInt.asUintN(128, (hash ^ BigInt(digit.charCodeAt(0))) * 0x1000000000000000000013bn);
	return hash.toString(16).padStart(32, '0').slice(0, 24);
}
