import {everybody} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {isMentionOf} from '../../model/text/addressing.ts';
import type {ReadPart} from './log-reads.ts';
import {type Collecting, inLogOrder, latestMatches, searchTogether} from './shared-search.ts';

/** The maximum number of missed mentions shown to a returning user. */
export const maxMentions = 20;
/** The maximum number of positions searched for mentions, which takes a replica about two seconds. */
const maxSearched = 1_000_000;

/** The position behind which the range (`after`, `through`] is searched for mentions. */
export const mentionsAfter = (after: number, through: number): number =>
	Math.max(after, through - maxSearched);

/**
 * Returns the texts of which a mention contains one. The bare nick would also fetch every word that contains
 * it.
 */
export const mentionTexts = (nicks: readonly string[]): readonly string[] =>
	nicks.flatMap(nick => [`@${nick}`, `${nick}:`]);
export const roomMentionText = `@${everybody}`;

/**
 * Returns the searches for the latest mentions of a person's `nicks` in all public rooms that satisfy
 * `passes`.
 */
export const mentionSearches = (
	nicks: readonly string[],
	after: number,
	through: number,
	passes: (message: ChatMessage) => boolean,
): readonly Collecting[] =>
	mentionTexts(nicks).map(text =>
		latestMatches(
			{text, after: mentionsAfter(after, through)},
			maxMentions,
			message => passes(message) && isMentionOf(message, nicks),
		),
	);

/** Returns the latest of the mentions that these searches have found, oldest first. */
export const latestMentionsOf = (searches: readonly Collecting[]): readonly ChatMessage[] =>
	inLogOrder(...searches.map(({found}) => found)).slice(-maxMentions);

/** Reads the results of `mentionSearches` within the position range (`after`, `through`], oldest first. */
export async function readMentions(
	read: ReadPart,
	nicks: readonly string[],
	after: number,
	through: number,
	passes = (_message: ChatMessage) => true,
): Promise<readonly ChatMessage[]> {
	const searches = mentionSearches(nicks, after, through, passes);
	await searchTogether(read, searches, through);
	return latestMentionsOf(searches);
}
