import type {Presence} from './events.ts';
import {maxRoomsPerPerson} from './limits.ts';

/** The comparator that sorts presence lists by nick. */
export const byNick = (one: Presence, other: Presence): number => (one.nick < other.nick ? -1 : 1);

/** Merges the presence of two connections of one person, who is away only if both of them are. */
export const mergePresence = (one: Presence, other: Presence): Presence => ({
	...other,
	...one,
	rooms: [...new Set([...one.rooms, ...other.rooms])].slice(0, maxRoomsPerPerson),
	away: one.away === null || other.away === null ? null : one.away,
});
