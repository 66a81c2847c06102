import {findFirst, readMatching, readParts} from '../../source/chat/client/reading/log-reads.ts';
import type {ClientStore} from '../../source/chat/client/store/client-store.ts';
import type {SearchedPart} from '../../source/screen/conversations.ts';
import {type HistorySearch, matches} from '../../source/screen/message-search.ts';

/**
 * The number of search results fetched per request. Some may be false positives, such as a nick inside a
 * longer word.
 */
const candidates = 20;

/**
 * Searches the full history and loads the match. Resolves with its position, or null if there is none or
 * `signal` was aborted. `onProgress` receives the last position searched. The search is confined to `part`,
 * unless the goal is a position or a slot.
 */
export async function searchHistory(
	store: ClientStore,
	search: HistorySearch,
	signal: AbortSignal,
	onProgress: (position: number) => void,
	part: SearchedPart,
): Promise<number | null> {
	const position = await findPosition(store, search, signal, onProgress, part);
	return position !== null && !signal.aborted && (await store.reveal(position)) ? position : null;
}

async function findPosition(
	store: ClientStore,
	{goal, from, by}: HistorySearch,
	signal: AbortSignal,
	onProgress: (position: number) => void,
	{includes, room, with: partners}: SearchedPart,
): Promise<number | null> {
	if (goal.type === 'position') return goal.position;
	if (goal.type === 'slot') return findSlot(store, goal.slot);
	const range = by < 0 ? {after: 0, before: from} : {after: from, before: store.lastPosition + 1};
	for await (const part of readParts(store.read, {
		...range,
		by,
		limit: candidates,
		...(room !== undefined && {room}),
		...(partners && {with: partners}),
		// A replica requires all words of a text, so mentions of several nicks must be picked out here.
		text: goal.type === 'mention' && goal.nicks.length === 1 ? goal.nicks[0]! : '',
	})) {
		if (signal.aborted) return null;
		const messages = by < 0 ? part.messages.toReversed() : part.messages;
		const found = messages.find(message => includes(message) && matches(goal, message));
		if (found !== undefined) return found.position;
		onProgress(by < 0 ? part.after + 1 : part.end);
	}

	return null;
}

/** Finds the first message of a slot by binary search. Resolves with null if the slot has no message. */
async function findSlot({lastPosition, read}: ClientStore, slot: number): Promise<number | null> {
	const first = await findFirst(read, lastPosition, message => message.slot >= slot);
	const range = {after: first - 1, before: lastPosition + 1, by: 1, limit: 1} as const;
	const [message] = await readMatching(read, range, () => true);
	return message?.slot === slot ? message.position : null;
}
