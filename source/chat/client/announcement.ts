import {isDeepStrictEqual} from 'node:util';
import type {Presence, ReadMarks} from '../protocol/events.ts';
import {decodePresence, maxPeoplePerClient} from '../protocol/presence-codec.ts';
import {decodeReadMarks, maxReadMarks} from '../protocol/read-marks-codec.ts';
import type {ReplicaConnection} from './connection.ts';

/** A gateway can change its list of people many times a second. */
const minIntervalMs = 1000;

/** A list that the replica has from this client. It is sent after each change, and again after each connection. */
class Announcement<Item> {
	readonly #name: 'presence' | 'readMarks';
	readonly #decode: (value: unknown) => readonly Item[] | undefined;
	readonly #maxItems: number;
	#items: readonly Item[] = [];
	#isSent = true;
	#sentAt = Number.NEGATIVE_INFINITY;

	/** `decode`: how the replica reads the list. */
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

	/** To be called at intervals. `now`: in milliseconds; Infinity when there is no later time. */
	sendIfDue(connection: ReplicaConnection, now: number): void {
		if (this.#isSent || now - this.#sentAt < minIntervalMs) return;
		// The replica would refuse the whole list because of one item that is invalid.
		const items = this.#items.flatMap(each => this.#decode([each]) ?? []).slice(0, this.#maxItems);
		this.#isSent = connection.emit(this.#name, items as never);
		this.#sentAt = now;
	}
}

export const announcePresence = () =>
	new Announcement<Presence>('presence', decodePresence, maxPeoplePerClient);
export const announceReadMarks = () =>
	new Announcement<ReadMarks[number]>('readMarks', decodeReadMarks, maxReadMarks);
