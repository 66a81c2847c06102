import {
	DeviceTable,
	type DeviceTableState,
	type LinkedDevice,
	linkValidForMs,
	maxDevices,
	noDevices,
} from './device-table.ts';
import type {SessionState} from './session-table.ts';
import type {Access, Denial, DeviceSender, Invite, MakeLink, Opener} from './types.ts';

/** How many names one person can own. Claiming another releases the least recently used, but never the nick. */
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
/** Once this many first devices are removed, which are never forgotten, only members can make links. */
const maxRetiredDevices = 10_000;
/** How many renamed people are listed for clients. Members come first, then the most recently renamed. */
const maxRenamed = 1000;
/** How many members are listed for clients. */
const maxListedMembers = 5000;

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

/** A name that a person owns: their nick, a nick that they had before, or an alias, such as their bot's. */
type Name = readonly [key: string, text: string, kind: 'nick' | 'former' | 'alias'];

/** The names that a person owns. */
export type PersonNames = {
	readonly person: string;
	/** The person's current nick, or null if they have no name yet. */
	readonly nick: string | null;
	/** The nicks that the person had before. Mentions of them and messages to them still reach the person. */
	readonly formerNicks: readonly string[];
	/** The other names under which the person posts, such as those of their bots. */
	readonly aliases: readonly string[];
};

type Person = {
	/** The person's names, most recently used last. */
	readonly names: readonly Name[];
	/** The number of messages that the person has written, capped at `regularMessages`. */
	messages: number;
};

type PersonRow = readonly [person: string, messages: number, ...names: Name[]];

/** The serializable form of `Members`: people with their names, and invitations by hash. */
export type MembersState = {
	readonly members: readonly PersonRow[];
	/** People who own a name but are not members, least recently seen first. */
	readonly strangers: readonly PersonRow[];
	/** The members that are gateways, and may therefore act for many users. */
	readonly gateways: readonly string[];
	/** The people who have changed their nick, most recent last. */
	readonly renamed: readonly string[];
	readonly devices: DeviceTableState;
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
	renamed: [],
	devices: noDevices,
	denials: [],
	invitations: [],
};

/**
 * The part of the replicated state that tracks members, invitations, devices and name ownership. A name
 * belongs to the first person who uses it. To stay deterministic, names are compared by the keys stored in
 * the log, because the confusables table differs between versions.
 */
export class Members {
	readonly #members = new Map<string, Person>();
	readonly #strangers = new Map<string, Person>();
	/** Maps each name key to its owner. */
	readonly #owners = new Map<string, string>();
	readonly #invitations = new Map<string, Invitation>();
	readonly #gateways: Set<string>;
	readonly #denials: Map<string, Denial>;
	readonly #renamed: Set<string>;
	readonly #devices: DeviceTable;
	/** Incremented whenever a person's names, devices or membership change. Not replicated. */
	version = 0;
	/** Incremented whenever a member is revoked or a device is removed. Not replicated. */
	removalCount = 0;

	constructor(from = noMembers) {
		this.#gateways = new Set(from.gateways);
		this.#denials = new Map(from.denials);
		this.#renamed = new Set(from.renamed);
		this.#devices = new DeviceTable(from.devices);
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
			renamed: [...this.#renamed],
			devices: this.#devices.state(),
			denials: [...this.#denials],
			invitations: Array.from(
				this.#invitations,
				([hash, {access, madeAt, validForMs, nameKey, usedBy}]) =>
					[hash, access, madeAt, validForMs, nameKey, usedBy] as const,
			),
		};
	}

	/** Returns the id of the person that a device acts as, or '' if the device was removed. */
	personOf(device: string): string {
		return this.#devices.personOf(device);
	}

	/** Returns a person's devices, oldest first. */
	devicesOf(person: string): readonly LinkedDevice[] {
		return this.#devices.devicesOf(person);
	}

	namesOf(person: string): PersonNames {
		const names = this.#find(person)?.names ?? [];
		const textsOf = (wanted: Name[2]) => names.flatMap(([, text, kind]) => (kind === wanted ? [text] : []));
		return {
			person,
			nick: textsOf('nick')[0] ?? null,
			formerNicks: textsOf('former'),
			aliases: textsOf('alias'),
		};
	}

	/** Returns the names of the people who have changed their nick, at most `maxRenamed` of them. */
	renamedPeople(): readonly PersonNames[] {
		const people = [...this.#renamed].sort(
			(one, other) => Number(this.isMember(one)) - Number(this.isMember(other)),
		);
		return people.slice(-maxRenamed).map(person => this.namesOf(person));
	}

	/** Returns the nicks of the members other than gateways, at most `maxListedMembers` of them. */
	memberNicks(): readonly string[] {
		const people = [...this.#members.keys()].filter(person => !this.isGateway(person));
		return people.slice(0, maxListedMembers).flatMap(person => this.namesOf(person).nick ?? []);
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
	 * Returns why a device may not read an invitation-only chat, or undefined if it may. `invitation` is the
	 * hash of the secret word that it presented.
	 */
	readDenial(device: string, invitation: string | null, time: number): Denial | undefined {
		const person = this.personOf(device);
		if (person === '') return 'deviceRemoved';
		if (this.#members.has(person)) return undefined;
		if (invitation === null) return 'notMember';
		const link = this.#invitations.has(invitation) ? undefined : this.#devices.findLink(invitation);
		if (link && !this.#members.has(link.person)) return 'notMember';
		return validate(link ?? this.#invitations.get(invitation), time);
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
	mayWrite({
		device,
		isTrusted,
		nameKey,
		person,
	}: Pick<SessionState, 'device' | 'isTrusted' | 'nameKey' | 'person'>): boolean {
		if (this.personOf(device) !== person) return false;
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
	open(opener: Opener, nick: string, time: number): Denial | undefined {
		const {claimsName, device, intent, invitation, isTrusted, nameKey} = opener;
		const person = this.personOf(device);
		if (person === '') return 'deviceRemoved';
		const isInvited = !isTrusted && !this.#members.has(person);
		const denial = isInvited ? this.readDenial(device, invitation, time) : undefined;
		if (denial) return denial;
		// Only `addDevice` redeems a link. Its holder must not become a person of their own by mistake.
		const link = invitation === null ? undefined : this.#devices.findLink(invitation);
		if (link && link.person !== person && (isInvited || !this.#find(person))) return 'invitationIsLink';
		if (isInvited && this.#invitations.get(invitation!)!.access === 'read') return 'readOnly';
		if (intent === 'ownName' && this.#find(person) && this.#owners.get(nameKey) !== person)
			return 'otherName';
		if (this.isTaken(nameKey, person)) return 'nameTaken';
		if (invitation !== null) this.#join(person, invitation, time);
		// An invitee always claims the name, because a member without a name could not be revoked.
		if (claimsName || isInvited) this.#claim(person, nameKey, nick, intent === 'rename');
		else this.#keep(person);
		return undefined;
	}

	/** Records an invitation issued for `nameKey` at `time`. */
	invite({access, invitation, validForMs}: Invite, nameKey: string, time: number): Denial | undefined {
		if (access === 'recovery') return this.#recover(invitation, validForMs, nameKey, time);
		this.#invitations.set(invitation, {access, madeAt: time, validForMs, nameKey, usedBy: null});
		if (this.#invitations.size > maxInvitations) this.#invitations.delete(firstKey(this.#invitations));
		return undefined;
	}

	/** Removes all devices of the owner of a name, and records a link with which they can return. */
	#recover(hash: string, validForMs: number, nameKey: string, time: number): Denial | undefined {
		const person = this.#owners.get(nameKey);
		if (person === undefined) return 'nameUnknown';
		if (this.#isInvitation(hash)) return 'invitationUsed';
		this.#admit(person);
		this.#devices.removeAll(person);
		this.#devices.addLink(person, {hash, madeBy: '', madeAt: time, validForMs, usedBy: null});
		this.#onRemoval();
		return undefined;
	}

	/** Records a link that a device makes at `time` for the next device of its person. */
	link(request: MakeLink & DeviceSender, time: number): Denial | undefined {
		const {device, invitation: hash, standing} = request;
		const person = this.personOf(device);
		const denial = this.#changeDenial(request);
		if (denial) return denial;
		if (this.#gateways.has(person)) return 'linkForbidden';
		if (this.#isInvitation(hash)) return 'invitationUsed';
		if (this.devicesOf(person).length >= maxDevices) return 'tooManyDevices';
		// The next device will not have the secret, so it can only get in as a member.
		if (standing === 'secret') this.#admit(person);
		if (!this.#members.has(person) && this.#devices.retiredCount >= maxRetiredDevices) return 'notMember';
		this.#devices.addLink(person, {
			hash,
			madeBy: device,
			madeAt: time,
			validForMs: linkValidForMs,
			usedBy: null,
		});
		return undefined;
	}

	/** Redeems the link with this hash at `time`, which makes `device` a device of the person that it names. */
	addDevice(device: string, name: string, hash: string | null, time: number): Denial | undefined {
		const own = this.personOf(device);
		if (own === '') return 'deviceRemoved';
		const link = hash === null ? undefined : this.#devices.findLink(hash);
		// A device that joins again with its link, or with another of its person, changes nothing.
		if (link?.person === own) return undefined;
		const denial = validate(link, time);
		if (denial) return denial;
		if (this.#find(own)) return 'deviceTaken';
		this.version++;
		return this.#devices.add(link!.person, {id: device, name, addedAt: time}, link!.hash);
	}

	/** Removes the device `removed` of the sender's own person. */
	removeDevice(sender: DeviceSender, removed: string): Denial | undefined {
		const denial = this.#changeDenial(sender) ?? this.#devices.remove(this.personOf(sender.device), removed);
		if (!denial) this.#onRemoval();
		return denial;
	}

	/** Returns why a device may not change the devices of its person, or undefined if it may. */
	#changeDenial({device, standing}: DeviceSender): Denial | undefined {
		const person = this.personOf(device);
		if (person === '') return 'deviceRemoved';
		if (standing === 'none' && !this.#members.has(person)) return 'notMember';
		return this.#find(person) ? undefined : 'noName';
	}

	#isInvitation(hash: string): boolean {
		return this.#invitations.has(hash) || this.#devices.findLink(hash) !== undefined;
	}

	#onRemoval(): void {
		this.version++;
		this.removalCount++;
	}

	/**
	 * Redeems an invitation if it is valid. It is consumed even for an existing member, so that no one else can
	 * use it, and even in an open chat, which may be closed later.
	 */
	#join(person: string, hash: string, time: number): void {
		const invitation = this.#invitations.get(hash);
		if (!invitation || invitation.access === 'read' || validate(invitation, time)) return;
		this.#invitations.set(hash, {...invitation, usedBy: person});
		if (invitation.access === 'gateway') this.#gateways.add(person);
		this.#admit(person);
	}

	/** Makes a person a member. */
	#admit(person: string): void {
		if (this.#members.has(person)) return;
		this.version++;
		this.#members.set(person, this.#strangers.get(person) ?? {names: [], messages: 0});
		this.#strangers.delete(person);
	}

	/**
	 * Removes the owner of a name with all their devices or, if it has none, the people invited under it. Also
	 * cancels unused invitations.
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
		this.#onRemoval();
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

	/** Gives a name to a person. It becomes their nick if it is their first name, or if `isRename` is set. */
	#claim(person: string, nameKey: string, text: string, isRename: boolean): void {
		const people = this.#members.has(person) ? this.#members : this.#strangers;
		const known = people.get(person);
		const before = known?.names ?? [];
		const owned = before.find(([key]) => key === nameKey);
		const isNick = isRename || before.length === 0;
		const names = before
			.filter(name => name !== owned)
			.map(([key, other, kind]): Name => [key, other, isNick && kind === 'nick' ? 'former' : kind]);
		if (names.length === maxNamesPerPerson) {
			const [released] = names.splice(
				names.findIndex(([, , kind]) => kind !== 'nick'),
				1,
			);
			this.#owners.delete(released![0]);
		}

		names.push(isNick ? [nameKey, text, 'nick'] : (owned ?? [nameKey, text, 'alias']));
		if (isRename && before.length > 0) {
			this.#renamed.delete(person);
			this.#renamed.add(person);
		}

		if (isNick || !owned) this.version++;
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
		for (const [key] of names) this.#owners.set(key, person);
	}

	#forget(person: string): void {
		for (const [key] of this.#find(person)?.names ?? []) this.#owners.delete(key);
		this.#members.delete(person);
		this.#strangers.delete(person);
		this.#gateways.delete(person);
		this.#renamed.delete(person);
		this.#devices.forget(person);
	}
}

/** Returns why an invitation or a link cannot be redeemed at `time`, or undefined if it can. */
function validate(
	invitation: Pick<Invitation, 'madeAt' | 'usedBy' | 'validForMs'> | undefined,
	time: number,
): Denial | undefined {
	if (!invitation) return 'invitationUnknown';
	if (invitation.usedBy !== null) return 'invitationUsed';
	// Also reject an invitation dated far in the future by wrong clocks, which would stay valid for too long.
	return Math.abs(time - invitation.madeAt) <= invitation.validForMs ? undefined : 'invitationExpired';
}

const toRow = ([person, {messages, names}]: readonly [string, Person]): PersonRow => [
	person,
	messages,
	...names,
];

const firstKey = (map: ReadonlyMap<string, unknown>): string => map.keys().next().value!;
