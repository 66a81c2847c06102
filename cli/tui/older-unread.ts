import type {ClientStore} from '../../source/chat/client/client-store.ts';
import {readMatching} from '../../source/chat/client/log-reads.ts';
import {readMentions, readRoomMentions} from '../../source/chat/client/mentions.ts';
import {isGroup} from '../../source/chat/model/state/group-names.ts';
import {mainRoom, privately} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {isIgnored} from '../../source/screen/attention.ts';
import {isByUser} from '../../source/screen/conversations.ts';
import type {ScreenController} from '../../source/screen/screen-controller.ts';
import {joinedRooms} from '../../source/screen/state.ts';
import {markNameOf, readPositionsOf} from '../../source/screen/update/unread.ts';

/** The maximum number of unread messages that are fetched for each room, and for all private conversations. */
const limit = 500;

/**
 * Reads the messages up to position `through` that a new device shows as unread, oldest first: mentions,
 * private messages, and messages in the user's rooms. A read mark or the user's own answer covers everything
 * before it.
 */
export async function readOlderUnread(
	{read}: Pick<ClientStore, 'read'>,
	screen: Pick<ScreenController, 'state' | 'input' | 'dispatch'>,
	through: number,
): Promise<readonly ChatMessage[]> {
	const isWanted = (message: ChatMessage) => !isIgnored(message, screen.state);
	const found = [...(await readMentions(read, screen.state.ownNicks, 0, through, isWanted))];
	// The read marks have arrived by now, and they name the user's rooms.
	screen.dispatch({type: 'storeUpdate'});
	const {state, input} = screen;
	const marks = readPositionsOf(state, input);
	const mark = (name: string | null, position: number) =>
		marks.set(name, Math.max(position, marks.get(name) ?? 0));
	const isUnread = (message: ChatMessage) =>
		isWanted(message) && message.position > (marks.get(markNameOf(message, state)) ?? 0);
	const rooms = joinedRooms(state).filter(room => marks.has(room));
	for (const room of rooms)
		found.push(...(await readRoomMentions(read, room, marks.get(room)!, through, isUnread)));
	for (const room of [privately, ...rooms.filter(room => room !== mainRoom)]) {
		const wanted = {room, after: marks.get(room) ?? 0, before: through + 1, by: -1, limit} as const;
		found.push(...(await readMatching(read, wanted, isUnread)));
	}

	for (const message of found)
		if (isByUser(message, state, input)) mark(markNameOf(message, state), message.position);
	const unique = new Map(found.filter(isUnread).map(message => [message.position, message]));
	return [...unique.values()].sort((one, other) => one.position - other.position);
}

/** Reads the messages of the user's groups in the range (`after`, `through`], oldest first. */
export const readGroupMessages = (
	{read}: Pick<ClientStore, 'read'>,
	{after, through}: {readonly after: number; readonly through: number},
): Promise<readonly ChatMessage[]> =>
	readMatching(read, {room: privately, after, before: through + 1, by: 1, limit: through - after}, isGroup);
