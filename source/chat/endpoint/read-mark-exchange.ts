import {isDeepStrictEqual} from 'node:util';
import type {PeopleReadMarks, ReadMarks} from '../protocol/events.ts';
import {maxReaders, maxReadMarks} from '../protocol/read-marks-codec.ts';
import type {Members} from '../state/members.ts';
import type {ClientConnection} from './client-connection.ts';

const publishIntervalMs = 3000;

type ReadMarkExchangeOptions = {
	/** Sends the changed read marks to the other replicas. */
	readonly sendToPeers: (event: 'readMarks', marks: PeopleReadMarks) => void;
	/** Persists all read marks. Never called again before the previous promise has resolved. */
	readonly saveReadMarks: (marks: PeopleReadMarks) => Promise<void>;
	readonly chat: () => {readonly members: Members};
};

/**
 * Synchronizes each person's read marks and joined rooms across devices and replicas. Marks only increase, so
 * merging is commutative and idempotent and does not need the replicated log.
 */
export class ReadMarkExchange {
	readonly #options: ReadMarkExchangeOptions;
	readonly #marks = new Map<string, ReadMarks>();
	readonly #changed = new Set<string>();
	#publishedAt = Number.NEGATIVE_INFINITY;
	#isPublishing = false;
	/** The read marks most recently sent to each connection. */
	readonly #sent = new WeakMap<ClientConnection, ReadMarks>();

	constructor(options: ReadMarkExchangeOptions) {
		this.#options = options;
	}

	get all(): PeopleReadMarks {
		return [...this.#marks];
	}

	/**
	 * Merges read marks from a client, a peer or the saved file. New marks are forwarded whatever their source,
	 * because not every pair of replicas may be connected.
	 */
	add(people: PeopleReadMarks): void {
		for (const [person, marks] of people) {
			// A removed device has no person.
			if (person === '') continue;
			const before = this.#marks.get(person) ?? [];
			const merged = merge(before, marks);
			if (isDeepStrictEqual(merged, before)) continue;
			this.#marks.set(person, merged);
			this.#changed.add(person);
			if (this.#marks.size > maxReaders) this.#evictReaders();
		}
	}

	/** Sends and saves changed read marks. Call periodically; `now` is in milliseconds on a monotonic clock. */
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
	 * Evicts a tenth of the people: non-regulars first, since their identities are free to create, then those
	 * with the oldest marks. The order is deterministic; otherwise replicas would endlessly resend each other
	 * the entries they have just evicted.
	 */
	#evictReaders(): void {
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

/** Merges two sets of read marks, highest position first, so that truncation drops the least active rooms. */
function merge(one: ReadMarks, other: ReadMarks): ReadMarks {
	return Array.from(
		Map.groupBy([...one, ...other], ([room]) => room),
		([room, marks]): ReadMarks[number] => {
			const position = Math.max(...marks.map(mark => mark[1]));
			const changes = Math.max(...marks.map(mark => mark[2] ?? 0));
			return changes === 0 ? [room, position] : [room, position, changes];
		},
	)
		.sort(([a, first], [b, second]) => second - first || (a < b ? -1 : 1))
		.slice(0, maxReadMarks);
}
