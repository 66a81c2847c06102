/**
 * Derives from private messages whom people know by a name. See "Reading and searching" in
 * docs/chat-protocol.md.
 */

import {recipientsIn} from './group-names.ts';
import {foldName} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/**
 * How many contacts a client or a restore remembers. Further ones go by name alone, so that a flood evicts
 * nothing.
 */
export const maxContacts = 100_000;

/**
 * Says that `user` knows `person` by a folded name. The highest rank wins, so the order in which messages are
 * read does not matter. The user's `!new` has its position as its rank, and any other message the negated
 * position.
 */
export type Contact = readonly [user: string, name: string, person: string, rank: number];

/** Whether a private message says that its sender means the present owner of the name from now on. */
export const choosesNewOwner = (text: string): boolean => text.trim() === '!new';

/**
 * Returns the contacts of all readers of a message. A name stands for the person to whom the user has last
 * sent `!new`, or else for the first person in the conversation: a new owner cannot take it over by writing
 * to it, nor by getting a bot to answer.
 */
export function contactsIn({author, nick, position, target, text}: ChatMessage): readonly Contact[] {
	if (!target?.readers || target.room === undefined) return [];
	const recipients = recipientsIn(target);
	const isChosen = choosesNewOwner(text) && !target.reference && recipients.length === 1;
	return recipients.flatMap(({name, person}): Contact[] => [
		[author, foldName(name), person, isChosen ? position : -position],
		[person, foldName(nick), author, -position],
		...recipients
			.filter(other => other.person !== person)
			.map((other): Contact => [other.person, foldName(name), person, -position]),
	]);
}
