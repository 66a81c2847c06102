import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, isByUser} from '../conversations.ts';
import type {UiState} from '../state.ts';
import {conversationsAfterLeaving} from './conversations.ts';

/**
 * Returns the last read position per conversation. Messages that arrived after the user's last input count as
 * unread.
 */
export function readMarksOf(
	state: UiState,
	input: ScreenInput,
): ReadonlyArray<readonly [name: string, position: number]> {
	const positions = new Map<string, number>();
	const conversations = conversationsAfterLeaving(state, input);
	const unreadFrom = new Map(
		conversations.map(({name, firstUnread}) => [name, firstUnread ?? Number.POSITIVE_INFINITY]),
	);
	const used = state.lastActivity?.position ?? state.lastPosition;
	for (const message of input.client.messages) {
		if (message.position > used) break;
		const name = conversationOf(message, state.ownNicks);
		if (name !== null && message.position < (unreadFrom.get(name) ?? 0))
			positions.set(name, message.position);
	}

	return [...positions];
}

/** Applies read marks from the user's other devices to all conversations except the current one. */
export function withReadElsewhere(state: UiState, input: ScreenInput): UiState {
	const {messages, readMarks} = input.client;
	if (readMarks === state.readMarks) return state;
	const marks = new Map(readMarks);
	const conversations = state.conversations.map(each => {
		const position = marks.get(each.name) ?? 0;
		if (each.name === state.conversation || each.firstUnread === null || each.firstUnread > position)
			return each;
		const unread = messages.filter(
			message =>
				message.position > position &&
				conversationOf(message, state.ownNicks) === each.name &&
				!isByUser(message, state, input),
		);
		const firstUnread = unread[0]?.position ?? null;
		return {
			...each,
			firstUnread,
			unreadCount: unread.length,
			isMentioned: each.isMentioned && unread.length > 0,
		};
	});
	// Missed messages that are still being counted may predate the marks, so apply the marks again later.
	const isCounting = state.countedPosition !== null;
	return {...state, conversations, ...(!isCounting && {readMarks})};
}
