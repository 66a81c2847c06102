import type {Access, Denial, Invite, Opener} from './types.ts';

/** Names that one person may have at a time. With one more, the oldest is free again. */
const maxNamesPerPerson = 4;
/** People without membership who are kept. Of the others, those are forgotten first who have written least. */
const maxStrangers = 5000;
/** The last ones who came are kept in any case, because everybody begins without a message. */
const maxNewcomers = 1000;
/** After so many messages somebody is a regular. Only messages up to here are counted. */
const regularMessages = 8;
/** The oldest is forgotten first. */
const maxInvitations = 1000;
/** Late copies of a denied opening arrive within seconds. */
const maxDenials = 100;

/** The key of `system`, under which the screens show their own messages. The names that look like it belong to nobody. */
export const programNameKey = 'systern';

type Invitation = {
	readonly access: Access;
	/** Unix milliseconds. */
	readonly madeAt: number;
	readonly validForMs: number;
	/** The name that it was made for. */
	readonly nameKey: string;
	/** The person whom it has made a member. */
	readonly usedBy: string | null;
};

type Person = {
	/** The keys of their names, the latest last. */
	readonly names: readonly string[];
	/** How many they have written, up to `regularMessages`. */
	messages: number;
};

type PersonRow = readonly [person: string, messages: number, ...nameKeys: string[]];

/** Names and members as plain data: persons with their names, and invitations by their hashes. */
export type MembersState = {
	readonly members: readonly PersonRow[];
	/** Have a name and no membership. Least recently seen first. */
	readonly strangers: readonly PersonRow[];
	/** Those of the members who may bring many people. */
	readonly gateways: readonly string[];
	/** The latest openings that were denied, by request. */
	readonly denials: ReadonlyArray<readonly [request: string, denial: Denial]>;
	readonly invitations: ReadonlyArray<
		readonly [
			hash: string,
			access: Access,
			madeAt: number,
			validForMs: number,
			nameKey: string,
			usedBy: string | null,
		]
	>;
};

export const noMembers: MembersState = {
	members: [],
	strangers: [],
	gateways: [],
	denials: [],
	invitations: [],
};

/**
 * Part of the replicated state: who may write, who has written, and to whom a name belongs. A name belongs to the first person who has
 * used it. Deterministic, like everything that is replicated: it compares keys that are in the log, because the
 * tables of look-alikes differ between versions.
 */
export class Members {
	readonly #members = new Map<string, Person>();
	readonly #strangers = new Map<string, Person>();
	/** The person to whom a name belongs. */
	readonly #owners = new Map<string, string>();
	readonly #invitations = new Map<string, Invitation>();
	readonly #gateways: Set<string>;
	readonly #denials: Map<string, Denial>;

	constructor(from = noMembers) {
		this.#gateways = new Set(from.gateways);
		this.#denials = new Map(from.denials);
		for (const row of from.members) this.#add(this.#members, row);
		for (const row of from.strangers) this.#add(this.#strangers, row);
		for (const [hash, access, madeAt, validForMs, nameKey, usedBy] of from.invitations)
			this.#invitations.set(hash, {access, madeAt, validForMs, nameKey, usedBy});
	}

	state(): MembersState {
		return {
			members: Array.from(this.#members, toRow),
			strangers: Array.from(this.#strangers, toRow),
			gateways: [...this.#gateways],
			denials: [...this.#denials],
			invitations: Array.from(
				this.#invitations,
				([hash, {access, madeAt, validForMs, nameKey, usedBy}]) =>
					[hash, access, madeAt, validForMs, nameKey, usedBy] as const,
			),
		};
	}

	/** The person to whom a name belongs. */
	ownerOf(nameKey: string): string | undefined {
		return this.#owners.get(nameKey);
	}

	/** The key of the name for which an invitation was made. `invitation`: the hash of its word. */
	invitedNameKey(invitation: string | null): string | undefined {
		return invitation === null ? undefined : this.#invitations.get(invitation)?.nameKey;
	}

	/** Why somebody may not read the chat, if it is closed. `invitation`: the hash of its word. */
	readDenial(person: string, invitation: string | null, time: number): Denial | undefined {
		if (this.#members.has(person)) return undefined;
		return invitation === null ? 'notMember' : this.#invitationDenial(invitation, time);
	}

	/** Whether somebody known has written a message. */
	hasSpoken(person: string): boolean {
		return (this.#find(person)?.messages ?? 0) > 0;
	}

	/** Whether this person has joined with an invitation, and was not revoked. */
	isMember(person: string): boolean {
		return this.#members.has(person);
	}

	/** Whether this person is a member, or has written several messages. */
	isRegular(person: string): boolean {
		return this.#members.has(person) || (this.#strangers.get(person)?.messages ?? 0) >= regularMessages;
	}

	/** This person has written a message. */
	countMessage(person: string): void {
		const known = this.#find(person);
		if (known && known.messages < regularMessages) known.messages++;
	}

	/** Whether this member may bring many people. */
	isGateway(person: string): boolean {
		return this.#gateways.has(person);
	}

	/** Whether a name belongs to somebody else than this person, or to the program. */
	isTaken(nameKey: string, person: string): boolean {
		return nameKey === programNameKey || (this.#owners.get(nameKey) ?? person) !== person;
	}

	/** Whether messages may be written in a session that was opened with these rights. They may have ended since then. */
	mayWrite({isTrusted, nameKey, person}: Pick<Opener, 'isTrusted' | 'nameKey' | 'person'>): boolean {
		return (isTrusted || this.#members.has(person)) && !this.isTaken(nameKey, person);
	}

	/** Why the opening with this key was denied, if that was lately: copies of it need no other slot. */
	denialOf(request: string): Denial | undefined {
		return this.#denials.get(request);
	}

	rememberDenial(request: string, denial: Denial): void {
		this.#denials.set(request, denial);
		if (this.#denials.size > maxDenials) this.#denials.delete(firstKey(this.#denials));
	}

	/** Decides about a session that is opened at `time`. Returns why it is not; otherwise the name is taken. */
	open(opener: Opener, time: number): Denial | undefined {
		const {claimsName, invitation, isTrusted, nameKey, person} = opener;
		const isInvited = !isTrusted && !this.#members.has(person);
		if (isInvited) {
			const denial = this.readDenial(person, invitation, time);
			if (denial) return denial;
			if (this.#invitations.get(invitation!)!.access === 'read') return 'readOnly';
		}

		if (this.isTaken(nameKey, person)) return 'nameTaken';
		if (invitation !== null) this.#join(person, invitation, time);
		// A member without a name could not be revoked.
		if (claimsName || isInvited) this.#claim(person, nameKey);
		else this.#keep(person);
		return undefined;
	}

	#invitationDenial(hash: string, time: number): Denial | undefined {
		const invitation = this.#invitations.get(hash);
		if (!invitation) return 'invitationUnknown';
		if (invitation.usedBy !== null) return 'invitationUsed';
		// If it is from the future, the clocks were wrong when it was made: it would be valid for much too long.
		const isValid = Math.abs(time - invitation.madeAt) <= invitation.validForMs;
		return isValid ? undefined : 'invitationExpired';
	}

	/** Records an invitation that was made for this name at `time`. */
	invite({access, invitation, validForMs}: Invite, nameKey: string, time: number): undefined {
		this.#invitations.set(invitation, {access, madeAt: time, validForMs, nameKey, usedBy: null});
		if (this.#invitations.size > maxInvitations) this.#invitations.delete(firstKey(this.#invitations));
	}

	/**
	 * Uses up the invitation, if it is valid, also if the person is a member already: nobody else can use it then. In an
	 * open chat, too, because it may be closed one day.
	 */
	#join(person: string, hash: string, time: number): void {
		const invitation = this.#invitations.get(hash);
		if (!invitation || invitation.access === 'read' || this.#invitationDenial(hash, time)) return;
		this.#invitations.set(hash, {...invitation, usedBy: person});
		if (invitation.access === 'gateway') this.#gateways.add(person);
		if (this.#members.has(person)) return;
		this.#members.set(person, this.#strangers.get(person) ?? {names: [], messages: 0});
		this.#strangers.delete(person);
	}

	/** Forgets whoever has this name; if nobody has it, whoever was invited under it. Unused invitations end, too. */
	revoke(nameKey: string): Denial | undefined {
		const owner = this.#owners.get(nameKey);
		const invitations = Array.from(this.#invitations).filter(([, {nameKey: invited, usedBy}]) =>
			owner === undefined || usedBy === null ? invited === nameKey : usedBy === owner,
		);
		if (owner === undefined && invitations.length === 0) return 'nameUnknown';
		for (const person of [owner, ...invitations.map(([, {usedBy}]) => usedBy)])
			if (person) this.#forget(person);
		for (const [hash] of invitations) this.#invitations.delete(hash);
		return undefined;
	}

	#find(person: string): Person | undefined {
		return this.#members.get(person) ?? this.#strangers.get(person);
	}

	/** Moves somebody to the end, as the first ones are forgotten first. */
	#keep(person: string): void {
		const known = this.#strangers.get(person);
		if (!known) return;
		this.#strangers.delete(person);
		this.#strangers.set(person, known);
	}

	#claim(person: string, nameKey: string): void {
		const people = this.#members.has(person) ? this.#members : this.#strangers;
		const known = people.get(person);
		const names = [...(known?.names ?? []).filter(name => name !== nameKey), nameKey];
		for (const name of names.splice(0, names.length - maxNamesPerPerson)) this.#owners.delete(name);
		people.delete(person);
		this.#add(people, [person, known?.messages ?? 0, ...names]);
		if (this.#strangers.size > maxStrangers) this.#forget(this.#quietestStranger());
	}

	/** The stranger who has written least, and among several the one who has been away for the longest time. */
	#quietestStranger(): string {
		let quietest = firstKey(this.#strangers);
		let fewest = regularMessages;
		let remaining = this.#strangers.size - maxNewcomers;
		for (const [person, {messages}] of this.#strangers) {
			if (remaining-- === 0 || fewest === 0) break;
			if (messages >= fewest) continue;
			quietest = person;
			fewest = messages;
		}

		return quietest;
	}

	#add(people: Map<string, Person>, [person, messages, ...names]: PersonRow): void {
		people.set(person, {names, messages});
		for (const name of names) this.#owners.set(name, person);
	}

	#forget(person: string): void {
		for (const name of this.#find(person)?.names ?? []) this.#owners.delete(name);
		this.#members.delete(person);
		this.#strangers.delete(person);
		this.#gateways.delete(person);
	}
}

const toRow = ([person, {messages, names}]: readonly [string, Person]): PersonRow => [
	person,
	messages,
	...names,
];

const firstKey = (map: ReadonlyMap<string, unknown>): string => map.keys().next().value!;
