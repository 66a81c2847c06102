import {isNickOf} from '../../model/people/names.ts';
import type {MessageRange} from '../../model/protocol/events.ts';
import {nameKeyOf} from '../../model/protocol/names.ts';
import type {Members} from '../../model/state/members.ts';
import type {Name} from '../../model/state/name-table.ts';
import {everybody} from '../../model/state/rooms.ts';
import {foldCase} from '../../model/text/searchable.ts';

/**
 * A person who uses a nick outside the log, the hash of their invitation, and the time in Unix milliseconds.
 */
type Bearer = {readonly person: string; readonly invitation: string | null; readonly time: number};

/**
 * Decides whether somebody may appear under a name: clients must not take its spelling for another name, and
 * its key must be theirs or free. Claims and messages need no `bearer`, because the log checks the key in
 * their slot.
 */
export function mayAppearAs(name: Name, members: Members, bearer?: Bearer): boolean {
	if (resolveNameKey(name, members) !== name.key) return false;
	if (!bearer) return true;
	const invitation = members.invitationOf(bearer.invitation);
	const isInvited = invitation?.access === 'write' && !invitation.usedBy && invitation.name.key === name.key;
	if (isInvited) return !members.isTaken(name.key, bearer.person);
	return members.statusOf(name.key, bearer.person, bearer.time) !== 'taken';
}

/**
 * Whether a claim would give somebody the nick `all`. This goes by spelling, since `Ali` has the same key.
 * The log does not check it, because older logs may have such claims.
 */
export const isReserved = (name: Name, members: Members, invitation: string | null): boolean =>
	foldCase(name.nick) === everybody && isNew(name, members, invitation);

/** A comma or a plus in a name key, or a letter like them that the table of look-alikes lacks. */
const separator = /[,+ᐩᕀⵜ]/u;

/** Like `isReserved`, for a nick that looks like the name of a group, as `annꓹbob` and `annᐩbob` do. */
export const imitatesGroup = (name: Name, members: Members, invitation: string | null): boolean =>
	separator.test(name.key) && isNew(name, members, invitation);

/** Whether a nick neither has an owner nor is the name in the claimant's `invitation`. */
function isNew({key, nick}: Name, members: Members, invitation: string | null): boolean {
	const owner = members.ownerOf(key);
	if (owner !== undefined) return !isNickOf(members.namesOf(owner), nick);
	const invited = members.invitationOf(invitation);
	return !(invited && 'name' in invited && !invited.usedBy && foldCase(invited.name.nick) === foldCase(nick));
}

/**
 * Returns the key of the name that a client means by a nick. Clients compare names with `foldName`, which
 * equates some that do not look alike and so have different keys, such as `sam` and `ſam`, or `Ν` and `ν`.
 */
export function resolveNameKey({key, nick}: Name, members: Members): string {
	const keys = members.spelledLike(nick).map(name => name.key);
	return keys.includes(key) ? key : (keys[0] ?? key);
}

/** Returns what a read tells about the people for whom a nick has stood. */
export function ownersOf(
	nick: string,
	members: Members,
	isAsking: (person: string) => boolean,
): Pick<MessageRange, 'onlyOwner' | 'formerOwners' | 'droppedContacts'> {
	const onlyOwner = onlyOwnerOf(nick, members);
	if (onlyOwner !== undefined) return {onlyOwner};
	const {nameHistory} = members;
	const droppedContacts = nameHistory.droppedContactsOf(nick).filter(([user]) => isAsking(user));
	return {
		formerOwners: nameHistory.formerOwnersOf(nick),
		...(droppedContacts.length > 0 && {droppedContacts}),
	};
}

/** See `MessageRange.onlyOwner`. */
export function onlyOwnerOf(nick: string, members: Members): MessageRange['onlyOwner'] {
	const key = resolveNameKey({key: nameKeyOf(nick), nick}, members);
	if (members.nameHistory.mayHaveChangedHands({key, nick})) return undefined;
	const owner = members.ownerOf(key);
	return owner !== undefined && isNickOf(members.namesOf(owner), nick) ? owner : null;
}

/**
 * Returns a person's nick for logs and monitors. The label of a nameless one is too long to be anybody's
 * nick.
 */
export const loggedNameOf = (person: string, members: Pick<Members, 'namesOf'>): string =>
	members.namesOf(person).nick ?? 'a-nameless-client';
