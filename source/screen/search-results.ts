import {localDate} from '../chat/model/argument-types.ts';
import {filterOfConversation} from '../chat/model/people/conversation-filter.ts';
import type {ReadRequest} from '../chat/model/protocol/events.ts';
import {maxSearchLength, roomPattern} from '../chat/model/protocol/limits.ts';
import {repliedPosition} from '../chat/model/state/amendments.ts';
import {namesOf, privateRoom} from '../chat/model/state/group-names.ts';
import {isInPeriod, type Period, toPeriod} from '../chat/model/state/period.ts';
import {foldName, isLoad, loadRoom} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {foldCase, searchable} from '../chat/model/text/searchable.ts';
import type {ScreenInput} from './cluster-view.ts';
import {conversationOf, typedNames, withoutUser} from './conversations.ts';
import type {SearchState} from './modes.ts';
import type {UiState} from './state.ts';

/** The number of messages requested at a time. */
const pageResults = 50;
const pageOfThread = 2000;

export type SearchQuery = {
	/** The words and quoted phrases that a message must all contain, normalized by `searchable`. */
	readonly words: readonly string[];
	/** The nick after `from:`. */
	readonly from: string | undefined;
	/** The conversation after `in:`, such as `#ops`, `@bob` or `@ann,bob`. */
	readonly conversation: string | undefined;
	/** The times that `after:` and `before:` select, or null if one of them is not followed by a date. */
	readonly period: Period | null;
	/**
	 * The message after `thread:`, which selects its whole thread: the root, and all direct and indirect
	 * answers.
	 */
	readonly thread?: number | undefined;
};

/**
 * Parses a query such as `review PR from:bob in:#ops after:2026-03-31`. Returns null if it asks for nothing
 * yet. The load-test room is searched only if it is named or on the screen.
 */
export function parseQuery(text: string, shown: string): SearchQuery | null {
	const terms = text.match(/["“„][^"“”]*["“”]?|\S+/g) ?? [];
	const valueAfter = (key: RegExp) => terms.findLast(term => key.test(term))?.replace(key, '') || undefined;
	const from = valueAfter(/^from:@?/i);
	const where = valueAfter(/^in:(?:#|@$)?/i);
	const thread = Number(/(?:^|\s)thread:#?(\d+)(?!\S)/i.exec(text)?.[1]) || undefined;
	const dates = [valueAfter(/^after:/i), valueAfter(/^before:/i)];
	const times = dates.map(date => (date === undefined ? undefined : (localDate.parse(date) ?? Number.NaN)));
	const period = times.includes(Number.NaN) ? null : toPeriod(times[0], times[1]);
	const words = terms
		.filter(term => !/^(?:from|in|after|before):|^thread:#?\d*$/i.test(term))
		.flatMap(term => searchable(term.replace(/^["“„]|["“”]$/g, '')).trim() || []);
	if (words.length === 0 && [from, where, thread, ...dates].every(value => value === undefined)) return null;
	const named = where && (where.startsWith('@') ? privateRoom(typedNames(where)) : foldName(`#${where}`));
	return {words, from, period, thread, conversation: named ?? (shown === loadRoom ? loadRoom : undefined)};
}

/** Returns the conversation that a query is confined to, if any. */
const searchedConversation = ({conversation}: SearchQuery, {ownNicks}: UiState): string | undefined =>
	conversation?.startsWith('@') ? privateRoom(withoutUser(namesOf(conversation), ownNicks)) : conversation;

/** Cuts a text to the length that a replica accepts. What remains still matches all that the text does. */
const shortened = (text: string): string => text.slice(0, maxSearchLength).replace(/[\ud800-\udbff]$/, '');

/**
 * Returns the results of a search, newest first, except in a thread: the matches that the replica has sent,
 * and those among the loaded messages, which need no connection.
 */
export function resultsOf(
	search: Pick<SearchState, 'query' | 'found'>,
	state: UiState,
	{client}: ScreenInput,
): readonly ChatMessage[] {
	const query = parseQuery(search.query, state.conversation);
	if (!query?.period) return [];
	const {period} = query;
	const searched = searchedConversation(query, state);
	const isByAuthor = createAuthorTest(query.from, client.messages);
	const candidates = new Map(search.found.map(message => [message.position, message]));
	// A loaded message is more recent than the replica's answer: it may have been edited or deleted since.
	for (const message of client.messages)
		if (candidates.has(message.position) || isByAuthor(message)) candidates.set(message.position, message);
	const matches = (message: ChatMessage) => {
		const conversation = conversationOf(message, state);
		const isInScope = searched ? conversation === searched : !isLoad(message);
		if (conversation === null || !isInScope || !isInPeriod(message, period)) return false;
		if (message.text === '' || client.redacted.has(message.position)) return false;
		const text = query.words.length === 0 ? '' : searchable(message.text);
		return query.words.every(word => text.includes(word));
	};
	const all = [...candidates.values()].sort((one, other) => one.position - other.position);
	if (query.thread === undefined) return all.filter(matches).reverse();
	const inThread = new Set([rootOf(query.thread, candidates)]);
	for (const message of all) if (inThread.has(repliedPosition(message) ?? 0)) inThread.add(message.position);
	return all.filter(
		message =>
			inThread.has(message.position) && matches(message) && (query.from === undefined || isByAuthor(message)),
	);
}

/** Follows a message back to the first one of its thread, or to the first that is not among `messages`. */
function rootOf(position: number, messages: ReadonlyMap<number, ChatMessage>): number {
	for (let root = position; ; ) {
		const parent = repliedPosition(messages.get(root) ?? {}) ?? root;
		if (parent >= root) return root;
		root = parent;
	}
}

/**
 * Returns the read that finds a query's matches, newest first except in a thread, or null if there can be
 * none.
 */
export function requestOf(query: SearchQuery, state: UiState, {client}: ScreenInput): ReadRequest | null {
	const {words, from, period, thread} = query;
	const searched = searchedConversation(query, state);
	if (period === null || (searched?.startsWith('#') && !roomPattern.test(searched))) return null;
	// An answer can depend on messages that match nothing else.
	if (thread !== undefined)
		return thread > client.lastPosition
			? null
			: {thread, text: '', after: 0, before: client.lastPosition + 1, by: 1, limit: pageOfThread};
	return {
		...period,
		text: shortened(words.join(' ')),
		...(from !== undefined && {from: shortened(from)}),
		...(searched !== undefined && filterOfConversation(searched, state.renames)),
		after: 0,
		by: -1,
		limit: pageResults,
	};
}

/** Tests for the person who last used `nick` in `messages`. Every message passes if there is no nick. */
function createAuthorTest(nick: string | undefined, messages: readonly ChatMessage[]) {
	if (nick === undefined) return () => true;
	const wanted = foldCase(nick);
	const latest = messages.findLast(message => foldCase(message.nick) === wanted);
	return (message: ChatMessage) =>
		latest !== undefined &&
		(latest.author === '' ? message.nick === latest.nick : message.author === latest.author);
}

/** Returns the index of the selected result. If that has gone, the next older one is selected. */
export function selectedIndex({selected}: SearchState, results: readonly ChatMessage[]): number {
	const exact = results.findIndex(({position}) => position === selected);
	const index =
		exact >= 0 ? exact : results.findIndex(({position}) => selected === null || position <= selected);
	return index === -1 ? results.length - 1 : index;
}

/** Whether the replica has searched the whole chat. */
export const isComplete = ({before}: SearchState): boolean => before === 1;
