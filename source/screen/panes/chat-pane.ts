import {indexOfPosition, isMessage, isUnloaded} from '../../chat/client/store/message-history.ts';
import {formatDate, type ScreenInput} from '../cluster-view.ts';
import {entriesIn} from '../conversations.ts';
import {formatHintKey} from '../key-names.ts';
import {isCovered, messageArea, type PaneSizes} from '../layout.ts';
import {withoutHiddenLinks} from '../message-text/hidden-links.ts';
import {unreadKey} from '../slash-commands/slash-commands.ts';
import {current, type UiState} from '../state.ts';
import {fitHeight, type Row, rowWidth, span} from '../text/text-rows.ts';
import {conversationBar} from './conversation-list.ts';
import {connectionProblemSpans} from './header.ts';
import {MessageList} from './message-list.ts';
import {unreadCount} from './messages.ts';
import {createPane, labelMargin, type PaneContent, type Size} from './pane.ts';

/**
 * Builds the chat pane, with messages aligned to the bottom. Without a room list, the title lists the rooms.
 */
export function chatPane(
	state: UiState,
	input: ScreenInput,
	size: Size,
	{rooms, events}: PaneSizes,
): PaneContent {
	const {width, height} = messageArea(state, input)!;
	const visible = new MessageList(state, input, width).visibleRows(current(state).anchor, height);
	const rows = [
		...fitHeight([], height - visible.rows.length),
		...visible.rows.map(row => [span(' '), ...row]),
	];
	const labelWidth = size.width - labelMargin;
	const more = moreLabel(visible, state, input);
	const dated = [...dateLabel(visible.from, state, input, more), ...more];
	const status = labelWidth - rowWidth(dated) >= minTitleWidth ? dated : more;
	const titleWidth = labelWidth - (status.length === 0 ? 0 : rowWidth(status) + 3);
	const pane = createPane(size, rows, {
		title: conversationBar(state, input, titleWidth, rooms === undefined),
		status,
		footer: connectionProblemSpans(input, labelWidth, events !== undefined),
		footerRight: state.mode.type === 'message' ? [span(`message #${state.mode.position}`, 'accent')] : [],
	});
	return {...pane, rows: withoutHiddenLinks(pane.rows, state.mode.type === 'popup' || isCovered(state))};
}

/** The columns that the conversation's name keeps before the date is shown. */
const minTitleWidth = 12;

/**
 * Returns the date of the topmost message, at position `from`, unless it is today's. Its divider may be off
 * screen.
 */
function dateLabel(from: number, state: UiState, input: ScreenInput, following: Row): Row {
	const entries = entriesIn(state, input);
	const index = indexOfPosition(entries, from);
	const message = entries.slice(index, index + 2).find(isMessage);
	const date = message && formatDate(message.at);
	if (date === undefined || date === formatDate(input.now - input.setBackMs)) return [];
	return [span(following.length === 0 ? date : `${date}  `, 'dim')];
}

/** Counts the messages below the viewport or, at the end, the unread ones above it. */
function moreLabel(
	chat: Pick<ReturnType<MessageList['visibleRows']>, 'from' | 'below'>,
	state: UiState,
	input: ScreenInput,
): Row {
	const {from, below} = chat;
	const {anchor, firstUnread} = current(state);
	if (anchor === null) {
		if (firstUnread === null || firstUnread >= from) return [];
		const hasGap = entriesIn(state, input).some(each => isUnloaded(each) && each.position >= firstUnread);
		const count = unreadCount(state, input);
		if (count === 0 && !hasGap) return [];
		return [span(`${formatHintKey(unreadKey, input.info)}: ${hasGap ? '' : `${count} `}new above`, 'accent')];
	}

	// Only the tail of the last message is below the viewport.
	if (below === 0) return [span('↓ more', 'accent')];
	const entries = entriesIn(state, input).slice(-below);
	// Messages that are not loaded are not counted.
	const atLeast = entries.some(isUnloaded) ? '+' : '';
	const unread = unreadCount(
		state,
		input,
		entries.flatMap(each => (isUnloaded(each) ? [] : each)),
	);
	return [span(`↓ ${below}${atLeast} more${unread === 0 ? '' : `, ${unread}${atLeast} new`}`, 'accent')];
}
