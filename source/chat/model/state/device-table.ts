import {nextHash} from '../../../replication/index.ts';
import {maxDevices} from './authorize.ts';
import type {Denial} from './types.ts';

/** How many removed devices, other than first devices, are remembered in order to explain their refusal. */
const maxUnlinked = 1000;

/** One of a person's devices. */
export type LinkedDevice = {
	/** The hash of the device's key; see `deviceIdOf`. */
	readonly id: string;
	/** The name that the device gave itself, or '' for a person's first device. */
	readonly name: string;
	/** When the device was added, in Unix milliseconds, or 0 for a person's first device. */
	readonly addedAt: number;
};

type Entry = {
	readonly person: string;
	readonly devices: readonly LinkedDevice[];
};

/** The serializable form of `DeviceTable`. */
export type DeviceTableState = {
	/** The people whose devices have changed. Everyone else has only their first device. */
	readonly people: readonly Entry[];
	/** The first devices that were removed. They are kept forever, because their ids are the ids of people. */
	readonly retired: readonly string[];
	/** The other devices that were removed most recently. */
	readonly unlinked: readonly string[];
	/** The devices of revoked people, each with the id that it now has as a person of its own. Kept forever. */
	readonly detached: ReadonlyArray<readonly [device: string, person: string]>;
};

export const noDevices: DeviceTableState = {people: [], retired: [], unlinked: [], detached: []};

/**
 * The part of the replicated state that maps devices to people. A person's id is the id of their first
 * device, unless that device was detached, and a device that is not linked is a person of its own. See
 * "People and their devices" in docs/chat-protocol.md.
 */
export class DeviceTable {
	readonly #entries = new Map<string, Entry>();
	/** The person of each device. */
	readonly #owners = new Map<string, string>();
	readonly #retired: Set<string>;
	readonly #unlinked: Set<string>;
	/** The own person of each detached device, and the reverse. */
	readonly #ownPeople: Map<string, string>;
	readonly #firstDevices: Map<string, string>;

	constructor({people, retired, unlinked, detached} = noDevices) {
		this.#ownPeople = new Map(detached);
		this.#firstDevices = new Map(detached.map(([device, person]) => [person, device]));
		this.#retired = new Set(retired);
		this.#unlinked = new Set(unlinked);
		for (const entry of people) this.#set(entry);
	}

	state(): DeviceTableState {
		return {
			people: [...this.#entries.values()],
			retired: [...this.#retired],
			unlinked: [...this.#unlinked],
			detached: [...this.#ownPeople],
		};
	}

	/** The number of first devices that were removed. */
	get retiredCount(): number {
		return this.#retired.size;
	}

	/** Returns the id of the person that a device acts as, or '' if the device was removed. */
	personOf(device: string): string {
		if (this.#retired.has(device) || this.#unlinked.has(device)) return '';
		return this.#owners.get(device) ?? this.ownPersonOf(device);
	}

	/** Returns the id that a device has as a person of its own, whether or not it acts as that person. */
	ownPersonOf(device: string): string {
		return this.#ownPeople.get(device) ?? device;
	}

	/** Returns a person's devices, oldest first. */
	devicesOf(person: string): readonly LinkedDevice[] {
		const first = this.#firstDeviceOf(person);
		const isOwnDevice = person !== '' && this.personOf(first) === person;
		return this.#entries.get(person)?.devices ?? (isOwnDevice ? [{id: first, name: '', addedAt: 0}] : []);
	}

	add(person: string, device: LinkedDevice): Denial | undefined {
		const devices = this.devicesOf(person);
		if (devices.length >= maxDevices) return 'tooManyDevices';
		this.#set({person, devices: [...devices, device]});
		return undefined;
	}

	/** Removes one of a person's devices, unless it is their last. */
	remove(person: string, device: string): Denial | undefined {
		const devices = this.devicesOf(person);
		if (!devices.some(({id}) => id === device)) return 'deviceUnknown';
		if (devices.length === 1) return 'lastDevice';
		this.#set({person, devices: devices.filter(({id}) => id !== device)});
		this.#markRemoved(person, device);
		return undefined;
	}

	removeAll(person: string): void {
		for (const {id} of this.devicesOf(person)) this.#markRemoved(person, id);
		this.#set({person, devices: []});
	}

	/** Drops a person's linked devices. A first device that was removed stays removed. */
	forget(person: string): void {
		this.#unindex(person);
		this.#entries.delete(person);
	}

	/**
	 * Gives each device of a person a new id as a person of its own, so that none becomes that person again.
	 */
	detach(person: string): void {
		for (const device of new Set([
			this.#firstDeviceOf(person),
			...this.devicesOf(person).map(({id}) => id),
		])) {
			const former = this.ownPersonOf(device);
			const next = nextHash(former, 'the next person of a detached device').slice(0, 32);
			this.#firstDevices.delete(former);
			this.#firstDevices.set(next, device);
			this.#ownPeople.set(device, next);
		}

		this.forget(person);
	}

	#firstDeviceOf(person: string): string {
		return this.#firstDevices.get(person) ?? person;
	}

	#markRemoved(person: string, device: string): void {
		(device === this.#firstDeviceOf(person) ? this.#retired : this.#unlinked).add(device);
		if (this.#unlinked.size > maxUnlinked) this.#unlinked.delete(this.#unlinked.values().next().value!);
	}

	#set(entry: Entry): void {
		const {person, devices} = entry;
		this.#unindex(person);
		this.#entries.set(person, entry);
		for (const {id} of devices) this.#owners.set(id, person);
	}

	#unindex(person: string): void {
		const {devices = []} = this.#entries.get(person) ?? {};
		for (const {id} of devices) this.#owners.delete(id);
	}
}
