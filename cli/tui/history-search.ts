import type {ClientStore} from '../../source/chat/client/client-store.ts';
import {findFirst, readMatching, readParts} from '../../source/chat/client/log-reads.ts';
import type {ChatPart} from '../../source/chat/client/message-history.ts';
import {maxSearchLength} from '../../source/chat/protocol/events.ts';
import {searchable} from '../../source/common/searchable.ts';
import {type HistorySearch, matches, type SearchGoal} from './message-search.ts';

/** What a replica finds may be no match: a nick within a word, or a private message with somebody else. */
const candidates = 20;

/**
 * Searches the whole chat, and loads the message that was found. Resolves with its position; null if there is none,
 * or after an abort. `onProgress` gets the last position that was searched. Only a certain message may be outside of
 * `part`.
 */
export async function searchHistory(
	store: ClientStore,
	search: HistorySearch,
	signal: AbortSignal,
	onProgress: (position: number) => void,
	part: ChatPart,
): Promise<number | null> {
	const position = await findPosition(store, search, signal, onProgress, part);
	return position !== null && !signal.aborted && (await store.reveal(position)) ? position : null;
}

async function findPosition(
	store: ClientStore,
	{goal, from, by}: HistorySearch,
	signal: AbortSignal,
	onProgress: (position: number) => void,
	{includes, room}: ChatPart,
): Promise<number | null> {
	if (goal.type === 'position') return goal.position;
	if (goal.type === 'slot') return findSlot(store, goal.slot);
	const range = by < 0 ? {after: 0, before: from} : {after: from, before: store.lastPosition + 1};
	for await (const part of readParts(store.read, {
		...range,
		by,
		limit: candidates,
		room,
		text: textOf(goal),
	})) {
		if (signal.aborted) return null;
		const messages = by < 0 ? part.messages.toReversed() : part.messages;
		const found = messages.find(message => includes(message) && matches(goal, message));
		if (found !== undefined) return found.position;
		onProgress(by < 0 ? part.after + 1 : part.end);
	}

	return null;
}

/** What a message that matches contains. */
function textOf(goal: SearchGoal): string {
	const text = goal.type === 'text' ? goal.text : goal.type === 'mention' ? searchable(goal.nick) : '';
	return text
		.slice(0, maxSearchLength)
		.toWellFormed()
		.replace(/\ufffd$/, '');
}

/** The first message of a slot. Slots grow with the positions, and some have no message. */
async function findSlot({lastPosition, read}: ClientStore, slot: number): Promise<number | null> {
	const first = await findFirst(read, lastPosition, message => message.slot >= slot);
	const range = {after: first - 1, before: lastPosition + 1, by: 1, limit: 1} as const;
	const [message] = await readMatching(read, range, () => true);
	return message?.slot === slot ? message.position : null;
}
