import {searchable} from '../../common/searchable.ts';
import {isPrivate} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import {type ReadPart, readMatching} from './log-reads.ts';

/** Matches `@nick` anywhere except in an email address, and `nick:` at the start, as on IRC. */
const addressPattern = /(?<![\p{L}\p{N}_-])@([\p{L}\p{N}_-]+)|^([\p{L}\p{N}_-]+):(?= |$)/gu;

/** The number of mentions that a returning user is told about. */
export const maxMentions = 20;
/** The number of positions that are searched for them, which takes a replica about a second. */
const maxSearched = 1_000_000;

/**
 * Returns the nicks that a text addresses explicitly, in their `searchable` form. Only these reach a person who has
 * not joined the room, because a bare nick may be an ordinary word.
 */
export function addressedNicks(text: string): ReadonlySet<string> {
	if (!/[@:]/.test(text)) return new Set();
	return new Set(
		Array.from(searchable(text).matchAll(addressPattern), ([, at, leading]) => (at ?? leading)!),
	);
}

/** Whether a public message of another person addresses `nick` explicitly. */
export const isMentionOf = (message: ChatMessage, nick: string): boolean =>
	!isPrivate(message) &&
	!message.target?.isTopic &&
	message.nick !== nick &&
	addressedNicks(message.text).has(searchable(nick));

/** Reads the latest mentions of `nick` in all public rooms after one position and up to another, oldest first. */
export function readMentions(
	read: ReadPart,
	nick: string,
	after: number,
	through: number,
): Promise<readonly ChatMessage[]> {
	const range = {after: Math.max(after, through - maxSearched), before: through + 1};
	return readMatching(read, {...range, by: -1, limit: maxMentions, text: searchable(nick)}, message =>
		isMentionOf(message, nick),
	);
}
