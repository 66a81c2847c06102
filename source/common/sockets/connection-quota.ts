import type {Socket} from 'node:net';
import {networksOf} from './local-address.ts';

/** A node of the usage tree: the total weight below it, and its subgroups, oldest first. */
type Group = {weight: number; readonly subgroups: Map<string, Group>};

type Holder = {
	readonly socket: Socket;
	/** The connection's path in the usage tree: its user or its networks, followed by its own key. */
	readonly path: readonly string[];
	weight: number;
	release: (reason: string) => void;
};

/**
 * Limits the total weight of a server's connections, and shares it fairly so that no client can lock out the
 * others. Over the limit, a connection is evicted from the heaviest user or network, descending into the
 * heaviest subgroup at each level. Ties go to the oldest.
 */
export class ConnectionQuota {
	readonly #limit: number;
	readonly #onEvicted: (address: string) => void;
	readonly #root: Group = {weight: 0, subgroups: new Map()};
	readonly #holders = new Map<string, Holder>();

	/** `onEvicted` is called with the address of each evicted connection. */
	constructor(limit: number, onEvicted: (address: string) => void = () => {}) {
		this.#limit = limit;
		this.#onEvicted = onEvicted;
	}

	/** Charges a new connection to its network. Call it for every TCP connection, before the TLS handshake. */
	add(socket: Socket): void {
		const key = keyOf(socket);
		this.#remove(key);
		const path = [...networksOf(socket.remoteAddress), key];
		this.#holders.set(key, {socket, path, weight: 0, release: () => socket.destroy()});
		socket.once('close', () => {
			if (this.#holders.get(key)?.socket === socket) this.#remove(key);
		});
		this.resize(socket, 1);
	}

	/** Moves a connection to `owner`, a user or a list of networks. `release` closes it on eviction. */
	assign(socket: Socket, owner: readonly string[], release: Holder['release']): void {
		const key = keyOf(socket);
		const holder = this.#holders.get(key);
		if (!holder) return;
		holder.release = release;
		const path = [...owner, key];
		if (path.join() === holder.path.join()) return;
		this.#remove(key);
		this.#holders.set(key, {...holder, path, weight: 0});
		this.resize(socket, holder.weight);
	}

	free(socket: Socket): void {
		this.#remove(keyOf(socket));
	}

	/** Sets a connection's weight, which grows with the memory that it holds. May evict connections. */
	resize(socket: Socket, weight: number): void {
		const holder = this.#holders.get(keyOf(socket));
		if (!holder || holder.weight === weight) return;
		this.#count(holder.path, weight - holder.weight);
		holder.weight = weight;
		while (this.#root.weight > this.#limit) this.#evict();
	}

	#evict(): void {
		let name = '';
		for (let group = this.#root; group.subgroups.size > 0; group = group.subgroups.get(name)!)
			name = heaviestOf(group);
		const {release} = this.#holders.get(name)!;
		this.#remove(name);
		this.#onEvicted(name.split(' ')[0]!);
		release('too many connections: try another replica');
	}

	#remove(key: string): void {
		const holder = this.#holders.get(key);
		if (!holder) return;
		this.#holders.delete(key);
		this.#count(holder.path, -holder.weight);
	}

	#count(path: readonly string[], weight: number): void {
		let group = this.#root;
		group.weight += weight;
		for (const name of path) {
			const subgroup = group.subgroups.get(name) ?? {weight: 0, subgroups: new Map()};
			subgroup.weight += weight;
			if (subgroup.weight === 0) {
				group.subgroups.delete(name);
				return;
			}

			group.subgroups.set(name, subgroup);
			group = subgroup;
		}
	}
}

/** Identifies a connection by its remote endpoint, because TLS wraps the socket in a different object. */
const keyOf = ({remoteAddress, remotePort}: Socket): string => `${remoteAddress} ${remotePort}`;

function heaviestOf({subgroups}: Group): string {
	let heaviest = '';
	let maxWeight = 0;
	for (const [name, {weight}] of subgroups) {
		if (weight <= maxWeight) continue;
		heaviest = name;
		maxWeight = weight;
	}

	return heaviest;
}
