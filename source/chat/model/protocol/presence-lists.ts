import type {Presence} from './events.ts';
import {maxRoomsPerPerson} from './limits.ts';

export const byNick = (one: Presence, other: Presence): number => (one.nick < other.nick ? -1 : 1);

/** Merges the presence of two connections of one person, who is away only if both of them are. */
export const mergePresence = (one: Presence, other: Presence): Presence => ({
	...other,
	...one,
	rooms: [...new Set([...one.rooms, ...other.rooms])].slice(0, maxRoomsPerPerson),
	away: one.away === null || other.away === null ? null : one.away,
});

/** Returns the people in each occupied room. */
export function peopleByRoom(people: readonly Presence[]): ReadonlyMap<string, readonly Presence[]> {
	const byRoom = new Map<string, Presence[]>();
	for (const person of people)
		for (const room of new Set(person.rooms)) {
			if (!byRoom.has(room)) byRoom.set(room, []);
			byRoom.get(room)!.push(person);
		}

	return byRoom;
}
