import type {OldChange, OldMembersState, OldOpening} from './codec.ts';

const maxNames = 4;
const maxStrangers = 5000;
const maxNewcomers = 1000;
const regularMessages = 8;
const maxInvitations = 1000;
const maxDevices = 8;
const maxLinks = 4;
const maxUnlinked = 1000;
const maxRetiredDevices = 10_000;
const linkValidForMs = 3_600_000;

type Name = OldMembersState['members'][number][2];
type Person = {names: Name[]; messages: number};
type Devices = OldMembersState['devices']['people'][number];
type Link = Devices['links'][number];
type Validity = Pick<Link, 'madeAt' | 'validForMs' | 'usedBy'>;
type Invitation = Validity & {access: 'write' | 'read' | 'gateway'; nameKey: string};

/** The parameters with which a session was opened. */
export type OldRights = Pick<OldOpening, 'device' | 'isTrusted' | 'nameKey'> & {readonly person: string};

/**
 * The membership rules of log version 18, which must never change. A log records requests but not their
 * outcome, so only these rules can tell who was a member. Methods return whether a request was granted.
 */
export class OldMembers {
	readonly members = new Map<string, Person>();
	/** The people who own a name but are not members, least recently seen first. */
	readonly strangers = new Map<string, Person>();
	readonly invitations = new Map<string, Invitation>();
	/** The devices and links of the people who have made a link. */
	readonly devices: Map<string, Devices>;
	readonly gateways: Set<string>;
	readonly renamed: Set<string>;
	/** The removed first devices. `unlinked` has the other removed devices. */
	readonly retired: Set<string>;
	readonly unlinked: Set<string>;
	readonly #nameOwners = new Map<string, string>();
	readonly #deviceOwners = new Map<string, string>();

	constructor(from?: OldMembersState) {
		this.devices = new Map(from?.devices.people.map(entry => [entry.person, entry]));
		this.gateways = new Set(from?.gateways);
		this.renamed = new Set(from?.renamed);
		this.retired = new Set(from?.devices.retired);
		this.unlinked = new Set(from?.devices.unlinked);
		for (const {person, devices} of this.devices.values())
			for (const {id} of devices) this.#deviceOwners.set(id, person);
		for (const [hash, access, madeAt, validForMs, nameKey, usedBy] of from?.invitations ?? [])
			this.invitations.set(hash, {access, madeAt, validForMs, nameKey, usedBy});
		for (const group of ['members', 'strangers'] as const)
			for (const [person, messages, ...names] of from?.[group] ?? []) {
				this[group].set(person, {names, messages});
				for (const [key] of names) this.#nameOwners.set(key, person);
			}
	}

	/** Returns the person that a device acts as, or '' if the device was removed. */
	personOf(device: string): string {
		if (this.retired.has(device) || this.unlinked.has(device)) return '';
		return this.#deviceOwners.get(device) ?? device;
	}

	isRegular(person: string): boolean {
		return this.members.has(person) || this.strangers.get(person)?.messages === regularMessages;
	}

	countMessage(person: string): void {
		const known = this.#find(person);
		if (known && known.messages < regularMessages) known.messages++;
	}

	mayWrite({device, isTrusted, nameKey, person}: OldRights): boolean {
		if (this.personOf(device) !== person) return false;
		return (isTrusted || this.members.has(person)) && !this.#isTaken(nameKey, person);
	}

	open(opening: OldOpening, at: number): boolean {
		const {claimsName, device, intent, invitation: hash, isTrusted, nameKey} = opening;
		const person = this.personOf(device);
		const known = this.#find(person);
		const invitation = this.invitations.get(hash ?? '');
		const canJoin = invitation && invitation.access !== 'read' && isValid(invitation, at);
		const mustJoin = !isTrusted && !this.members.has(person);
		if (person === '' || (mustJoin && !canJoin) || this.#isTaken(nameKey, person)) return false;
		if ((mustJoin || !known) && (this.#findLink(hash)?.owner.person ?? person) !== person) return false;
		if (intent === 'ownName' && known && this.#nameOwners.get(nameKey) !== person) return false;
		if (canJoin) {
			invitation.usedBy = person;
			if (invitation.access === 'gateway') this.gateways.add(person);
			this.#admit(person);
		}

		if (claimsName || mustJoin) this.#claim(person, opening);
		else if (this.strangers.delete(person)) this.strangers.set(person, known!);
		return true;
	}

	change({change, device, nameKey = ''}: OldChange, at: number): boolean {
		const person = this.personOf(device);
		if ('standing' in change && !(change.standing === 'none' ? this.members.has(person) : this.#find(person)))
			return false;
		switch (change.type) {
			case 'invite': {
				const {access, invitation: hash, validForMs} = change;
				const validity = {madeAt: at, validForMs, usedBy: null};
				if (access === 'recovery') return this.#recover(nameKey, {hash, madeBy: '', ...validity});
				this.invitations.set(hash, {access, nameKey, ...validity});
				dropOldest(this.invitations, maxInvitations);
				return true;
			}
			case 'link': {
				const {invitation: hash, standing} = change;
				const own = this.#devicesOf(person);
				if (this.gateways.has(person) || this.#isInvitation(hash) || own.devices.length >= maxDevices)
					return false;
				if (standing === 'secret') this.#admit(person);
				if (!this.members.has(person) && this.retired.size >= maxRetiredDevices) return false;
				const link = {hash, madeBy: device, madeAt: at, validForMs: linkValidForMs, usedBy: null};
				this.devices.set(person, {...own, links: [...own.links, link].slice(-maxLinks)});
				return true;
			}
			case 'addDevice': {
				const found = this.#findLink(change.invitation);
				if (person === '' || !found) return false;
				const {owner, link} = found;
				if (owner.person === person) return true;
				if (!isValid(link, at) || this.#find(person) || owner.devices.length >= maxDevices) return false;
				owner.devices.push({id: device, name: change.name, addedAt: at});
				link.usedBy = device;
				this.#deviceOwners.set(device, owner.person);
				return true;
			}
			case 'removeDevice': {
				const own = this.#devicesOf(person);
				if (own.devices.length === 1 || !own.devices.some(({id}) => id === change.removed)) return false;
				this.#removeDevice(own, change.removed);
				return true;
			}
			default:
				return change.type === 'revoke' && this.#revoke(nameKey);
		}
	}

	#recover(nameKey: string, link: Link): boolean {
		const person = this.#nameOwners.get(nameKey);
		if (person === undefined || this.#isInvitation(link.hash)) return false;
		this.#admit(person);
		const own = this.#devicesOf(person);
		for (const {id} of own.devices) this.#removeDevice(own, id);
		this.devices.set(person, {...own, links: [link]});
		return true;
	}

	#removeDevice(own: Devices, device: string): void {
		own.devices = own.devices.filter(({id}) => id !== device);
		own.links = own.links.filter(({madeBy, usedBy}) => madeBy !== device || usedBy !== null);
		this.#deviceOwners.delete(device);
		(device === own.person ? this.retired : this.unlinked).add(device);
		dropOldest(this.unlinked, maxUnlinked);
	}

	#revoke(nameKey: string): boolean {
		const owner = this.#nameOwners.get(nameKey);
		const invitations = [...this.invitations].filter(([, {nameKey: invited, usedBy}]) =>
			owner === undefined || usedBy === null ? invited === nameKey : usedBy === owner,
		);
		if (owner) this.#forget(owner);
		for (const [hash, {usedBy}] of invitations) {
			if (usedBy) this.#forget(usedBy);
			this.invitations.delete(hash);
		}

		return owner !== undefined || invitations.length > 0;
	}

	#claim(person: string, {nameKey, nick, intent}: OldOpening): void {
		const people = this.members.has(person) ? this.members : this.strangers;
		const {names: before = [], messages = 0} = people.get(person) ?? {};
		const owned = before.find(([key]) => key === nameKey);
		const isNick = intent === 'rename' || before.length === 0;
		const names = before
			.filter(name => name !== owned)
			.map(([key, text, kind]): Name => [key, text, isNick && kind === 'nick' ? 'former' : kind]);
		if (names.length === maxNames) {
			const oldest = names.findIndex(([, , kind]) => kind !== 'nick');
			for (const [key] of names.splice(oldest, 1)) this.#nameOwners.delete(key);
		}

		names.push(isNick ? [nameKey, nick, 'nick'] : (owned ?? [nameKey, nick, 'alias']));
		if (isNick && before.length > 0) {
			this.renamed.delete(person);
			this.renamed.add(person);
		}

		people.delete(person);
		people.set(person, {names, messages});
		this.#nameOwners.set(nameKey, person);
		if (this.strangers.size <= maxStrangers) return;
		const candidates = [...this.strangers].slice(0, -maxNewcomers);
		const [quietest] = candidates.reduce((a, b) => (b[1].messages < a[1].messages ? b : a));
		this.#forget(quietest);
	}

	#admit(person: string): void {
		this.members.set(person, this.#find(person) ?? {names: [], messages: 0});
		this.strangers.delete(person);
	}

	#forget(person: string): void {
		for (const [key] of this.#find(person)?.names ?? []) this.#nameOwners.delete(key);
		for (const {id} of this.#devicesOf(person).devices) this.#deviceOwners.delete(id);
		for (const table of [this.members, this.strangers, this.gateways, this.renamed, this.devices])
			table.delete(person);
	}

	#find(person: string): Person | undefined {
		return this.members.get(person) ?? this.strangers.get(person);
	}

	#devicesOf(person: string): Devices {
		const devices = this.personOf(person) === person ? [{id: person, name: '', addedAt: 0}] : [];
		return this.devices.get(person) ?? {person, devices, links: []};
	}

	#findLink(hash: string | null) {
		for (const owner of this.devices.values())
			for (const link of owner.links) if (link.hash === hash) return {owner, link};
		return undefined;
	}

	#isInvitation(hash: string): boolean {
		return this.invitations.has(hash) || this.#findLink(hash) !== undefined;
	}

	/** Whether a name is somebody else's, or is `system`. */
	#isTaken(nameKey: string, person: string): boolean {
		return nameKey === 'systern' || (this.#nameOwners.get(nameKey) ?? person) !== person;
	}
}

const isValid = ({madeAt, validForMs, usedBy}: Validity, at: number): boolean =>
	usedBy === null && Math.abs(at - madeAt) <= validForMs;

/** Removes the first entry of a table that has grown beyond its limit. */
export function dropOldest(table: Set<string> | Map<string, unknown>, limit: number): void {
	if (table.size > limit) table.delete(table.keys().next().value!);
}
