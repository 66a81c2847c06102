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
import {maxRoomsPerPerson} from './presence-lists.ts';

export const userNamePattern = /^[\w.-]{1,16}$/;
/** The maximum length of an IRC real name, in UTF-16 code units. */
export const maxRealNameLength = 100;

const name = v.pipe(v.string(), v.regex(checkedNamePattern));

/**
 * The schema of one user's presence, as exchanged by clients and replicas. See client-codec.ts for the
 * conventions.
 */
const presence = v.object({
	nick: name,
	rooms: v.pipe(v.array(name), v.maxLength(maxRoomsPerPerson)),
	away: v.nullable(v.pipe(v.string(), v.maxLength(maxAwayLength))),
	userName: v.exactOptional(v.pipe(v.string(), v.regex(userNamePattern))),
	realName: v.exactOptional(v.pipe(v.string(), v.maxLength(maxRealNameLength))),
});

/** The maximum number of users on one connection. Only gateways have more than one. */
export const maxPeoplePerClient = 1000;
/** A presence list. The length limit exceeds what a `PresenceTable` can hold. */
const people = v.pipe(v.array(presence), v.maxLength(50_000));

const decodeClientPeople = createDecoder(
	v.pipe(v.array(v.object({...presence.entries, rooms: v.array(name)})), v.maxLength(maxPeoplePerClient)),
);

/**
 * Decodes a client's presence list. Invalid nicks and excess rooms are dropped instead of invalidating the
 * list, so one bad entry cannot hide all other users of the same gateway.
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
