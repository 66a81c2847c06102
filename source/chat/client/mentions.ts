import {everybody} from '../model/state/rooms.ts';
import type {ChatMessage} from '../model/state/types.ts';
import {addressesRoom, isMentionOf} from '../model/text/addressing.ts';
import {type ReadPart, readMatching} from './log-reads.ts';

/** The maximum number of missed mentions shown to a returning user. */
export const maxMentions = 20;
/** The maximum number of positions searched for mentions, which takes a replica about two seconds. */
const maxSearched = 1_000_000;

const searchFor = (text: string, after: number, through: number) =>
	({
		after: Math.max(after, through - maxSearched),
		before: through + 1,
		by: -1,
		limit: maxMentions,
		text,
	}) as const;

/**
 * Reads the latest mentions of a person's `nicks` in all public rooms within the position range (`after`,
 * `through`], oldest first. Only those that satisfy `passes` count.
 */
export async function readMentions(
	read: ReadPart,
	nicks: readonly string[],
	after: number,
	through: number,
	passes = (_message: ChatMessage) => true,
): Promise<readonly ChatMessage[]> {
	// A search for the bare nick would also fetch every message with a word that contains it.
	const found = await Promise.all(
		nicks
			.flatMap(nick => [`@${nick}`, `${nick}:`])
			.map(text =>
				readMatching(
					read,
					searchFor(text, after, through),
					message => passes(message) && isMentionOf(message, nicks),
				),
			),
	);
	const unique = new Map(found.flat().map(message => [message.position, message]));
	return [...unique.values()].sort((one, other) => one.position - other.position).slice(-maxMentions);
}

/** Like `readMentions`, for the messages with `@all` in one room. */
export const readRoomMentions = (
	read: ReadPart,
	room: string,
	after: number,
	through: number,
	passes: (message: ChatMessage) => boolean,
): Promise<readonly ChatMessage[]> =>
	readMatching(
		read,
		{...searchFor(`@${everybody}`, after, through), room},
		message => passes(message) && addressesRoom(message),
	);
