import {
	findOriginal,
	indexOfPosition,
	isOmission,
	isUnloaded,
} from '../../chat/client/store/message-history.ts';
import {repliedPosition} from '../../chat/model/state/amendments.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, entriesIn, searchedPart} from '../conversations.ts';
import {messageArea} from '../layout.ts';
import {matches, type SearchGoal} from '../message-search.ts';
import {MessageList} from '../panes/message-list.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {showConversation} from './conversations.ts';
import {showError, withEffects, withToast} from './results.ts';

/** Scrolls the chat by rows or pages, prefetching messages before they scroll into view. */
export function scroll(state: UiState, input: ScreenInput, by: number, isPage: boolean): UpdateResult {
	const size = messageArea(state, input);
	if (size === null) return withEffects(state);
	if (by === Number.POSITIVE_INFINITY) return scrollToEnd(state);
	const list = new MessageList(state, input, size.width);
	if (by === Number.NEGATIVE_INFINITY) {
		if (!input.info.browser && isUnloaded(entriesIn(state, input)[0]))
			return find(state, input, {type: 'first'});
		const anchor = list.scroll({position: 0, hiddenRows: 0}, 0, size.height);
		return withEffects(withCurrent(state, {anchor}));
	}

	const rows = by * (isPage ? Math.max(1, size.height - 1) : 1);
	const anchor = list.scroll(current(state).anchor, rows, size.height);
	if (anchor === null && by > 0) return scrollToEnd(state);
	const direction = by < 0 ? -1 : 1;
	const gap = list.unloadedNear(anchor, direction, size.height * (by < 0 ? 5 : 1));
	if (gap === undefined) return withEffects(withCurrent(state, {anchor}));
	const position = by < 0 ? gap.position + 1 : gap.first - 1;
	return withEffects(withCurrent(state, {anchor}), {type: 'loadHistory', position, by: direction});
}

/** Loads the originals of the replies that may be on the screen, so that they can be quoted. */
export function loadQuotations(state: UiState, input: ScreenInput): UpdateResult {
	const entries = entriesIn(state, input);
	const {anchor} = current(state);
	const end = anchor === null ? entries.length : indexOfPosition(entries, anchor.position) + 1;
	const positions = entries
		.slice(Math.max(0, end - input.rows), end)
		.flatMap(entry => (isOmission(entry) ? [] : (repliedPosition(entry) ?? [])))
		.filter(position => findOriginal(input.client, position) === undefined);
	return withEffects(state, ...positions.map(position => ({type: 'loadOriginal', position}) as const));
}

/** Scrolls to the newest message and marks the conversation as read. */
export function scrollToEnd(state: UiState): UpdateResult {
	const scrolled = withCurrent(state, {anchor: null, foundPosition: null, firstUnread: null});
	return withEffects({...scrolled, search: null}, {type: 'atEnd'});
}

/** Scrolls to a message and highlights it, switching to its conversation if necessary. */
function jumpTo(state: UiState, position: number, input: ScreenInput): UpdateResult {
	const {entries} = input.client;
	const entry = entries[indexOfPosition(entries, position)];
	const name = isOmission(entry) || !entry ? state.conversation : conversationOf(entry, state);
	if (name === null) return showError(state, privateText(position), input);
	const {state: shown, effects} = showConversation(state, name, input);
	const size = messageArea(shown, input)!;
	const anchor = new MessageList(shown, input, size.width).anchorAt(position, size.height);
	return withEffects(withCurrent(shown, {anchor, foundPosition: position}), ...effects);
}

export const jumpToMention = (state: UiState, input: ScreenInput): UpdateResult =>
	find(state, input, {type: 'mention', nicks: state.ownNicks, ownClient: input.info.client});

/**
 * Returns the position of the first unread message if it is off screen. Otherwise returns the name of another
 * conversation with unread messages, preferring one that mentions the user.
 */
export function nextUnread(state: UiState, input: ScreenInput): number | string | undefined {
	const {firstUnread, foundPosition, anchor} = current(state);
	const size = messageArea(state, input);
	const isVisible = (position: number) =>
		size !== null &&
		anchor === null &&
		position >= new MessageList(state, input, size.width).visibleRows(null, size.height).from;
	if (firstUnread !== null && foundPosition !== firstUnread && !isVisible(firstUnread)) return firstUnread;
	const unread = state.conversations.filter(each => each.unreadCount > 0);
	return (unread.find(({mentions}) => mentions.length > 0) ?? unread[0])?.name;
}

/**
 * Scrolls to the message that matches `goal`; for a mention, to the one before the last match. If the scan
 * reaches messages that are not loaded, it starts an asynchronous search of the full history, which ends with
 * a `found` event.
 */
export function find(state: UiState, input: ScreenInput, goal: SearchGoal): UpdateResult {
	const by = goal.type === 'first' ? 1 : -1;
	const {lastPosition} = input.client;
	if (!isChatKnown(input.client))
		return withEffects({...state, search: {goal, by, from: 0, reached: null, isWaiting: true}});
	if (goal.type === 'position' && (goal.position < 1 || goal.position > lastPosition))
		return showError(state, notFoundText(goal, lastPosition), input);
	const isExact = goal.type === 'position' || goal.type === 'slot';
	const previous = isExact ? null : current(state).foundPosition;
	const start = by > 0 ? 0 : (previous ?? lastPosition + 1);
	const {room, includes} = searchedPart(state, goal);
	const entries = isExact || room === undefined ? input.client.entries : entriesIn(state, input);
	const ordered = by < 0 ? entries.toReversed() : entries;
	let last = start;
	for (const entry of ordered) {
		if ((entry.position - start) * by <= 0) continue;
		if (!isOmission(entry) && (isExact || includes(entry)) && matches(goal, entry))
			return jumpTo(state, entry.position, input);
		// A lookup by position or slot also searches ranges that the replica omitted.
		if (isUnloaded(entry) || (isExact && isOmission(entry))) {
			// Key repeat must not restart the search, or it would never finish.
			if (isSearching(state, goal)) return withEffects(state);
			const search = {goal, by, from: last} as const;
			return withEffects({...state, search: {...search, reached: null}}, {type: 'search', search});
		}

		last = by < 0 && isOmission(entry) ? entry.first : entry.position;
	}

	return showNotFound(state, goal, input);
}

const isSearching = ({search}: UiState, goal: SearchGoal): boolean =>
	search !== null && !search.isWaiting && JSON.stringify(search.goal) === JSON.stringify(goal);

/** Reports a search without a match. This is not an error, so the command is cleared from the input line. */
const showNotFound = (state: UiState, goal: SearchGoal, input: ScreenInput): UpdateResult =>
	withEffects(withToast(state, notFoundText(goal, input.client.lastPosition), input));

/** Whether the newest messages have loaded, or the chat is known to be empty. */
const isChatKnown = ({entries, lastPosition, connection}: ScreenInput['client']): boolean =>
	entries.length > 0 || (lastPosition === 0 && connection.state === 'online');

/** Starts a search that was deferred until the first messages had loaded. */
export const beginWaitingSearch = (state: UiState, input: ScreenInput): UpdateResult =>
	state.search?.isWaiting && isChatKnown(input.client)
		? find({...state, search: null}, input, state.search.goal)
		: withEffects(state);

/** Handles the result of a history search: jumps to `position`, or reports no match if it is null. */
export function endSearch(state: UiState, position: number | null, input: ScreenInput): UpdateResult {
	const {search} = state;
	if (search === null) return withEffects(state);
	const ended: UiState = {...state, search: null};
	return position === null ? showNotFound(ended, search.goal, input) : jumpTo(ended, position, input);
}

function notFoundText(goal: SearchGoal, lastPosition: number): string {
	switch (goal.type) {
		case 'mention':
			return 'no earlier mention';
		case 'slot':
			return `no message is in slot ${goal.slot}`;
		case 'first':
			return 'there are no messages here yet';
		case 'position':
			if (goal.position <= lastPosition) return privateText(goal.position);
			return lastPosition === 0
				? 'there are no messages yet'
				: `there is no #${goal.position}: the last message is #${lastPosition}`;
	}
}

const privateText = (position: number): string =>
	`#${position} is not shown: it is an edit or a reaction, private, or no longer stored`;
