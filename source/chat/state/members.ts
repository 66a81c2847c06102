import type {Access, Denial, Invite, Opener} from './types.ts';

/** How many names one person can own. Claiming another releases the least recently used. */
const maxNamesPerPerson = 4;
/** How many non-members are remembered. Beyond this, those with the fewest messages are evicted first. */
const maxStrangers = 5000;
/** How many of the most recent strangers are exempt from eviction, since everyone starts with no messages. */
const maxNewcomers = 1000;
/** The number of messages that makes a person a regular. Counting stops there. */
const regularMessages = 8;
/** How many invitations are kept. The oldest is evicted first. */
const maxInvitations = 1000;
/** How many denials are remembered for deduplication. Retries arrive within seconds, so few are needed. */
const maxDenials = 100;

/**
 * The name key of `system`, the nick for the user interface's own messages. No one can claim it or its
 * lookalikes.
 */
export const programNameKey = 'systern';

type Invitation = {
	readonly access: Access;
	/** When the invitation was created, in Unix milliseconds. */
	readonly madeAt: number;
	readonly validForMs: number;
	/** The key of the name that the invitation was issued for. */
	readonly nameKey: string;
	/** The person who redeemed the invitation, or null if it is unused. */
	readonly usedBy: string | null;
};

type Person = {
	/** The keys of the person's names, most recently used last. */
	readonly names: readonly string[];
	/** The number of messages that the person has written, capped at `regularMessages`. */
	messages: number;
};

type PersonRow = readonly [person: string, messages: number, ...nameKeys: string[]];

/** The serializable form of `Members`: people with their names, and invitations by hash. */
export type MembersState = {
	readonly members: readonly PersonRow[];
	/** People who own a name but are not members, least recently seen first. */
	readonly strangers: readonly PersonRow[];
	/** The members that are gateways, and may therefore act for many users. */
	readonly gateways: readonly string[];
	/** The most recent denials, by request key. */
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
 * The part of the replicated state that tracks members, invitations and name ownership. A name belongs to the
 * first person who uses it. To stay deterministic, names are compared by the keys stored in the log, because
 * the confusables table differs between versions.
 */
export class Members {
	readonly #members = new Map<string, Person>();
	readonly #strangers = new Map<string, Person>();
	/** Maps each name key to its owner. */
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

	/** Returns the id of the person who owns a name. */
	ownerOf(nameKey: string): string | undefined {
		return this.#owners.get(nameKey);
	}

	/** Returns the key of the name that an invitation was issued for, given the hash of its secret word. */
	invitedNameKey(invitation: string | null): string | undefined {
		return invitation === null ? undefined : this.#invitations.get(invitation)?.nameKey;
	}

	/**
	 * Returns why a person may not read an invitation-only chat, or undefined if they may. `invitation` is the
	 * hash of the secret word that they presented.
	 */
	readDenial(person: string, invitation: string | null, time: number): Denial | undefined {
		if (this.#members.has(person)) return undefined;
		return invitation === null ? 'notMember' : this.#invitationDenial(invitation, time);
	}

	/** Whether the person is known and has written at least one message. */
	hasSpoken(person: string): boolean {
		return (this.#find(person)?.messages ?? 0) > 0;
	}

	/** Whether the person has redeemed an invitation and has not been revoked. */
	isMember(person: string): boolean {
		return this.#members.has(person);
	}

	/** Whether the person is a member, or has written at least `regularMessages` messages. */
	isRegular(person: string): boolean {
		return this.#members.has(person) || (this.#strangers.get(person)?.messages ?? 0) >= regularMessages;
	}

	/** Counts a message written by the person. */
	countMessage(person: string): void {
		const known = this.#find(person);
		if (known && known.messages < regularMessages) known.messages++;
	}

	/** Whether the person joined with a gateway invitation, and may therefore act for many users. */
	isGateway(person: string): boolean {
		return this.#gateways.has(person);
	}

	/** Whether a name is reserved or belongs to a different person. */
	isTaken(nameKey: string, person: string): boolean {
		return nameKey === programNameKey || (this.#owners.get(nameKey) ?? person) !== person;
	}

	/** Whether a session opened with these rights may still write. The rights may have been revoked since. */
	mayWrite({isTrusted, nameKey, person}: Pick<Opener, 'isTrusted' | 'nameKey' | 'person'>): boolean {
		return (isTrusted || this.#members.has(person)) && !this.isTaken(nameKey, person);
	}

	/**
	 * Returns the denial of a recent request by its key, so that retries can be answered without another slot.
	 */
	denialOf(request: string): Denial | undefined {
		return this.#denials.get(request);
	}

	rememberDenial(request: string, denial: Denial): void {
		this.#denials.set(request, denial);
		if (this.#denials.size > maxDenials) this.#denials.delete(firstKey(this.#denials));
	}

	/**
	 * Authorizes a session opened at `time`. Returns the denial, or redeems the invitation and claims the name.
	 */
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
		// An invitee always claims the name, because a member without a name could not be revoked.
		if (claimsName || isInvited) this.#claim(person, nameKey);
		else this.#keep(person);
		return undefined;
	}

	#invitationDenial(hash: string, time: number): Denial | undefined {
		const invitation = this.#invitations.get(hash);
		if (!invitation) return 'invitationUnknown';
		if (invitation.usedBy !== null) return 'invitationUsed';
		// Also reject an invitation dated far in the future by wrong clocks, which would stay valid for too long.
		const isValid = Math.abs(time - invitation.madeAt) <= invitation.validForMs;
		return isValid ? undefined : 'invitationExpired';
	}

	/** Records an invitation issued for `nameKey` at `time`. */
	invite({access, invitation, validForMs}: Invite, nameKey: string, time: number): undefined {
		this.#invitations.set(invitation, {access, madeAt: time, validForMs, nameKey, usedBy: null});
		if (this.#invitations.size > maxInvitations) this.#invitations.delete(firstKey(this.#invitations));
	}

	/**
	 * Redeems an invitation if it is valid. It is consumed even for an existing member, so that no one else can
	 * use it, and even in an open chat, which may be closed later.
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

	/**
	 * Removes the owner of a name or, if it has none, the people invited under it. Also cancels unused
	 * invitations.
	 */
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

	/** Marks a stranger as recently seen, which moves them to the back of the eviction order. */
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

	/**
	 * Returns the stranger to evict: the one with the fewest messages, and among those the least recently seen.
	 */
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
