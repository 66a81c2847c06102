import {indexOfPosition, isOmission, isUnloaded} from '../../../source/chat/client/message-history.ts';
import {searchable} from '../../../source/common/searchable.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, entriesIn} from '../conversations.ts';
import {messageArea} from '../layout.ts';
import {type HistorySearch, matches, type SearchGoal} from '../message-search.ts';
import {MessageList} from '../panes/messages.ts';
import type {UiState, UpdateResult} from '../state.ts';
import {showConversation} from './conversations.ts';
import {andThen, showError, stopSearch, withEffects, withToast} from './results.ts';

/** Scrolls the chat by rows or pages. Messages that are not here are loaded before they would be visible. */
export function scroll(state: UiState, input: ScreenInput, by: number, isPage: boolean): UpdateResult {
	const size = messageArea(state, input);
	if (size === null) return withEffects(state);
	if (by === Number.POSITIVE_INFINITY) return scrollToEnd(state);
	const list = new MessageList(state, input, size.width);
	if (by === Number.NEGATIVE_INFINITY) {
		if (isUnloaded(entriesIn(state, input)[0])) return find(state, input, {type: 'first'}, 1, 0);
		return withEffects({...state, anchor: list.scroll({position: 0, hiddenRows: 0}, 0, size.height)});
	}

	const rows = by * (isPage ? Math.max(1, size.height - 1) : 1);
	const anchor = list.scroll(state.anchor, rows, size.height);
	if (anchor === null && by > 0) return scrollToEnd(state);
	const direction = by < 0 ? -1 : 1;
	const gap = list.unloadedNear(anchor, direction, size.height * (by < 0 ? 5 : 1));
	if (gap === undefined) return withEffects({...state, anchor});
	const position = by < 0 ? gap.position + 1 : gap.first - 1;
	return withEffects({...state, anchor}, {type: 'loadHistory', position, by: direction});
}

/** Follows the end of the chat again, and marks everything as read. */
export const scrollToEnd = (state: UiState): UpdateResult =>
	withEffects(
		{...state, anchor: null, foundPosition: null, firstUnread: null, search: null},
		{type: 'atEnd'},
	);

/** Scrolls to a message and marks it as found. Shows its conversation if that is not visible. */
function jumpTo(state: UiState, position: number, input: ScreenInput): UpdateResult {
	const {entries} = input.client;
	const entry = entries[indexOfPosition(entries, position)];
	const name = isOmission(entry) || !entry ? state.conversation : conversationOf(entry, state.ownNicks);
	if (name === null) return showError(state, privateText(position), input);
	const {state: shown, effects} = showConversation(state, name, input);
	const size = messageArea(shown, input)!;
	const anchor = new MessageList(shown, input, size.width).anchorAt(position, size.height);
	return withEffects({...shown, anchor, foundPosition: position}, ...effects);
}

export const jumpToMention = (state: UiState, input: ScreenInput): UpdateResult =>
	find(state, input, {type: 'mention', nick: state.nick, ownClient: input.info.client}, -1);

/**
 * The position of the first unread message, if it is not visible; otherwise the name of another conversation with unread
 * ones, of those with a mention first.
 */
export function nextUnread(state: UiState, input: ScreenInput): number | string | undefined {
	const {firstUnread, foundPosition, anchor} = state;
	const size = messageArea(state, input);
	const isVisible = (position: number) =>
		size !== null &&
		anchor === null &&
		position >= new MessageList(state, input, size.width).visibleRows(null, size.height).from;
	if (firstUnread !== null && foundPosition !== firstUnread && !isVisible(firstUnread)) return firstUnread;
	const unread = state.conversations.filter(each => each.unreadCount > 0);
	return (unread.find(({isMentioned}) => isMentioned) ?? unread[0])?.name;
}

/** Scrolls to the next match of `searchText`, up or down from the one that was found, or from the end of the chat. */
export const findNext = (state: UiState, input: ScreenInput, by: -1 | 1): UpdateResult =>
	state.searchText === ''
		? showError(state, 'nothing to find: Ctrl+S first', input)
		: find(state, input, {type: 'text', text: state.searchText}, by);

/** Scrolls to a message. What is not here is searched in the whole chat: that takes a while, and ends with `found`. */
export function find(
	state: UiState,
	input: ScreenInput,
	goal: SearchGoal,
	by: -1 | 1,
	from = state.foundPosition,
): UpdateResult {
	const {lastPosition} = input.client;
	if (!isChatKnown(input.client))
		return withEffects({...state, search: {goal, by, from: 0, reached: null, isWaiting: true}});
	if (goal.type === 'position' && (goal.position < 1 || goal.position > lastPosition))
		return showError(state, notFoundText({goal, from: 0, by}, lastPosition), input);
	const isExact = goal.type === 'position' || goal.type === 'slot';
	const start = isExact || from === null ? (by < 0 ? lastPosition + 1 : 0) : from;
	const entries = isExact ? input.client.entries : entriesIn(state, input);
	const ordered = by < 0 ? entries.toReversed() : entries;
	let last = start;
	for (const entry of ordered) {
		if ((entry.position - start) * by <= 0) continue;
		if (!isOmission(entry) && matches(goal, entry)) return jumpTo(state, entry.position, input);
		// Somebody who looks for a certain message finds it also where nothing was sent.
		if (isUnloaded(entry) || (isExact && isOmission(entry))) {
			// A key that is pressed again must not restart the search, which would never end.
			if (isSearching(state, goal, by)) return withEffects(state);
			const search = {goal, by, from: last};
			return withEffects({...state, search: {...search, reached: null}}, {type: 'search', search});
		}

		last = by < 0 && isOmission(entry) ? entry.first : entry.position;
	}

	return showNotFound(state, {goal, from: start, by}, input);
}

const isSearching = ({search}: UiState, goal: SearchGoal, by: -1 | 1): boolean =>
	search !== null &&
	!search.isWaiting &&
	search.by === by &&
	JSON.stringify(search.goal) === JSON.stringify(goal);

/** That is an answer and no error: the command stays in the line only if it can be corrected there. */
const showNotFound = (state: UiState, search: HistorySearch, input: ScreenInput): UpdateResult =>
	withEffects(withToast(state, notFoundText(search, input.client.lastPosition), input));

/** Whether the last messages are here, or the chat is empty. */
const isChatKnown = ({entries, lastPosition, connection}: ScreenInput['client']): boolean =>
	entries.length > 0 || (lastPosition === 0 && connection.state === 'online');

/** Begins a search that was asked for before the chat was here. */
export const beginWaitingSearch = (state: UiState, input: ScreenInput): UpdateResult =>
	state.search?.isWaiting && isChatKnown(input.client)
		? find({...state, search: null}, input, state.search.goal, state.search.by)
		: withEffects(state);

/** What a search that has ended found: a position, or null. */
export function endSearch(state: UiState, position: number | null, input: ScreenInput): UpdateResult {
	const {search} = state;
	if (search === null) return withEffects(state);
	const ended: UiState = {...state, search: null};
	return position === null ? showNotFound(ended, search, input) : jumpTo(ended, position, input);
}

function notFoundText({goal, by}: HistorySearch, lastPosition: number): string {
	const which = by < 0 ? 'earlier' : 'later';
	switch (goal.type) {
		case 'text':
			return `no ${which} message here has "${goal.text}"`;
		case 'mention':
			return `no ${which} mention here`;
		case 'slot':
			return `no message is in slot ${goal.slot}`;
		case 'first':
			return 'nobody has written here yet';
		case 'position':
			if (goal.position <= lastPosition) return privateText(goal.position);
			return lastPosition === 0
				? 'there are no messages yet'
				: `there is no #${goal.position}: the last message is #${lastPosition}`;
	}
}

const privateText = (position: number): string =>
	`#${position} is a private message between others, or from before this log`;

/** Changes the query of the list of commands, or of a search. The chat is searched on every keystroke. */
export function editQuery(state: UiState, edit: (query: string) => string, input: ScreenInput): UpdateResult {
	if (state.overlay === null || state.overlay.type === 'dialog') return withEffects(state);
	const overlay = {...state.overlay, query: edit(state.overlay.query), index: 0};
	if (overlay.type === 'menu' || overlay.scope === 'history') return withEffects({...state, overlay});
	const searchText = searchable(overlay.query);
	const stopped = stopSearch({...state, overlay, searchText, foundPosition: null});
	return searchText === '' ? stopped : andThen(stopped, next => findNext(next, input, -1));
}
