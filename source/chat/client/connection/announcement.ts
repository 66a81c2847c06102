import {isDeepStrictEqual} from 'node:util';
import {clientDecoders} from '../../model/protocol/client-codec.ts';
import type {Presence, ReadMarks} from '../../model/protocol/events.ts';
import {maxPeoplePerClient, maxReadMarks, strangerPacketBytes} from '../../model/protocol/limits.ts';
import type {ReplicaConnection} from './connection.ts';

/** The minimum time between updates, since a gateway's presence list can change many times per second. */
const minIntervalMs = 1000;
/** The maximum size of a presence list as JSON. The rest of the packet is for the event's name. */
const maxPresenceBytes = strangerPacketBytes - 32;

/** A list that the client sends to its replica, rate-limited, on every change and reconnect. */
class Announcement<Item> {
	readonly #name: 'presence' | 'readMarks';
	readonly #fit: (items: readonly Item[]) => readonly Item[];
	#items: readonly Item[] = [];
	#isSent = true;
	#sentAt = Number.NEGATIVE_INFINITY;

	/** `fit` cuts a list to the replica's limits. */
	constructor(name: 'presence' | 'readMarks', fit: (items: readonly Item[]) => readonly Item[]) {
		this.#name = name;
		this.#fit = fit;
	}

	set(items: readonly Item[]): void {
		if (isDeepStrictEqual(items, this.#items)) return;
		this.#items = items;
		this.#isSent = false;
	}

	onConnected(connection: ReplicaConnection, now: number): void {
		this.#isSent = this.#items.length === 0;
		this.#sentAt = Number.NEGATIVE_INFINITY;
		this.sendIfDue(connection, now);
	}

	/**
	 * Sends the list if it has changed. Call periodically with the time in milliseconds, or with Infinity to
	 * flush.
	 */
	sendIfDue(connection: ReplicaConnection, now: number): void {
		if (this.#isSent || now - this.#sentAt < minIntervalMs) return;
		// Drop invalid items, because a single one would make the replica reject the whole list.
		const valid = this.#items.flatMap(each => (clientDecoders[this.#name]([each]) ?? []) as readonly Item[]);
		this.#isSent = connection.emit(this.#name, this.#fit(valid) as never);
		this.#sentAt = now;
	}
}

const bytesOf = (value: unknown): number => Buffer.byteLength(JSON.stringify(value));
const largestFirst = (people: readonly Presence[]) =>
	people
		.map((entry, index) => ({entry, index, bytes: bytesOf(entry)}))
		.sort((one, other) => other.bytes - one.bytes);

/**
 * Cuts a presence list to one packet: first the rooms of the largest entries, and then the largest entries.
 */
function fitPresence(all: readonly Presence[]): readonly Presence[] {
	const people = all.slice(0, maxPeoplePerClient);
	let excess = bytesOf(people) - maxPresenceBytes;
	for (const {entry, index, bytes} of largestFirst(people)) {
		if (excess <= 0) return people;
		people[index] = {...entry, rooms: []};
		excess -= bytes - bytesOf(people[index]);
	}

	const kept = largestFirst(people);
	while (excess > 0) excess -= kept.shift()!.bytes + ','.length;
	return kept.map(({entry}) => entry);
}

export const announcePresence = () => new Announcement<Presence>('presence', fitPresence);
export const announceReadMarks = () =>
	new Announcement<ReadMarks[number]>('readMarks', marks => marks.slice(0, maxReadMarks));
