import {mainRoom} from '../../../source/chat/state/rooms.ts';
import {safeLine, safeNick} from '../../../source/common/safe-text.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf} from '../conversations.ts';
import {glyphs} from '../glyphs.ts';
import type {Conversation, UiState} from '../state.ts';
import {fitHeight, fitWidth, type Row, rowWidth, span, truncate} from '../text-rows.ts';
import {nickTone} from '../theme.ts';
import {windowOf} from './lists.ts';
import {participantsText, peopleIn} from './participants.ts';

const minCaptionWidth = 15;

/** The open conversations if there are several, and the caption of the shown one. Empty if there is neither. */
export function conversationBar(state: UiState, input: ScreenInput, width: number, hasList: boolean): Row {
	const list = !hasList || state.conversations.length === 1 ? [] : listSpans(state, input, width);
	const caption = captionOf(state, input);
	const left = width - rowWidth(list) - (list.length === 0 ? 0 : 2);
	if (caption === '' || left < minCaptionWidth) return list;
	return [
		...list,
		...(list.length === 0 ? [] : [span('  ')]),
		span(truncate(safeLine(caption), left), 'dim'),
	];
}

/** The topic of a room, or whether the other one of a private conversation is here, if that is known. */
function captionOf({conversation}: UiState, {client}: ScreenInput): string {
	if (conversation.startsWith('@'))
		return peopleIn(conversation, client) === null ? '' : participantsText(client, conversation);
	const topic = client.rooms.find(({name}) => name === conversation)?.topic;
	return topic ? `topic: ${topic}` : '';
}

/** The open conversations, and below them who is in the shown one. */
export function conversationColumn(
	state: UiState,
	input: ScreenInput,
	width: number,
	height: number,
): readonly Row[] {
	const shownIndex = state.conversations.findIndex(({name}) => name === state.conversation);
	const rows = state.conversations.map((each): Row => conversationSpans(each, state, input));
	const list = windowOf(rows, shownIndex, Math.max(3, height - 6));
	const present = peopleIn(state.conversation, input.client);
	const people = (present ?? []).map(
		({nick, away}): Row => [
			span(safeNick(nick), nickTone(nick)),
			span(away === null ? '' : ' (away)', 'dim'),
		],
	);
	const count = people.length === 0 ? 'nobody is here' : `${people.length} here`;
	const heading: Row = [span(present === null ? '' : count, 'dim')];
	const all = [...list, [], heading, ...windowOf(people, 0, height - list.length - 2)];
	const edge = span(' │ ', 'dim');
	return fitHeight(all, height).map(row => fitWidth([edge, ...row], width));
}

/** The shown conversation stays visible, then those with unread messages. */
function listSpans(state: UiState, input: ScreenInput, width: number): Row {
	const pieces = state.conversations.map(each => ({
		isShown: each.name === state.conversation,
		hasNews: each.unreadCount > 0,
		row: conversationSpans(each, state, input),
	}));
	const order = pieces.toSorted(
		(one, other) =>
			Number(other.isShown) - Number(one.isShown) || Number(other.hasNews) - Number(one.hasNews),
	);
	const fitting = new Set<(typeof pieces)[number]>();
	let left = width - 3;
	for (const piece of order) {
		left -= rowWidth(piece.row) + 2;
		if (left < -2) break;
		fitting.add(piece);
	}

	const shown = pieces.filter(piece => fitting.has(piece)).map(({row}) => row);
	if (shown.length < pieces.length) shown.push([span(glyphs.more, 'dim')]);
	return shown.flatMap((row, index) => (index === 0 ? row : [span('  '), ...row]));
}

function conversationSpans(
	{name, unreadCount, isMentioned}: Conversation,
	state: UiState,
	{client}: ScreenInput,
): Row {
	if (name === state.conversation) return [span(`[${name}]`, 'bold')];
	const hasFailed = client.pending.some(
		pending => pending.state === 'failed' && conversationOf(pending, state.ownNicks) === name,
	);
	return [
		span(name, unreadCount === 0 ? 'dim' : isMentioned ? 'warn' : 'accent'),
		...(unreadCount === 0
			? []
			: [span(` ${unreadCount}${isMentioned ? '!' : ''}`, isMentioned ? 'warn' : 'accent')]),
		...(hasFailed ? [span(' failed', 'bad')] : []),
	];
}

/** What an empty conversation says about itself. */
export const introductionOf = ({conversation}: Pick<UiState, 'conversation'>): string =>
	conversation.startsWith('@')
		? `Only you and ${conversation.slice(1)} receive what is written here. It stands in the log of every replica, as all messages do: whoever runs one can read it.`
		: `Nobody has written in ${conversation} yet.${conversation === mainRoom ? '' : ' It is there for all from the first message on.'}`;
