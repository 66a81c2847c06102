import type {Socket} from 'node:net';
import {networksOf} from './local-address.ts';

/**
 * A node in the usage tree: the total weight of the connections below it, and its subgroups, oldest first.
 */
type Group = {places: number; readonly parts: Map<string, Group>};

type Holder = {
	readonly socket: Socket;
	/** The connection's path in the usage tree: its user or its networks, followed by its own key. */
	readonly path: readonly string[];
	places: number;
	release: (reason: string) => void;
};

/**
 * Limits the total weight of a server's connections, and shares it fairly so that no client can lock out the
 * others. Over the limit, a connection is evicted from the heaviest user or network, descending into the
 * heaviest subgroup at each level. Ties go to the oldest.
 */
export class ConnectionQuota {
	readonly #limit: number;
	readonly #onTooMany: (address: string) => void;
	readonly #all: Group = {places: 0, parts: new Map()};
	readonly #holders = new Map<string, Holder>();

	/** `onTooMany` is called with the address of each evicted connection. */
	constructor(limit: number, onTooMany: (address: string) => void = () => {}) {
		this.#limit = limit;
		this.#onTooMany = onTooMany;
	}

	/** Charges a new connection to its network. Call it for every TCP connection, before the TLS handshake. */
	add(socket: Socket): void {
		const key = keyOf(socket);
		this.#remove(key);
		const path = [...networksOf(socket.remoteAddress), key];
		this.#holders.set(key, {socket, path, places: 0, release: () => socket.destroy()});
		socket.once('close', () => {
			if (this.#holders.get(key)?.socket === socket) this.#remove(key);
		});
		this.resize(socket, 1);
	}

	/**
	 * Charges a connection to `owner`, a user or a list of networks, from now on. `release` closes it on
	 * eviction.
	 */
	assign(socket: Socket, owner: readonly string[], release: Holder['release']): void {
		const key = keyOf(socket);
		const holder = this.#holders.get(key);
		if (!holder) return;
		holder.release = release;
		const path = [...owner, key];
		if (path.join() === holder.path.join()) return;
		this.#remove(key);
		this.#holders.set(key, {...holder, path, places: 0});
		this.resize(socket, holder.places);
	}

	free(socket: Socket): void {
		this.#remove(keyOf(socket));
	}

	/**
	 * Sets the weight of a connection, which grows with the memory that it holds, and evicts connections if
	 * necessary.
	 */
	resize(socket: Socket, places: number): void {
		const holder = this.#holders.get(keyOf(socket));
		if (!holder || holder.places === places) return;
		this.#count(holder.path, places - holder.places);
		holder.places = places;
		while (this.#all.places > this.#limit) this.#evict();
	}

	#evict(): void {
		let name = '';
		for (let group = this.#all; group.parts.size > 0; group = group.parts.get(name)!) name = largestOf(group);
		const {release} = this.#holders.get(name)!;
		this.#remove(name);
		this.#onTooMany(name.split(' ')[0]!);
		release('too many connections: try another replica');
	}

	#remove(key: string): void {
		const holder = this.#holders.get(key);
		if (!holder) return;
		this.#holders.delete(key);
		this.#count(holder.path, -holder.places);
	}

	#count(path: readonly string[], places: number): void {
		let group = this.#all;
		group.places += places;
		for (const name of path) {
			const part = group.parts.get(name) ?? {places: 0, parts: new Map()};
			part.places += places;
			if (part.places === 0) {
				group.parts.delete(name);
				return;
			}

			group.parts.set(name, part);
			group = part;
		}
	}
}

/** Identifies a connection by its remote endpoint, because TLS wraps the socket in a different object. */
const keyOf = ({remoteAddress, remotePort}: Socket): string => `${remoteAddress} ${remotePort}`;

function largestOf({parts}: Group): string {
	let largest = '';
	let most = 0;
	for (const [name, {places}] of parts) {
		if (places <= most) continue;
		largest = name;
		most = places;
	}

	return largest;
}
