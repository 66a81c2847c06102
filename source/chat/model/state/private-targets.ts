/** Decides who reads a private message: everybody whom its sender has meant, or nobody. */

import {maxPeople, namesOf, type Recipient, recipientsIn} from './group-names.ts';
import type {Members} from './members.ts';
import type {Denial, Objection, RequestTarget, Target} from './types.ts';

type Owners = Pick<Members, 'ownerOf' | 'namesOf'>;

/** Returns the room and readers of a message from `author`, without their own names and repeated people. */
export function addressedTo(
	recipients: readonly Recipient[],
	author: string,
): Required<Pick<Target, 'room' | 'readers'>> {
	const readers = [author];
	const names: string[] = [];
	for (const {name, person} of recipients) {
		if (readers.includes(person)) continue;
		readers.push(person);
		names.push(name);
	}

	// A note to oneself keeps one's own name.
	return {room: `@${names.length > 0 ? names.join(',') : (recipients[0]?.name ?? '')}`, readers};
}

/**
 * Returns the target to log a new private message with, or why it is declined. The replica that added the
 * readers may not have known yet which person the sender's device belongs to, or that a name has changed
 * hands.
 */
export function resolvePrivate(
	requested: RequestTarget,
	author: string,
	members: Owners,
): Target | Objection {
	const {nameKey, recipient, ...target} = requested;
	const recipients = recipientsIn(target);
	const isMeant = createMeaningTest(requested, members);
	const changed = recipients.find(({person}, index) => !isMeant(index, person));
	if (changed) return objectTo(changed.name, 'recipientChanged', recipients);
	const addressed = addressedTo(recipients, author || target.readers![0]!);
	return addressed.readers.length > maxPeople ? 'groupTooLarge' : {...target, ...addressed};
}

/** Returns why a reply or an edit may not go to the readers in `target`, which are those of its original. */
export function objectionToReference(
	requested: RequestTarget,
	target: Target,
	members: Owners,
): Objection | undefined {
	const recipients = recipientsIn(target);
	const gone = recipients.find(({person}) => members.namesOf(person).nick === null);
	// In a pair, the log has always checked the names first.
	const isChecked = requested.nameKey !== undefined || requested.recipient !== undefined;
	if (isChecked && !(gone && recipients.length > 1)) {
		const isMeant = createMeaningTest(requested, members);
		const names = namesOf(requested.room ?? '@');
		const excluded = names.find((_, index) => !target.readers!.some(person => isMeant(index, person)));
		const omitted = recipients.find(({person}) => !names.some((_, index) => isMeant(index, person)));
		const name = excluded ?? omitted?.name;
		if (name !== undefined) return objectTo(name, 'otherConversation', recipients);
	}

	return gone && objectTo(gone.name, 'nameUnknown', recipients);
}

/**
 * Returns a test of whether a person owns the request's name at an index, and is the one whom the sender
 * means by it.
 */
function createMeaningTest(
	{nameKey, recipient}: RequestTarget,
	members: Owners,
): (index: number, person: string) => boolean {
	const owners = (typeof nameKey === 'string' ? [nameKey] : nameKey)?.map(key => members.ownerOf(key));
	const meant = recipient?.split(',');
	return (index, person) => (!owners || owners[index] === person) && (meant?.[index] || person) === person;
}

/** Says which name is at fault, unless it is the only one. */
export const objectTo = (name: string, denial: Denial, names: readonly unknown[]): Objection =>
	names.length > 1 ? {denial, name} : denial;

/** Returns the fields with which log lines and results report an objection. */
export const fieldsOf = (objection: Objection): {readonly denial: Denial; readonly name?: string} =>
	typeof objection === 'string' ? {denial: objection} : objection;
