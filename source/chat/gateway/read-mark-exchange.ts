import {isDeepStrictEqual} from 'node:util';
import type {PeopleReadMarks, ReadMarks} from '../protocol/events.ts';
import {maxReaders, maxReadMarks} from '../protocol/read-marks-codec.ts';
import type {Members} from '../state/members.ts';
import type {ClientConnection} from './client-connection.ts';

const publishIntervalMs = 3000;

type ReadMarkExchangeOptions = {
	/** Those that have changed. */
	readonly sendToPeers: (event: 'readMarks', marks: PeopleReadMarks) => void;
	/** All of them. Not called again before the promise resolves. */
	readonly saveReadMarks: (marks: PeopleReadMarks) => Promise<void>;
	readonly chat: () => {readonly members: Members};
};

/**
 * Knows what people have read, on all their devices. Marks only grow, so it does not matter in which order and how often
 * they arrive, and they need no place in the log.
 */
export class ReadMarkExchange {
	readonly #options: ReadMarkExchangeOptions;
	readonly #marks = new Map<string, ReadMarks>();
	readonly #changed = new Set<string>();
	#publishedAt = Number.NEGATIVE_INFINITY;
	#isPublishing = false;
	/** What each connection was sent last. */
	readonly #sent = new WeakMap<ClientConnection, ReadMarks>();

	constructor(options: ReadMarkExchangeOptions) {
		this.#options = options;
	}

	get all(): PeopleReadMarks {
		return [...this.#marks];
	}

	/** From a client, a peer or the file. What is new is passed on in any case, as not all replicas may hear each other. */
	add(people: PeopleReadMarks): void {
		for (const [person, marks] of people) {
			const before = this.#marks.get(person) ?? [];
			const merged = merge(before, marks);
			if (isDeepStrictEqual(merged, before)) continue;
			this.#marks.set(person, merged);
			this.#changed.add(person);
			if (this.#marks.size > maxReaders) this.#forgetSome();
		}
	}

	/** Sends what has changed. To be called at intervals. `now`: milliseconds of a steady clock. */
	publish(connections: Iterable<ClientConnection>, now = performance.now()): void {
		for (const connection of connections) if (connection.role === 'client') this.send(connection);
		if (this.#changed.size === 0 || this.#isPublishing || now - this.#publishedAt < publishIntervalMs) return;
		this.#publishedAt = now;
		const marks = this.all.filter(([person]) => this.#changed.has(person));
		this.#changed.clear();
		this.#options.sendToPeers('readMarks', marks);
		this.#isPublishing = true;
		void this.#options.saveReadMarks(this.all).finally(() => {
			this.#isPublishing = false;
		});
	}

	send(connection: ClientConnection): void {
		const marks = this.#marks.get(connection.visitor!.person);
		if (marks === undefined || marks === this.#sent.get(connection)) return;
		this.#sent.set(connection, marks);
		connection.socket.emit('readMarks', marks);
	}

	/**
	 * Forgets a tenth: those who have not read for the longest time, but strangers first, as they can be any number of people.
	 * All replicas forget the same people. Otherwise they would tell each other for ever what the other has just forgotten.
	 */
	#forgetSome(): void {
		const {members} = this.#options.chat();
		const people = Array.from(this.#marks, ([person, [latest]]) => ({
			person,
			position: latest![1],
			regular: Number(members.isRegular(person)),
		}));
		people.sort(
			(one, other) =>
				one.regular - other.regular || one.position - other.position || (one.person < other.person ? -1 : 1),
		);
		for (const {person} of people.slice(0, maxReaders / 10)) this.#marks.delete(person);
	}
}

/** The highest positions come first, as conversations without new messages are forgotten first. */
function merge(one: ReadMarks, other: ReadMarks): ReadMarks {
	const positions = new Map(one);
	for (const [room, position] of other) positions.set(room, Math.max(position, positions.get(room) ?? 0));
	return [...positions]
		.sort(([a, first], [b, second]) => second - first || (a < b ? -1 : 1))
		.slice(0, maxReadMarks);
}
