import {isDeepStrictEqual} from 'node:util';
import {clientDecoders} from '../protocol/client-codec.ts';
import type {Presence, ReadMarks} from '../protocol/events.ts';
import {maxPeoplePerClient, maxReadMarks} from '../protocol/limits.ts';
import type {ReplicaConnection} from './connection.ts';

/** The minimum time between updates, since a gateway's presence list can change many times per second. */
const minIntervalMs = 1000;

/**
 * A list that the client publishes to its replica. It is resent, rate-limited, on every change and reconnect.
 */
class Announcement<Item> {
	readonly #name: 'presence' | 'readMarks';
	readonly #decode: (value: unknown) => readonly Item[] | undefined;
	readonly #maxItems: number;
	#items: readonly Item[] = [];
	#isSent = true;
	#sentAt = Number.NEGATIVE_INFINITY;

	/** `decode` is the replica's decoder for this list, used to filter out invalid items before sending. */
	constructor(
		name: 'presence' | 'readMarks',
		decode: (value: unknown) => readonly Item[] | undefined,
		maxItems: number,
	) {
		this.#name = name;
		this.#decode = decode;
		this.#maxItems = maxItems;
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
		const items = this.#items.flatMap(each => this.#decode([each]) ?? []).slice(0, this.#maxItems);
		this.#isSent = connection.emit(this.#name, items as never);
		this.#sentAt = now;
	}
}

export const announcePresence = () =>
	new Announcement<Presence>('presence', clientDecoders.presence, maxPeoplePerClient);
export const announceReadMarks = () =>
	new Announcement<ReadMarks[number]>('readMarks', clientDecoders.readMarks, maxReadMarks);
