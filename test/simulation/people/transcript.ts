import type {SubmitResult} from '../../../source/chat/client/session/session-results.ts';
import {maxEditsPerMessage} from '../../../source/chat/model/state/amendments.ts';
import type {
	ChatMessage,
	EmojiName,
	SessionlessRequest,
	Target,
} from '../../../source/chat/model/state/types.ts';
import type {Slot} from '../../../source/consensus/index.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import {type Device, isAttachedAt, type Person} from './people.ts';

/** `known` is the person whom the sender knows by the nick. Without one, the nick's owner is meant. */
export type Addressee = {readonly nick: string; readonly known?: Person | undefined};

/** The kind of message that a user means to send, and its audience. */
export type Intent =
	| {readonly kind: 'public'; readonly room: string; readonly isTopic?: true}
	| {readonly kind: 'private'; readonly to: readonly Addressee[]}
	/** A reply may name the people whom the sender believes to be in the conversation. */
	| {readonly kind: 'reply'; readonly original: Entry; readonly to?: readonly Addressee[]}
	| {readonly kind: 'edit' | 'delete'; readonly original: Entry}
	| {readonly kind: 'react'; readonly original: Entry; readonly emoji: EmojiName};

/** One call of `submit`. */
export type Submission = {
	readonly number: number;
	readonly device: Device;
	readonly intent: Intent;
	readonly text: string;
	/** Whether every replica already knew that the device may not write. */
	readonly isForbidden: boolean;
	/** Whether the sender's connection has opted in to groups. */
	readonly withGroups: boolean;
	result?: SubmitResult;
	entry?: Entry;
};

/** A submission that has been given a position. */
export type Entry = Pick<Submission, 'intent' | 'text'> & {
	readonly position: number;
	readonly slot: Slot;
	readonly author: Person;
	/** A room, or the people of a private conversation, each of them once. */
	readonly audience: string | readonly Person[];
	/** The person behind each name in the intent. */
	readonly addressees: ReadonlyMap<string, Person>;
	/** The edits, deletions and reactions that refer to this entry, in order. */
	readonly amendments: Entry[];
	isRedacted: boolean;
};

type Rule = 'privacy' | 'rights' | 'changes' | 'delivery' | 'liveness';

/** Throws a violation of `rule` unless the condition holds. */
export function demand(condition: unknown, rule: Rule, problem: () => string): asserts condition {
	if (!condition) throw new InvariantViolation(rule, problem());
}

/** Whether an entry is a message of its own, as opposed to a change to another. */
export const isShown = ({intent}: Entry): boolean => ['public', 'private', 'reply'].includes(intent.kind);

export const isTopic = ({intent}: Entry): boolean => 'isTopic' in intent;

export const editCountOf = ({amendments}: Entry): number =>
	amendments.filter(({intent}) => intent.kind === 'edit').length;

export const isFor = ({audience}: Entry, person: Person): boolean =>
	typeof audience === 'string' || audience.includes(person);

export const isInGroup = ({audience}: Entry): boolean => typeof audience !== 'string' && audience.length > 2;

/** Returns the people of a private conversation, or none for a room. */
export const peopleOf = ({audience}: Entry): readonly Person[] =>
	typeof audience === 'string' ? [] : audience;

/** Whether `named` are the people of the entry's conversation, apart from their order and repetitions. */
export const namesExactly = (named: ReadonlyArray<Person | undefined>, entry: Entry): boolean =>
	new Set(named).size === peopleOf(entry).length && peopleOf(entry).every(person => named.includes(person));

/**
 * Whether a target's readers are exactly the entry's audience, with the author first, and its room names the
 * others in the same order.
 */
export function hasTrueReaders(entry: Entry, {readers = [], room = ''}: Target = {}): boolean {
	const people = peopleOf(entry);
	if (`${readers.toSorted()}` !== `${people.map(({id}) => id).toSorted()}`) return false;
	if (people.length === 0) return true;
	const named = readers.length > 1 ? readers.slice(1) : readers;
	const names = room.slice(1).split(',');
	return (
		readers[0] === entry.author.id &&
		names.length === named.length &&
		named.every((reader, index) => people.find(({id}) => id === reader)!.nicks.includes(names[index]!))
	);
}

const isErased = ({amendments, isRedacted}: Entry): boolean =>
	isRedacted || amendments.some(({intent}) => intent.kind === 'delete');

/** Returns the texts that an entry has had since the chat reached `position`, ending with its final one. */
export function textsSince(entry: Entry, position: number): readonly string[] {
	const versions = [entry, ...entry.amendments.filter(({intent}) => intent.kind !== 'react')];
	const current = versions.findLastIndex(version => version.position <= position);
	const texts = versions.slice(Math.max(0, current)).map(({text}) => text);
	if (!isErased(entry.intent.kind === 'edit' ? entry.intent.original : entry)) return texts;
	// Erasing a message erases its edits, so a reader who has not reached the deletion may have missed them.
	return texts[0] === '' ? texts : [...versions.map(({text}) => text), ''];
}

/** Returns the positions of the reactions that an entry has in the end. A repeated one undoes the first. */
export function finalReactions(entry: Entry): readonly number[] {
	const reactions = new Map<string, number>();
	for (const {author, intent, position} of isErased(entry) ? [] : entry.amendments)
		if (intent.kind === 'react' && !reactions.delete(author.id + intent.emoji))
			reactions.set(author.id + intent.emoji, position);
	return [...reactions.values()];
}

/**
 * The chat as its users meant it. The log contributes only which requests succeeded and in what order. Texts,
 * authors and audiences come from what the users asked for.
 */
export class Transcript {
	readonly entries: Entry[] = [];
	readonly people: Person[] = [];
	/** The ids of the devices whose session was ended by a late copy of an earlier opening. */
	readonly interrupted = new Set<string>();
	/** The nonces that clients have sent, in order. */
	readonly sentNonces: string[] = [];
	/** The slot of the latest rename or revocation. */
	namesChangedAt: Slot = 0;
	/** For each session, the highest index in `sentNonces` of an opening that has succeeded. */
	readonly #openings = new Map<string, number>();
	/** The slot that first held each change, by nonce, whether it was granted or denied. */
	readonly #changes = new Map<string, Slot>();
	readonly #submissions: Submission[] = [];
	/**
	 * The devices that every replica knows may not write, each with the length of `sentNonces` at that time.
	 */
	readonly #forbidden = new Map<string, number>();
	readonly #isOpen: boolean;

	constructor(isOpen: boolean) {
		this.#isOpen = isOpen;
	}

	/** Returns the last person who was given this nick. */
	ownerOf(nick: string): Person | undefined {
		return this.people.findLast(({nicks}) => nicks.includes(nick));
	}

	/** Records a submission. Its text starts with a unique mark, by which it is recognized anywhere. */
	submit(device: Device, intent: Intent, words: string, withGroups: boolean): Submission {
		const number = this.#submissions.length;
		const text = intent.kind === 'delete' || intent.kind === 'react' ? '' : `<${number}> ${words}`;
		const submission = {
			number,
			device,
			intent,
			text,
			isForbidden: this.#forbidden.has(device.id),
			withGroups,
		};
		this.#submissions.push(submission);
		return submission;
	}

	/** Returns the submissions whose marks occur in `data`. */
	quotedIn(data: string): readonly Submission[] {
		return Array.from(data.matchAll(/<(\d+)>/g), ([, number]) => this.#submissions[Number(number)]!);
	}

	/** Whether the person has a deletion or reaction under way that a second one could be confused with. */
	isAmending(person: Person, original: Entry): boolean {
		return this.#findTextless(person.id, original.position) !== undefined;
	}

	/** Records that every replica knows that a device has lost the right to write. */
	forbid({id}: Device): void {
		this.#forbidden.set(id, this.sentNonces.length);
	}

	/** Checks a request other than a message. The log stores it even if it is denied. */
	onStored(request: SessionlessRequest, slot: Slot): void {
		const isChange = request.type !== 'openSession' || request.opener?.intent === 'rename';
		if (isChange && !this.#changes.has(request.nonce)) this.#changes.set(request.nonce, slot);
		const since = this.#forbidden.get(
			request.type === 'openSession' ? request.opener!.device : request.device,
		);
		const isAllowed = since === undefined || this.sentNonces.indexOf(request.nonce) < since;
		demand(
			isAllowed,
			'rights',
			() => `the ${request.type} of ${request.nick} was sent without the right to write`,
		);
	}

	onLogged({author, position, slot, target, text}: ChatMessage): Entry {
		const [submission = this.#findTextless(author, target?.reference?.position)] = this.quotedIn(text);
		demand(submission, 'delivery', () => `nobody has asked for #${position}`);
		const {device, intent, number, result} = submission;
		const {person} = device;
		demand(!submission.entry, 'delivery', () => `<${number}> is in the chat twice`);
		demand(result?.status !== 'failed', 'delivery', () => `<${number}> has failed, but is in the chat`);
		demand(isAttachedAt(device, slot), 'privacy', () => `<${number}> is from a device without access`);
		demand(!submission.isForbidden, 'rights', () => `<${number}> was sent without the right to write`);
		const addressees = this.#addresseesOf(submission);
		const entry = {
			intent,
			text: submission.text,
			position,
			slot,
			author: person,
			audience: audienceOf(submission, addressees),
			addressees,
			amendments: [],
			isRedacted: false,
		};
		submission.entry = entry;
		this.entries.push(entry);
		demand(isFor(entry, person), 'privacy', () => `<${number}> intrudes on a private conversation`);
		demand(
			addressees.size === 0 || namesExactly([person, ...addressees.values()], entry),
			'privacy',
			() => `<${number}> names other people than those who read it`,
		);
		demand(
			hasTrueReaders(entry, target),
			'privacy',
			() =>
				`<${number}> is meant for [${peopleOf(entry).map(({id}) => id)}], but has ${JSON.stringify(target)}`,
		);
		demand(
			submission.withGroups || !isInGroup(entry),
			'privacy',
			() => `<${number}> is in a group without opting in`,
		);
		demand(
			submission.text === '' || peopleOf(entry).every(({revokedAt = slot}) => slot <= revokedAt),
			'delivery',
			() => `<${number}> cannot reach everybody, because one of its people was revoked`,
		);
		if (!('original' in intent) || intent.kind === 'reply') return entry;
		const mayAmend = intent.kind === 'react' || intent.original.author === person;
		demand(mayAmend, 'delivery', () => `<${number}> changes somebody else's message`);
		intent.original.amendments.push(entry);
		demand(
			editCountOf(intent.original) <= maxEditsPerMessage,
			'delivery',
			() => `<${number}> is one edit too many`,
		);
		return entry;
	}

	/** Records the meaning of a request other than a message, which has succeeded in `slot`. */
	onGranted(request: SessionlessRequest, slot: Slot): void {
		const first = this.#changes.get(request.nonce) ?? slot;
		demand(
			first === slot,
			'changes',
			() => `a late copy of the ${request.type} of ${request.nick} from slot ${first} has taken effect`,
		);
		if (request.type === 'openSession') {
			const index = this.sentNonces.indexOf(request.nonce);
			if (index > (this.#openings.get(request.client) ?? -1)) this.#openings.set(request.client, index);
			else this.interrupted.add(request.opener!.device);
		}

		const devices = this.people.flatMap(person => person.devices);
		const lockOut = (lost: readonly Device[]) => {
			for (const device of lost) device.lostAt ??= slot;
		};
		if (request.type === 'removeDevice') lockOut(devices.filter(({id}) => id === request.removed));
		else if (request.type === 'redact') this.entries[request.position - 1]!.isRedacted = true;
		else if (request.type === 'revoke') {
			const person = this.ownerOf(request.nick)!;
			person.revokedAt = slot;
			this.namesChangedAt = slot;
			// In an open chat, the devices read on as guests.
			if (!this.#isOpen) lockOut(person.devices);
		} else if (request.type === 'invite' && request.access === 'recovery') {
			const person = this.ownerOf(request.nick)!;
			lockOut(person.devices);
			person.isGuest = false;
			person.nicks.push(request.nick);
		} else if (request.type === 'openSession' && request.opener?.intent === 'rename') {
			const {person} = devices.find(({id}) => id === request.opener?.device)!;
			person.nicks.push(request.nick);
			this.namesChangedAt = slot;
		}
	}

	onResult(submission: Submission, result: SubmitResult): void {
		submission.result = result;
		if (result.status === 'unknown') return;
		const {entry, number} = submission;
		demand(
			entry?.position === (result.status === 'ok' ? result.position : undefined),
			'delivery',
			() => `<${number}> has the position ${entry?.position}, but the result ${JSON.stringify(result)}`,
		);
	}

	#findTextless(author: string, position: number | undefined): Submission | undefined {
		return this.#submissions.find(
			({device, entry, intent, result}) =>
				(intent.kind === 'delete' || intent.kind === 'react') &&
				intent.original.position === position &&
				device.person.id === author &&
				!entry &&
				result?.status !== 'failed',
		);
	}

	#addresseesOf({intent, number}: Submission): Entry['addressees'] {
		const addressees = new Map<string, Person>();
		for (const {nick, known = this.ownerOf(nick)} of ('to' in intent && intent.to) || []) {
			demand(known, 'delivery', () => `<${number}> is in the chat, although nobody is called ${nick}`);
			addressees.set(nick, known);
		}

		return addressees;
	}
}

function audienceOf({device, intent}: Submission, addressees: Entry['addressees']): Entry['audience'] {
	if (intent.kind === 'public') return intent.room;
	if (intent.kind === 'private') return [...new Set([device.person, ...addressees.values()])];
	return intent.original.audience;
}
