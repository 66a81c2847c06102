import {searchable} from '../../common/searchable.ts';
import {isPrivate} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import {proseOf} from './markdown.ts';

/** Matches `@nick` anywhere except in an email address, and `nick:` at the start, as on IRC. */
const addressPattern = /(?<![\p{L}\p{N}_-])@([\p{L}\p{N}_-]+)|^([\p{L}\p{N}_-]+):(?= |$)/gu;

const addressesIn = (text: string) =>
	/[@:]/.test(text) ? [...searchable(proseOf(text)).matchAll(addressPattern)] : [];

/**
 * Returns the nicks that a text addresses explicitly outside code and links, in their `searchable` form. Only
 * these reach a person who has not joined the room, because a bare nick may be an ordinary word.
 */
export const addressedNicks = (text: string): ReadonlySet<string> =>
	new Set(addressesIn(text).map(([, at, leading]) => (at ?? leading)!));

/** Returns those `addressedNicks` that follow an `@`. Unlike `note:`, they are surely meant as names. */
export const nicksAfterAt = (text: string): ReadonlySet<string> =>
	new Set(addressesIn(text).flatMap(([, at]) => at ?? []));

/**
 * A cache of `addressedNicks`. Parsing a crafted text takes milliseconds, and the IRC gateway checks each
 * message once for every user.
 */
const addressedByMessage = new WeakMap<ChatMessage, ReadonlySet<string>>();

/**
 * Whether a message is public, was written by someone else, and explicitly mentions one of a person's nicks.
 */
export function isMentionOf(message: ChatMessage, nicks: readonly string[]): boolean {
	if (isPrivate(message) || message.target?.isTopic || nicks.includes(message.nick)) return false;
	const addressed = addressedByMessage.get(message) ?? addressedNicks(message.text);
	addressedByMessage.set(message, addressed);
	return nicks.some(nick => addressed.has(searchable(nick)));
}
