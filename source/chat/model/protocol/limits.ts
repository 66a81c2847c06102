import {namesOf, namesSeveral} from '../state/group-names.ts';
import {maxNickLength, namePattern, nameRule} from '../text/name-characters.ts';

/** The maximum length of a message text, in UTF-8 bytes. */
export const maxTextBytes = 4096;
export {nickPattern} from '../text/name-characters.ts';
/** Describes `nickPattern` for the error message about a nick. */
export const nickRule = (nick = ''): string => nameRule(maxNickLength, nick);
/** The maximum length of a search text in UTF-16 code units, which bounds the cost of each search step. */
export const maxSearchLength = 100;
/** The maximum number of searches that share a read; see `MessageFilter.any`. */
export const maxAlternatives = 600;
/** The maximum number of ids and names by which a read selects one person's private messages. */
export const maxAliases = 50;
/** The maximum number of private conversations that a read leaves out. */
export const maxExcepted = 100;
/** The maximum length of an away message, in UTF-16 code units. */
export const maxAwayLength = 200;
const maxRoomLength = 31;
export const roomPattern = namePattern(maxRoomLength, '#');
/** Describes what follows the `#` in `roomPattern`, for the error message about a room. */
export const roomRule = (room: string): string => nameRule(maxRoomLength, room.replace(/^#/, ''));
/**
 * A lenient pattern for nicks, rooms and conversations that a replica has already validated. The strict
 * patterns would be unsafe here, because Node versions disagree on which characters are letters.
 */
export const checkedNamePattern = /^[#@]?[\w\u00a1-\ud7ff\ue000-\u{10ffff}-]{1,31}$/u;
/** Like `checkedNamePattern`, but also accepts a room that names several people. */
export const isCheckedRoom = (room: string): boolean =>
	checkedNamePattern.test(room) ||
	(namesSeveral(room) && namesOf(room).every(name => checkedNamePattern.test(`@${name}`)));
/** The format of a session id; see `sessionIdOf`. */
export const sessionIdPattern = /^[0-9a-f]{32}$/;
export const maxUserNameLength = 16;
export const userNamePattern = new RegExp(`^[\\w.-]{1,${maxUserNameLength}}$`);
/** The maximum length of an IRC real name, in UTF-16 code units. */
export const maxRealNameLength = 100;
export const maxTopicBytes = 400;
export const maxRoomsPerPerson = 50;
/** The maximum number of users on one connection. Only gateways have more than one. */
export const maxPeoplePerClient = 1000;
/** The maximum number of read marks per user. Those with the highest positions are kept. */
export const maxReadMarks = 50;
/** The maximum number of devices whose read marks are kept, chosen so that all marks fit in one packet. */
export const maxReaders = 1000;
/** How many slots on either side of a slot its `SlotReport` covers. */
export const slotsAround = 250;
/** The upper bound for slots, positions and timestamps, low enough that arithmetic on them stays exact. */
export const maxCount = 2 ** 50;
export const maxSessionsPerConnection = 4096;
/**
 * The maximum packet size for connections that are neither trusted nor gateways. All clients stay within it.
 */
export const strangerPacketBytes = 262_144;

/** Ids are never reused, so they can exceed the size of the cluster. */
export const maxReplicaId = 1000;
