import {type Asker, authorize, maxDevices} from './authorize.ts';
import {DeviceTable, type DeviceTableState, type LinkedDevice, noDevices} from './device-table.ts';
import {
	InvitationTable,
	invitationDenial,
	linkValidForMs,
	type StoredInvitation,
} from './invitation-table.ts';
import {areTwins, type Name, NameTable, type NameTableState} from './name-table.ts';
import type {Writer} from './session-table.ts';
import type {Denial, DeviceSender, InviteRequest, MakeLink, Opener} from './types.ts';

/**
 * How many guests are remembered. Beyond this, those with the fewest messages are evicted first, and lose
 * their names and linked devices. Identities cost nothing in an open chat, so a single network can fill the
 * table.
 */
export const maxGuests = 5000;
/** How many of the most recent guests are exempt from eviction, since everyone starts with no messages. */
const maxRecentGuests = 1000;
/** The number of messages that makes a person a regular. Counting stops there. */
const regularMessages = 8;
/** How many denials are remembered for deduplication. Retries arrive within seconds, so few are needed. */
const maxDenials = 100;
/** How many renames a log of version 20 remembers. Later versions rely on `ChangeOutcomes`. */
const maxRecentRenames = 100;
/** Once this many first devices are removed, which are never forgotten, only members can make links. */
const maxRetiredDevices = 10_000;
/** How many renamed people are listed for clients. Members come first, then the most recently renamed. */
const maxRenamed = 1000;
const maxListedMembers = 5000;

/** The key of `system`, the user interface's own nick. Nobody can claim it or its look-alikes. */
export const programNameKey = 'systern';

/** The names that a person owns. */
export type PersonNames = {
	readonly person: string;
	/** The person's current nick, or null if they have no name yet. */
	readonly nick: string | null;
	/** The nicks that the person had before. Mentions of them and messages to them still reach the person. */
	readonly formerNicks: readonly string[];
};

type Person = {
	/** The number of messages that the person has written, capped at `regularMessages`. */
	messages: number;
	/** How many new nicks the person has taken; see `maxRenames`. */
	renames: number;
};

type PersonRow = readonly [person: string, messages: number, renames: number];

/** The serializable form of `Members`. */
export type MembersState = {
	readonly members: readonly PersonRow[];
	/** The guests, who own a name but are not members, least recently seen first. */
	readonly strangers: readonly PersonRow[];
	/** The members that are gateways, and may therefore act for many users. */
	readonly gateways: readonly string[];
	/** The people who have changed their nick, most recent last. */
	readonly renamed: readonly string[];
	readonly devices: DeviceTableState;
	/** The most recent denials, by request key. */
	readonly denials: ReadonlyArray<readonly [request: string, denial: Denial]>;
	/** The request keys of the most recent renames. */
	readonly recentRenames: readonly string[];
	readonly names: NameTableState;
	readonly invitations: readonly StoredInvitation[];
};

export const noMembers: MembersState = {
	members: [],
	strangers: [],
	gateways: [],
	renamed: [],
	devices: noDevices,
	denials: [],
	recentRenames: [],
	names: {owned: [], retired: [], givenUp: []},
	invitations: [],
};

/**
 * The part of the replicated state that tracks people. It applies their requests to the tables of names,
 * invitations and devices.
 *
 * `DeviceTable` assigns the ids of people. These invariants hold between calls. Only the tests and the
 * simulator check them, because a failure here would stop every replica, at the same slot of every start:
 *
 * - A person owns a name exactly if they are in `#members` or in `#guests`, and nobody is in both. `#find`
 *   therefore also tells whether somebody has a nick. All `#gateways` are members.
 * - A name has at most one owner, and a retired name has none. A rename keeps the former names, so that
 *   messages to them reach the same person.
 * - A device acts as at most one person. One that `DeviceTable` does not know is a person of its own, and a
 *   removed one is nobody for as long as the table remembers it, which for a first device is forever.
 *   `revoke` does not mark devices as removed: each remaining one becomes a new person, without a
 *   name. Rights belong to people, so a device must go through `personOf` before any check.
 * - There are at most `maxGuests` guests. Only guests are evicted, which frees their names. A member
 *   leaves only by `revoke`, which retires the names instead. The order of `#guests` decides who is exempt
 *   from eviction and breaks ties, so `state` must keep it, or replicas would evict different people.
 */
export class Members {
	readonly #members: Map<string, Person>;
	readonly #guests: Map<string, Person>;
	readonly #names: NameTable;
	/** Tells for whom a name has stood. */
	readonly nameHistory: Pick<NameTable, 'mayHaveChangedHands' | 'formerOwnersOf' | 'droppedContactsOf'>;
	readonly #invitations: InvitationTable;
	readonly #gateways: Set<string>;
	readonly #denials: Map<string, Denial>;
	#recentRenames: readonly string[];
	readonly #renamed: Set<string>;
	readonly #devices: DeviceTable;
	/** Incremented whenever a person's names, devices or membership change. Not replicated. */
	version = 0;
	/** Incremented whenever `renamedPeople` or `memberNicks` may have changed. Not replicated. */
	rosterVersion = 0;
	/** Incremented whenever `guestNicks` alone may have changed. Not replicated. */
	guestsVersion = 0;
	/** Incremented whenever a member is revoked or a device is removed. Not replicated. */
	removalCount = 0;

	constructor(from = noMembers) {
		this.#gateways = new Set(from.gateways);
		this.#denials = new Map(from.denials);
		this.#recentRenames = from.recentRenames;
		this.#renamed = new Set(from.renamed);
		this.#devices = new DeviceTable(from.devices);
		this.#names = new NameTable(from.names);
		this.nameHistory = this.#names;
		this.#invitations = new InvitationTable(from.invitations);
		this.#members = new Map(from.members.map(fromRow));
		this.#guests = new Map(from.strangers.map(fromRow));
	}

	state(): MembersState {
		return {
			members: Array.from(this.#members, toRow),
			strangers: Array.from(this.#guests, toRow),
			gateways: [...this.#gateways],
			renamed: [...this.#renamed],
			devices: this.#devices.state(),
			denials: [...this.#denials],
			recentRenames: this.#recentRenames,
			names: this.#names.state(),
			invitations: this.#invitations.state(),
		};
	}

	/** Returns the id of the person that a device acts as, or '' if the device was removed. */
	personOf(device: string): string {
		return this.#devices.personOf(device);
	}

	/** See `DeviceTable.ownPersonOf`. */
	ownPersonOf(device: string): string {
		return this.#devices.ownPersonOf(device);
	}

	/** Returns a person's devices, oldest first. */
	devicesOf(person: string): readonly LinkedDevice[] {
		return this.#devices.devicesOf(person);
	}

	namesOf(person: string): PersonNames {
		const names = this.#names.namesOf(person).map(({nick}) => nick);
		return {person, nick: names.at(-1) ?? null, formerNicks: names.slice(0, -1)};
	}

	/**
	 * Returns an object that is replaced by each of the person's renames, even by one that restores an earlier
	 * nick; undefined if they have never been renamed. Only its identity matters, which is not replicated.
	 */
	renameTokenOf(person: string): object | undefined {
		return this.#renamed.has(person) ? this.#names.namesOf(person) : undefined;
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

	/** Returns the nicks of the guests, including operators. */
	guestNicks(): readonly string[] {
		return [...this.#guests.keys()].flatMap(person => this.namesOf(person).nick ?? []);
	}

	ownerOf(nameKey: string): string | undefined {
		return this.#names.ownerOf(nameKey);
	}

	/**
	 * Returns the owned, retired or else invited names that differ from `nick` at most in case and Unicode
	 * form. This depends on the version of Unicode, so it must not be used while applying a slot.
	 */
	spelledLike(nick: string): readonly Name[] {
		const names = this.#names.spelledLike(nick);
		return names.length > 0 ? names : this.#invitations.spelledLike(nick);
	}

	/** Returns an invitation or a link, given the hash of its secret word. */
	invitationOf(hash: string | null): StoredInvitation | undefined {
		return this.#invitations.get(hash);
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
		const found = this.#invitations.get(invitation);
		if (found?.access === 'link' && !this.#members.has(found.person)) return 'notMember';
		return found ? invitationDenial(found, time) : 'invitationUnknown';
	}

	/** Whether a later slot may link a device that presents this invitation to an existing person. */
	mayBeLinked(device: string, invitation: string | null): boolean {
		const own = this.ownPersonOf(device);
		if (invitation === null || this.personOf(device) !== own || this.#find(own)) return false;
		const found = this.#invitations.get(invitation);
		return found === undefined || (found.access === 'link' && found.usedBy === null);
	}

	hasSpoken(person: string): boolean {
		return (this.#find(person)?.messages ?? 0) > 0;
	}

	/** Whether the person has redeemed an invitation and has not been revoked. */
	isMember(person: string): boolean {
		return this.#members.has(person);
	}

	/** Whether the person is a member, or has written at least `regularMessages` messages. */
	isRegular(person: string): boolean {
		return this.#members.has(person) || (this.#guests.get(person)?.messages ?? 0) >= regularMessages;
	}

	countMessage(person: string): void {
		const known = this.#find(person);
		if (known && known.messages < regularMessages) known.messages++;
	}

	/** Whether the person joined with a gateway invitation, and may therefore act for many users. */
	isGateway(person: string): boolean {
		return this.#gateways.has(person);
	}

	/** Whether a name is the program's, is retired, or belongs to a different person. */
	isTaken(nameKey: string, person: string): boolean {
		if (nameKey === programNameKey || this.#names.isRetired(nameKey)) return true;
		return (this.ownerOf(nameKey) ?? person) !== person;
	}

	/** Whether a session may still write. Its rights may have been revoked since it was opened. */
	mayWrite(writer: Writer): boolean {
		if (!('person' in writer)) return writer.kind === 'unchecked';
		const {device, person, standing} = writer;
		if (this.personOf(device) !== person) return false;
		if (standing === 'none' && !this.#members.has(person)) return false;
		return writer.kind === 'load' || this.ownerOf(writer.nameKey) === person;
	}

	/** Returns a recent denial by its request key, so that a retry needs no further slot. */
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
		const asker = this.#askerOf(opener);
		const name = this.statusOf(opener.nameKey, this.personOf(opener.device), time);
		const grant = authorize(opener, {
			asker,
			name,
			invitation: this.#invitations.get(opener.invitation),
			time,
		});
		if (typeof grant === 'string') return grant;
		const {person} = grant;
		this.#keep(person);
		if (grant.effect === 'none') {
			if (opener.claimsName) this.#names.onUsed(person, toName(opener, nick));
			return undefined;
		}

		const claimed = grant.effect === 'redeem' ? grant.invitation.name : toName(opener, nick);
		if (this.#hasTwin(claimed, time)) return 'nameTaken';
		if (grant.effect === 'redeem') {
			const {invitation} = grant;
			// If the clock was set back, the name may have been claimed while its invitation seemed to have
			// expired.
			if ((this.ownerOf(invitation.name.key) ?? person) !== person) return 'nameTaken';
			this.#invitations.redeem(invitation, person);
			if (invitation.access === 'gateway') this.#gateways.add(person);
			this.#admit(person);
		}

		this.#setNick(person, claimed);
		return undefined;
	}

	/** Like `open`, for the rename with the key `request`. A copy of a recent one only opens a session. */
	rename(request: string, opener: Opener, nick: string, time: number): Denial | undefined {
		const {intent, ...withoutIntent} = opener;
		if (this.#recentRenames.includes(request)) return this.open(withoutIntent, nick, time);
		const denial = this.open(opener, nick, time);
		if (!denial) this.#recentRenames = [...this.#recentRenames, request].slice(-maxRecentRenames);
		return denial;
	}

	#askerOf({device, standing}: DeviceSender): Asker {
		const person = this.personOf(device);
		if (person === '') return {kind: 'removed'};
		const known = this.#find(person);
		const kind = this.#members.has(person) ? 'member' : nonMemberKinds[standing];
		return {kind, person, hasNick: known !== undefined, renames: known?.renames ?? 0};
	}

	/** Returns whether a name is the person's own, free or taken at `time`. A reserved name counts as taken. */
	statusOf(nameKey: string, person: string, time: number): 'own' | 'free' | 'taken' {
		if (this.isTaken(nameKey, person)) return 'taken';
		if (this.ownerOf(nameKey) === person) return 'own';
		return this.#invitations.reserves(({key}) => key === nameKey, time) ? 'taken' : 'free';
	}

	/** Whether a twin of this name is owned, retired, or reserved at `time`; see `areTwins`. */
	#hasTwin(name: Name, time: number): boolean {
		return this.#names.hasTwin(name) || this.#invitations.reserves(other => areTwins(name, other), time);
	}

	/** Records an invitation issued at `time`. One for a new member replaces any earlier one for that name. */
	invite(request: InviteRequest, time: number): Denial | undefined {
		const {access, invitation: hash, nameKey, validForMs} = request;
		if (this.#invitations.get(hash)) return 'invitationUsed';
		if (access === 'recovery') return this.#recover(request, time);
		const name = toName(request, request.nick);
		if (access !== 'read') {
			if (nameKey === programNameKey || this.#hasTwin(name, time)) return 'nameTaken';
			if (this.ownerOf(nameKey) !== undefined) return 'nameOwned';
			if (this.#names.isRetired(nameKey) && !request.reissues) return 'nameRetired';
			this.#invitations.remove(this.#invitations.issuedFor(nameKey).filter(each => each.access !== 'read'));
		}

		this.#invitations.add({hash, madeAt: time, validForMs, usedBy: null, access, name});
		const {device, inviter, inviterKey, inviterSpelling} = request;
		// The invitation stands even if the operator's nick is denied.
		if (inviter !== undefined && inviterKey !== undefined)
			this.open(
				{
					device,
					standing: 'secret',
					nameKey: inviterKey,
					...(inviterSpelling && {spelling: inviterSpelling}),
					claimsName: true,
					invitation: null,
				},
				inviter,
				time,
			);
		return undefined;
	}

	/**
	 * Removes all devices and links of the owner of a name, and records a link with which they can return. A
	 * thief may have renamed them, so the name becomes their nick again, and they get their renames back.
	 */
	#recover({invitation: hash, nameKey, validForMs}: InviteRequest, time: number): Denial | undefined {
		const person = this.ownerOf(nameKey);
		if (person === undefined) return 'nameUnknown';
		this.#admit(person);
		this.#members.get(person)!.renames = 0;
		this.#names.setNick(person, this.#names.namesOf(person).find(({key}) => key === nameKey)!);
		this.rosterVersion++;
		this.#devices.removeAll(person);
		this.#invitations.remove(this.#invitations.linksOf(person));
		this.#invitations.add({
			hash,
			madeAt: time,
			validForMs,
			usedBy: null,
			access: 'link',
			person,
			madeBy: null,
		});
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
		if (this.#invitations.get(hash)) return 'invitationUsed';
		if (this.devicesOf(person).length >= maxDevices) return 'tooManyDevices';
		// The next device will not have the secret, so it can only get in as a member.
		if (standing === 'secret') this.#admit(person);
		if (!this.#members.has(person) && this.#devices.retiredCount >= maxRetiredDevices) return 'notMember';
		this.#invitations.add({
			hash,
			madeAt: time,
			validForMs: linkValidForMs,
			usedBy: null,
			access: 'link',
			person,
			madeBy: device,
		});
		return undefined;
	}

	/** Redeems the link with this hash at `time`, which makes `device` a device of the person that it names. */
	addDevice(device: string, name: string, hash: string | null, time: number): Denial | undefined {
		const own = this.personOf(device);
		if (own === '') return 'deviceRemoved';
		const link = this.#invitations.get(hash);
		if (link?.access !== 'link') return 'invitationUnknown';
		// A device that joins again with its link, or with another of its person, changes nothing.
		if (link.person === own) return undefined;
		const denial =
			invitationDenial(link, time) ??
			(this.#find(own) ? 'deviceTaken' : this.#devices.add(link.person, {id: device, name, addedAt: time}));
		if (denial) return denial;
		this.#invitations.redeem(link, device);
		this.version++;
		return undefined;
	}

	/** Removes the device `removed` of the sender's own person, and voids the unused links that it made. */
	removeDevice(sender: DeviceSender, removed: string): Denial | undefined {
		const person = this.personOf(sender.device);
		const denial = this.#changeDenial(sender) ?? this.#devices.remove(person, removed);
		if (denial) return denial;
		const links = this.#invitations.linksOf(person);
		this.#invitations.remove(links.filter(({madeBy, usedBy}) => madeBy === removed && usedBy === null));
		this.#onRemoval();
		return undefined;
	}

	/** Returns why a device may not change the devices of its person, or undefined if it may. */
	#changeDenial(sender: DeviceSender): Denial | undefined {
		const asker = this.#askerOf(sender);
		if (asker.kind === 'removed') return 'deviceRemoved';
		if (asker.kind === 'uninvited') return 'notMember';
		return asker.hasNick ? undefined : 'noName';
	}

	#onRemoval(): void {
		this.version++;
		this.removalCount++;
	}

	#admit(person: string): void {
		if (this.#members.has(person)) return;
		this.version++;
		this.rosterVersion++;
		this.#members.set(person, this.#guests.get(person) ?? {messages: 0, renames: 0});
		this.#guests.delete(person);
	}

	/**
	 * Cancels the invitations for a name, removes its owner, and retires their names. Without `detaches`, as in
	 * logs before `lastingChangesLogVersion`, their first device keeps their id.
	 */
	revoke(nameKey: string, detaches = true): Denial | undefined {
		const owner = this.ownerOf(nameKey);
		const invitations = this.#invitations.issuedFor(nameKey);
		if (owner === undefined && invitations.length === 0) return 'nameUnknown';
		this.#invitations.remove(invitations);
		if (owner !== undefined) {
			for (const {key} of this.#names.namesOf(owner))
				this.#invitations.remove(this.#invitations.issuedFor(key).filter(({usedBy}) => usedBy === owner));
			this.#names.retire(owner);
			if (detaches) this.#devices.detach(owner);
			this.#forget(owner);
		}

		this.#onRemoval();
		return undefined;
	}

	/**
	 * Detaches the devices of a person who was revoked without that, and frees any name that they have taken
	 * since. It spares a person who has become a member again.
	 */
	detachRevoked(person: string): void {
		if (this.#members.has(person)) return;
		this.#devices.detach(person);
		this.#forget(person);
		this.#onRemoval();
	}

	#find(person: string): Person | undefined {
		return this.#members.get(person) ?? this.#guests.get(person);
	}

	/** Marks a guest as recently seen, which moves them to the back of the eviction order. */
	#keep(person: string): void {
		const known = this.#guests.get(person);
		if (!known) return;
		this.#guests.delete(person);
		this.#guests.set(person, known);
	}

	#setNick(person: string, name: Name): void {
		const known = this.#find(person);
		if (!known) this.#guests.set(person, {messages: 0, renames: 0});
		else if (this.#names.namesOf(person).length > 0) {
			if (this.ownerOf(name.key) !== person) known.renames++;
			this.#renamed.delete(person);
			this.#renamed.add(person);
		}

		this.#names.setNick(person, name);
		this.version++;
		this.#onNamesChanged(person);
		if (this.#guests.size > maxGuests) this.#forget(this.#quietestGuest());
	}

	/**
	 * Returns the guest to evict: the one with the fewest messages, and among those the least recently seen.
	 */
	#quietestGuest(): string {
		let quietest = firstKey(this.#guests);
		let fewest = regularMessages;
		let remaining = this.#guests.size - maxRecentGuests;
		for (const [person, {messages}] of this.#guests) {
			if (remaining-- === 0 || fewest === 0) break;
			if (messages >= fewest) continue;
			quietest = person;
			fewest = messages;
		}

		return quietest;
	}

	#onNamesChanged(person: string): void {
		if (this.#members.has(person) || this.#renamed.has(person)) this.rosterVersion++;
		else this.guestsVersion++;
	}

	#forget(person: string): void {
		this.#onNamesChanged(person);
		this.#names.release(person);
		this.#invitations.remove(this.#invitations.linksOf(person));
		this.#members.delete(person);
		this.#guests.delete(person);
		this.#gateways.delete(person);
		this.#renamed.delete(person);
		this.#devices.forget(person);
	}
}

const nonMemberKinds = {secret: 'operator', open: 'admitted', none: 'uninvited'} as const;

const toName = ({nameKey: key, spelling}: Opener | InviteRequest, nick: string): Name =>
	spelling === undefined ? {key, nick} : {key, nick, spelling};

const toRow = ([person, {messages, renames}]: readonly [string, Person]): PersonRow => [
	person,
	messages,
	renames,
];
const fromRow = ([person, messages, renames]: PersonRow): [string, Person] => [person, {messages, renames}];

const firstKey = (map: ReadonlyMap<string, unknown>): string => map.keys().next().value!;
