import type {ChatMessage} from '../state/types.ts';
import {isMentionOf} from '../text/addressing.ts';
import {type ReadPart, readMatching} from './log-reads.ts';

/** The maximum number of missed mentions shown to a returning user. */
export const maxMentions = 20;
/** The maximum number of positions searched for mentions, which takes a replica about two seconds. */
const maxSearched = 1_000_000;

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
	const range = {after: Math.max(after, through - maxSearched), before: through + 1};
	// A search for the bare nick would also fetch every message with a word that contains it.
	const found = await Promise.all(
		nicks
			.flatMap(nick => [`@${nick}`, `${nick}:`])
			.map(text =>
				readMatching(
					read,
					{...range, by: -1, limit: maxMentions, text},
					message => passes(message) && isMentionOf(message, nicks),
				),
			),
	);
	const unique = new Map(found.flat().map(message => [message.position, message]));
	return [...unique.values()].sort((one, other) => one.position - other.position).slice(-maxMentions);
}
