import type {ReadMarks} from '../../chat/model/protocol/events.ts';
import {roomPattern} from '../../chat/model/protocol/limits.ts';
import {mainRoom} from '../../chat/model/state/rooms.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {isCountable} from '../attention.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf} from '../conversations.ts';
import {joinedRooms, newConversation, type UiState} from '../state.ts';
import {conversationsAfterLeaving} from './conversations.ts';
import {markNameOf, readPositionsOf} from './unread.ts';

/**
 * Returns the last read position per conversation, and the rooms that the user is in. Messages that arrived
 * after the user's last input count as unread.
 */
export function readMarksOf(state: UiState, input: ScreenInput): ReadMarks {
	const lastRead = new Map<string, ChatMessage>();
	const conversations = conversationsAfterLeaving(state, input);
	const unreadFrom = new Map(
		conversations.map(({name, firstUnread}) => [name, firstUnread ?? Number.POSITIVE_INFINITY]),
	);
	const used = state.lastActivity?.position ?? state.lastPosition;
	for (const message of input.client.messages) {
		if (message.position > used) break;
		const name = conversationOf(message, state);
		if (name !== null && message.position < (unreadFrom.get(name) ?? 0)) lastRead.set(name, message);
	}

	return withRoomChanges(
		new Map(Array.from(lastRead.values(), each => [markNameOf(each, state)!, each.position])),
		state,
	);
}

/** Turns read positions into marks that also say which rooms the user has joined and left. */
export function withRoomChanges(positions: ReadonlyMap<string, number>, state: UiState): ReadMarks {
	const changes = new Map([...joinedRooms(state).map(room => [room, 1] as const), ...state.roomChanges]);
	changes.delete(mainRoom);
	return Array.from(new Set([...positions.keys(), ...changes.keys()]), name => {
		const position = positions.get(name) ?? 0;
		return changes.has(name) ? [name, position, changes.get(name)!] : [name, position];
	});
}

/** Follows the joins and leaves of other devices. A room that is on screen or has a draft stays open. */
function withRoomsOf(marks: ReadMarks, state: UiState): UiState {
	const roomChanges = new Map(state.roomChanges);
	let {conversations} = state;
	for (const [room, , changes = 0] of marks) {
		if (changes <= (roomChanges.get(room) ?? 0) || room === mainRoom || !roomPattern.test(room)) continue;
		roomChanges.set(room, changes);
		const known = conversations.find(({name}) => name === room);
		if (changes % 2 === 1)
			conversations = known
				? conversations.map(each => (each === known ? {...each, isJoined: true} : each))
				: [...conversations, newConversation(room)];
		else if (known?.isJoined && room !== state.conversation && known.line.text === '')
			conversations = conversations.filter(each => each !== known);
	}

	return {...state, conversations, roomChanges};
}

/** Applies read marks from the user's other devices to all mentions, and to background conversations. */
export function withReadElsewhere(before: UiState, input: ScreenInput): UiState {
	const {messages, readMarks} = input.client;
	if (readMarks === before.readMarks) return before;
	const state = withRoomsOf(readMarks, before);
	const marks = readPositionsOf(state, input);
	const conversations = state.conversations.map(each => {
		const position = marks.get(each.markName ?? each.name) ?? 0;
		const mentions = each.mentions.filter(({since}) => since > position);
		if (each.name === state.conversation || each.firstUnread === null || each.firstUnread > position)
			return {...each, mentions};
		const unread = messages.filter(
			message =>
				(message.position > position || mentions.some(mention => mention.position === message.position)) &&
				conversationOf(message, state) === each.name &&
				isCountable(message, state, input),
		);
		return {...each, mentions, firstUnread: unread[0]?.position ?? null, unreadCount: unread.length};
	});
	// Missed messages that are still being counted may predate the marks, so apply the marks again later.
	const isCounting = state.countedPosition !== null;
	return {...state, conversations, ...(!isCounting && {readMarks})};
}
