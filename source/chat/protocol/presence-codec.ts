import * as v from 'valibot';
import {toRoomName} from '../state/rooms.ts';
import {createDecoder} from './client-codec.ts';
import {
	checkedNamePattern,
	maxAwayLength,
	type PeerPeople,
	type PeopleList,
	type Presence,
	roomPattern,
} from './events.ts';
import {validateNick} from './nick-validation.ts';

export const userNamePattern = /^[\w.-]{1,16}$/;
/** In UTF-16 units. */
export const maxRealNameLength = 100;

/** In which somebody is listed. */
export const maxRoomsPerPerson = 50;

const name = v.pipe(v.string(), v.regex(checkedNamePattern));

/** Decodes who is present, as clients, replicas and peers tell each other. See client-codec.ts. */
const presence = v.object({
	nick: name,
	rooms: v.pipe(v.array(name), v.maxLength(maxRoomsPerPerson)),
	away: v.nullable(v.pipe(v.string(), v.maxLength(maxAwayLength))),
	userName: v.exactOptional(v.pipe(v.string(), v.regex(userNamePattern))),
	realName: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRealNameLength))),
});

/** The order of lists. */
export const byNick = (one: Presence, other: Presence): number => (one.nick < other.nick ? -1 : 1);

/** People behind one connection. Usually it is one. */
export const maxPeoplePerClient = 1000;
/** More than a `PresenceTable` lists. */
const people = v.pipe(v.array(presence), v.maxLength(50_000));

const decodeClientPeople = createDecoder(
	v.pipe(v.array(v.object({...presence.entries, rooms: v.array(name)})), v.maxLength(maxPeoplePerClient)),
);

/**
 * What a client says. Leaves out names that nobody can have, as one must not hide the others behind a gateway, and the
 * last rooms of somebody who is in too many.
 */
export const decodePresence = (value: unknown): readonly Presence[] | undefined =>
	decodeClientPeople(value)
		?.filter(({nick}) => validateNick(nick) === undefined)
		.map(each => ({...each, rooms: each.rooms.filter(isRoomName).slice(0, maxRoomsPerPerson)}));

const isRoomName = (room: string) => roomPattern.test(room) && room === toRoomName(room);

export const decodePeople: (value: unknown) => PeopleList | undefined = createDecoder(
	v.object({people, isComplete: v.boolean()}),
);

export const decodePeerPeople: (value: unknown) => PeerPeople | undefined = createDecoder(
	v.object({connected: people, lost: people}),
);
