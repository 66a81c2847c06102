import {searchable} from '../../common/searchable.ts';
import {isPrivate} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/** Matches `@nick` anywhere except in an email address, and `nick:` at the start, as on IRC. */
const addressPattern = /(?<![\p{L}\p{N}_-])@([\p{L}\p{N}_-]+)|^([\p{L}\p{N}_-]+):(?= |$)/gu;

/**
 * Returns the nicks that a text addresses explicitly, in their `searchable` form. Only these reach a person
 * who has not joined the room, because a bare nick may be an ordinary word.
 */
export function addressedNicks(text: string): ReadonlySet<string> {
	if (!/[@:]/.test(text)) return new Set();
	return new Set(
		Array.from(searchable(text).matchAll(addressPattern), ([, at, leading]) => (at ?? leading)!),
	);
}

/** Whether a message is public, was written by someone else, and explicitly mentions `nick`. */
export const isMentionOf = (message: ChatMessage, nick: string): boolean =>
	!isPrivate(message) &&
	!message.target?.isTopic &&
	message.nick !== nick &&
	addressedNicks(message.text).has(searchable(nick));
