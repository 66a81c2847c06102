/**
 * Runs several searches in one backward pass over the log, so that a start costs the same in one room as in a
 * hundred.
 */
import {maxAlternatives} from '../../model/protocol/limits.ts';
import {type Alternative, createTest} from '../../model/state/message-filter.ts';
import {loadRoom} from '../../model/state/rooms.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {type ReadPart, readParts} from './log-reads.ts';

export type Search = {
	/** Called before each page. Returns what the search still looks for, or undefined once it has enough. */
	readonly wanted: () => Alternative | undefined;
	/** Takes each match in the page, newest first. */
	readonly add: (message: ChatMessage) => void;
};

/** A search with the messages that it has kept, newest first. */
export type Collecting = Search & {readonly found: readonly ChatMessage[]};

const sharedPageMessages = 2000;
const pageMessages = 200;

/** Returns a search for the latest `limit` matches that satisfy `passes`. */
export function latestMatches(
	wanted: Alternative,
	limit: number,
	passes: (message: ChatMessage) => boolean,
): Collecting {
	const found: ChatMessage[] = [];
	return {
		found,
		wanted: () => (found.length < limit ? wanted : undefined),
		add: message => {
			if (found.length < limit && passes(message)) found.push(message);
		},
	};
}

/**
 * Feeds the searches with their matches up to position `through`, and with `withEdits` also with the edits
 * that match.
 */
export async function searchTogether(
	read: ReadPart,
	searches: readonly Search[],
	through: number,
	{withEdits = false} = {},
): Promise<void> {
	for (let before = through + 1; ; ) {
		const open = searches.flatMap(search => {
			const wanted = search.wanted();
			return wanted && wanted.after + 1 < before ? [{search, wanted}] : [];
		});
		if (open.length === 0) return;
		const any = open.map(({wanted}) => wanted);
		const {value: page} = await readParts(read, {
			after: Math.min(...any.map(({after}) => after)),
			before,
			by: -1,
			limit: sharedPageMessages,
			// This spares the load tests if the replica ignores `any`.
			...(any.every(({room}) => room !== loadRoom) && {text: ''}),
			...(any.length === 1 ? {...any[0], limit: pageMessages} : any.length <= maxAlternatives && {any}),
			...(withEdits && {withEdits}),
		}).next();
		if (!page) return;
		const tests = any.map(wanted => createTest({any: [wanted], withEdits}));
		for (const message of page.messages.toReversed())
			for (const [index, {search}] of open.entries()) if (tests[index]!(message)) search.add(message);
		before = page.after + 1;
		if (open.length > 1 && page.messages.some(message => !tests.some(passes => passes(message)))) {
			// The replica has ignored `any`, and would send the whole chat, so each search goes on alone.
			for (const {search} of open) await searchTogether(read, [search], page.after, {withEdits});
			return;
		}
	}
}

/** Returns the messages of these lists once each, oldest first. */
export const inLogOrder = (...lists: ReadonlyArray<readonly ChatMessage[]>): readonly ChatMessage[] =>
	[...new Map(lists.flat().map(message => [message.position, message])).values()].sort(
		(one, other) => one.position - other.position,
	);
