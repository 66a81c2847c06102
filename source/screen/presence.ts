import type {ClientSnapshot} from '../chat/client/store/client-store.ts';
import {includesName, labelOf} from '../chat/model/people/names.ts';
import type {Presence} from '../chat/model/protocol/events.ts';
import {peopleByRoom} from '../chat/model/protocol/presence-lists.ts';
import {isGroup, namesOf, namesSeveral} from '../chat/model/state/group-names.ts';
import {foldName, mainRoom} from '../chat/model/state/rooms.ts';
import {rememberLast} from '../common/remember-last.ts';
import {joinWithAnd} from '../common/text/join-with-and.ts';
import {safeLine} from '../common/text/safe-text.ts';

/** Returns the people in a room, or the others in a private conversation; null if that is unknown. */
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
 * belongs to #main, and a group names its people; which other rooms a person has joined is known only while
 * they are online.
 */
export function offlineMembersIn(conversation: string, client: ClientSnapshot): readonly string[] {
	const isListed = conversation === mainRoom || namesSeveral(conversation);
	if (!isListed || !client.hasAllPeople || peopleIn(conversation, client) === null) return [];
	const online = new Set(client.people!.map(({nick}) => foldName(nick)));
	const nicks = conversation === mainRoom ? client.members : namesOf(labelOf(conversation, client));
	const departed = departedFrom(conversation, client);
	return nicks.filter(nick => !online.has(foldName(nick)) && !departed.includes(nick));
}

/** Whether it is certain that nobody has a name. */
export function belongsToNobody(
	name: string,
	{members, guests, people, renames, hasAllNicks}: ClientSnapshot,
): boolean {
	const known = [...members, ...guests, ...(people ?? []).map(({nick}) => nick)];
	return hasAllNicks === true && !includesName(known, renames.nickOf(name));
}

/** Returns the names in a group that have had messages in it, and now belong to nobody. */
export function departedFrom(conversation: string, client: ClientSnapshot): readonly string[] {
	const {messages} = client;
	if (!namesSeveral(conversation)) return [];
	const wasThere = (name: string) =>
		messages.some(each => isGroup(each) && includesName([each.nick, ...namesOf(each.target!.room!)], name));
	return namesOf(labelOf(conversation, client)).filter(
		name => belongsToNobody(name, client) && wasThere(name),
	);
}

/** Says who has left a group, which then takes no more messages, and how to go on without them. */
export function adviceOnDeparted(conversation: string, client: ClientSnapshot): string | undefined {
	const departed = departedFrom(conversation, client);
	if (departed.length === 0) return undefined;
	const others = namesOf(labelOf(conversation, client)).filter(name => !departed.includes(name));
	const fact = `${joinWithAnd(departed)} ${departed.length === 1 ? 'has' : 'have'} left the chat`;
	return safeLine(others.length === 0 ? fact : `${fact}; /msg ${others.join()} goes on without them`);
}

export const isIn =
	(conversation: string) =>
	({nick, rooms}: Presence): boolean =>
		conversation.startsWith('@') ? includesName(namesOf(conversation), nick) : rooms.includes(conversation);
