import type {ClientSnapshot} from '../chat/client/client-store.ts';
import type {Presence} from '../chat/protocol/events.ts';
import {toRoomName} from '../chat/state/rooms.ts';

/**
 * Returns the people in a room, or the other party of a private conversation; null if presence is unknown.
 */
export const peopleIn = (
	conversation: string,
	{connection, people}: Pick<ClientSnapshot, 'connection' | 'people'>,
): readonly Presence[] | null =>
	people === null || ['connecting', 'offline'].includes(connection.state)
		? null
		: people.filter(isIn(conversation));

export const isIn =
	(conversation: string) =>
	({nick, rooms}: Presence): boolean =>
		conversation.startsWith('@') ? `@${toRoomName(nick)}` === conversation : rooms.includes(conversation);
