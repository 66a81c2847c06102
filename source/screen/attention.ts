/** Decides which messages may claim the user's attention, for the TUI and line mode alike. */
import {isPrivate, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {addressesRoom, isMentionOf, mentions} from '../chat/model/text/addressing.ts';
import type {ScreenInput} from './cluster-view.ts';
import {isByUser, notifyLevelOf} from './conversations.ts';
import {joinedRooms, type UiState} from './state.ts';

export const isIgnored = ({author}: ChatMessage, {ignored}: UiState): boolean => ignored.has(author);

/** Whether a message can be unread: its author is neither the user nor somebody whom they ignore. */
export const isCountable = (message: ChatMessage, state: UiState, input: ScreenInput): boolean =>
	!isIgnored(message, state) && !isByUser(message, state, input);

/** Whether a message names the user, replies to them, or has `@all` in a room that they have joined. */
export const mentionsUser = (message: ChatMessage, state: UiState): boolean =>
	!isIgnored(message, state) &&
	(mentions(message, state.ownNicks) ||
		(addressesRoom(message) && joinedRooms(state).includes(roomOf(message))));

/** Whether a message reaches the user even if its conversation is closed. */
export function opensConversation(message: ChatMessage, state: UiState): boolean {
	if (isIgnored(message, state)) return false;
	if (isPrivate(message)) return true;
	return notifyLevelOf(roomOf(message), state) !== 'never' && isMentionOf(message, state.ownNicks);
}
