import type {ClientSnapshot} from '../chat/client/client-store.ts';
import {includesName, labelOf} from '../chat/model/people/names.ts';
import type {Presence} from '../chat/model/protocol/events.ts';
import {peopleByRoom} from '../chat/model/protocol/presence-lists.ts';
import {namesOf, namesSeveral} from '../chat/model/state/group-names.ts';
import {foldName, mainRoom} from '../chat/model/state/rooms.ts';
import {rememberLast} from '../common/remember-last.ts';

/**
 * Returns the people in a room, or the others in a private conversation; null if presence is unknown.
 */
export function peopleIn(
	conversation: string,
	{connection, people}: Pick<ClientSnapshot, 'connection' | 'people'>,
): readonly Presence[] | null {
	if (people === null || ['connecting', 'offline'].includes(connection.state)) return null;
	return conversation.startsWith('@')
		? people.filter(isIn(conversation))
		: (byRoom(people).get(conversation) ?? []);
}

const byRoom = rememberLast(peopleByRoom);

/**
 * Returns the nicks of the members who belong to a conversation but are known to be offline. Everybody
 * belongs to #main, and a group names its people; which other rooms a person has joined is known only while they are online.
 */
export function offlineMembersIn(conversation: string, client: ClientSnapshot): readonly string[] {
	const isListed = conversation === mainRoom || namesSeveral(conversation);
	if (!isListed || !client.hasAllPeople || peopleIn(conversation, client) === null) return [];
	const online = new Set(client.people!.map(({nick}) => foldName(nick)));
	const nicks = conversation === mainRoom ? client.members : namesOf(labelOf(conversation, client));
	return nicks.filter(nick => !online.has(foldName(nick)));
}

export const isIn =
	(conversation: string) =>
	({nick, rooms}: Presence): boolean =>
		conversation.startsWith('@') ? includesName(namesOf(conversation), nick) : rooms.includes(conversation);
