import {namesOf} from '../../chat/model/state/group-names.ts';
import {mainRoom} from '../../chat/model/state/rooms.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, spacedLabel} from '../conversations.ts';
import {offlineMembersIn, peopleIn} from '../presence.ts';
import {type Conversation, current, type UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {type Row, rowWidth, selectedRow, span, truncate, truncateName, widthOf} from '../text/text-rows.ts';
import {nickTone} from '../text/theme.ts';
import {windowOf} from './lists.ts';
import {createPane, innerSize, type PaneContent, type Size} from './pane.ts';
import {participantsText} from './participants.ts';

const minCaptionWidth = 15;
/** The narrowest sidebar fits a row such as `12 more below`; the widest truncates longer names. */
const sidebarLimits = {min: 18, max: 26};

/**
 * Returns the least width of the sidebar, and the width that its names need. Neither depends on the current
 * conversation or on unread counts, so that the messages beside it stay in place.
 */
export function sidebarWidths(
	{conversations}: UiState,
	{client}: ScreenInput,
): {readonly min: number; readonly wanted: number} {
	const {min, max} = sidebarLimits;
	const nicks = [...client.members, ...(client.people ?? []).map(({nick}) => nick)];
	const labels = [
		...conversations.map(({label}) => `  ${spacedLabel(label)} 99!`),
		...nicks.map(nick => `  ${nick} (away)`),
	];
	const widest = labels.reduce((width, label) => Math.max(width, widthOf(label)), 0);
	return {min, wanted: Math.max(min, Math.min(max, widest + 2))};
}

/** Builds the chat title: the conversation's name (all open ones if `listsAll`), followed by its caption. */
export function conversationBar(state: UiState, input: ScreenInput, width: number, listsAll: boolean): Row {
	const isList = listsAll && state.conversations.length > 1;
	const caption = captionOf(current(state), input);
	const captionWidth = Math.min(widthOf(caption), Math.floor(width / 3));
	const preferredWidth = caption === '' ? width : width - captionWidth - 2;
	const list = isList
		? listSpans(state, input, width, preferredWidth)
		: [span(truncateName(spacedLabel(current(state).label), width), 'bold')];
	const left = width - rowWidth(list) - 2;
	if (caption === '' || left < Math.min(minCaptionWidth, widthOf(caption))) return list;
	return [...list, span('  '), span(truncate(safeLine(caption), left), 'dim')];
}

/** Returns a room's topic or, in a private conversation, the others' presence; empty if unknown. */
function captionOf({name: conversation, label}: Conversation, {client}: ScreenInput): string {
	if (conversation.startsWith('@'))
		return peopleIn(conversation, client) === null ? '' : participantsText(client, label);
	const topic = client.rooms.find(({name}) => name === conversation)?.topic;
	return topic ? `topic: ${topic}` : '';
}

export function roomsPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {width, height} = innerSize(size);
	const shownIndex = state.conversations.findIndex(({name}) => name === state.conversation);
	const rows = state.conversations.map((each, index) =>
		index === shownIndex
			? selectedRow([span(`${glyphs.selected} ${truncateName(spacedLabel(each.label), width - 2)}`)], width)
			: [span(`${digitOf(index)} `, 'dim'), ...conversationSpans(each, state, input, width - 2)],
	);
	const visible = windowOf(rows, shownIndex, height);
	const hidden = state.conversations.filter((_, index) => !visible.includes(rows[index]!));
	return createPane(size, visible, {title: [span('Rooms', 'bold')], footer: unreadSpans(hidden)});
}

/**
 * Builds the pane that lists the people in the current conversation, and below them those who are offline.
 */
export function peoplePane(state: UiState, {client}: ScreenInput, size: Size): PaneContent {
	const people = peopleIn(state.conversation, client);
	const entryOf = (nick: string, suffix = '') =>
		`  ${truncateName(safeNick(nick), innerSize(size).width - 2 - suffix.length)}`;
	const rows = people?.map(
		({nick, away}): Row => [
			span(entryOf(nick, awaySuffix(away)), nickTone(nick, state.nickTones)),
			span(awaySuffix(away), 'dim'),
		],
	) ?? [[span('  not known', 'dim')]];
	const offline = offlineMembersIn(state.conversation, client).map(
		(nick): Row => [span(entryOf(nick), 'dim')],
	);
	if (offline.length > 0) rows.push([span(' offline', 'dim')], ...offline);
	return createPane(size, windowOf(rows, 0, innerSize(size).height), {
		title: [span('People', 'bold')],
		status: people ? [span(String(people.length), 'dim')] : [],
	});
}

/** Returns the digit that shows a conversation together with Alt. */
const digitOf = (index: number): string => (index < 9 ? `${index + 1}` : ' ');

const awaySuffix = (away: string | null): string => (away === null ? '' : ' (away)');
const hasUnread = ({unreadCount}: Conversation): boolean => unreadCount > 0;
const isMentioned = ({mentions}: Conversation): boolean => mentions.length > 0;

/**
 * Lists the conversations that fit in `width`, in this priority: the current one, mentions, unread ones. The
 * others are listed only as far as `preferredWidth`.
 */
function listSpans(state: UiState, input: ScreenInput, width: number, preferredWidth: number): Row {
	const isShown = ({name}: Conversation) => name === state.conversation;
	const spansOf = (conversation: Conversation): Row => {
		const digit = isShown(conversation) ? '' : digitOf(state.conversations.indexOf(conversation)).trim();
		const spans = conversationSpans(conversation, state, input, width - (digit ? 2 : 0));
		return digit ? [span(`${digit}:`, 'dim'), ...spans] : spans;
	};
	const order = state.conversations.toSorted(
		(one, other) =>
			Number(isShown(other)) - Number(isShown(one)) ||
			Number(isMentioned(other)) - Number(isMentioned(one)) ||
			Number(hasUnread(other)) - Number(hasUnread(one)),
	);
	const listOf = (count: number): Row => {
		const hidden = order.slice(count);
		const rows = state.conversations.filter(each => !hidden.includes(each)).map(spansOf);
		if (hidden.length > 0)
			rows.push(hidden.some(hasUnread) ? unreadSpans(hidden) : [span(glyphs.more, 'dim')]);
		return rows.flatMap((row, index) => (index === 0 ? row : [span('  '), ...row]));
	};

	let count = 0;
	let used = -2;
	for (const conversation of order) {
		used += rowWidth(spansOf(conversation)) + 2;
		if (count > 0 && used > width) break;
		count++;
	}

	// Make room for the summary of the others, and for what follows the list.
	const limitOf = (last: Conversation) => (hasUnread(last) ? width : preferredWidth);
	while (count > 1 && rowWidth(listOf(count)) > limitOf(order[count - 1]!)) count--;
	return listOf(count);
}

/** Sums up conversations that are not listed: how many are unread, and whether one has a mention. */
function unreadSpans(hidden: readonly Conversation[]): Row {
	const unread = hidden.filter(hasUnread);
	if (unread.length === 0) return [];
	const hasMention = unread.some(isMentioned);
	return [span(`+${unread.length} unread${hasMention ? '!' : ''}`, hasMention ? 'warn' : 'accent')];
}

/** Shows a conversation's name and what is new in it, truncating the name to fit `width`. */
function conversationSpans(
	{name, label, unreadCount, mentions}: Conversation,
	state: UiState,
	{client}: ScreenInput,
	width: number,
): Row {
	if (name === state.conversation) return [span(`[${truncateName(spacedLabel(label), width - 2)}]`, 'bold')];
	const hasMention = mentions.length > 0;
	const hasFailed = client.pending.some(
		pending => pending.state === 'failed' && conversationOf(pending, state) === name,
	);
	const tone = unreadCount === 0 ? 'dim' : hasMention ? 'warn' : 'accent';
	const badges = [
		...(unreadCount === 0 ? [] : [span(` ${unreadCount}${hasMention ? '!' : ''}`, tone)]),
		...(hasFailed ? [span(' failed', 'bad')] : []),
	];
	return [span(truncateName(spacedLabel(label), width - rowWidth(badges)), tone), ...badges];
}

/** Returns the placeholder text for an empty conversation. */
export const introductionOf = ({label}: Conversation): string =>
	label.startsWith('@')
		? `Only ${['you', ...namesOf(label).slice(0, -1)].join(', ')} and ${namesOf(label).at(-1)} receive these messages. They are stored on the servers, so whoever runs one can read them.`
		: `No messages in ${label} yet.${label === mainRoom ? '' : ' Your first message creates the room.'}`;
