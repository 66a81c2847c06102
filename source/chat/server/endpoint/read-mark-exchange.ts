import {mergeReadMarks, ReadMarkTable} from '../../model/people/read-mark-table.ts';
import type {DeviceReadMarks, ReadMarks} from '../../model/protocol/events.ts';
import type {Members} from '../../model/state/members.ts';
import type {Principal} from './admission.ts';
import type {ClientConnection} from './client-connection.ts';
import type {EndpointLimits} from './limits.ts';

const publishIntervalMs = 3000;
/** How far one update may raise a room's count of joins and leaves, so that nobody can exhaust the count. */
const maxNewChanges = 1000;

type Reader = Pick<Principal, 'device' | 'person'>;

type ReadMarkExchangeOptions = {
	readonly limits: Pick<EndpointLimits, 'readers'>;
	readonly sendToPeers: (event: 'readMarks', marks: DeviceReadMarks) => void;
	/** Persists all read marks. Never called again before the previous promise has resolved. */
	readonly saveReadMarks: (marks: DeviceReadMarks) => Promise<void>;
	readonly chat: () => {readonly members: Members};
	/** Returns the position of the last message in the log. */
	readonly lastPosition: () => number;
};

/**
 * Synchronizes each person's read marks and joined rooms across devices and replicas. Marks only increase, so
 * merging is commutative and idempotent and does not need the replicated log. They are kept by device and
 * merged when they are sent to a client, so the marks that a stolen device has set end with its removal.
 * Their key is `Members.ownPersonOf`, so a revocation also takes a device's own marks from it.
 */
export class ReadMarkExchange {
	readonly #options: ReadMarkExchangeOptions;
	readonly #marks: ReadMarkTable;
	readonly #changed = new Set<string>();
	#publishedAt = Number.NEGATIVE_INFINITY;
	/** The latest save, or undefined once it has ended. */
	#saving: Promise<void> | undefined;
	/** The devices' read marks that were most recently merged and sent to each connection. */
	readonly #sent = new WeakMap<ClientConnection, readonly ReadMarks[]>();

	constructor(options: ReadMarkExchangeOptions) {
		this.#options = options;
		this.#marks = new ReadMarkTable(options.limits.readers, () => options.chat().members);
	}

	get all(): DeviceReadMarks {
		return this.#marks.all;
	}

	/** Merges a client's read marks, after limiting them to values that later marks can exceed. */
	addFromClient(reader: Reader, marks: ReadMarks): void {
		// A removed device has no person.
		if (reader.person === '') return;
		const lastPosition = this.#options.lastPosition();
		const known = new Map(
			mergeReadMarks(...this.#marksOf(reader)).map(([room, , changes]) => [room, changes]),
		);
		const limited = marks.map(([room, position, changes = 0]) => {
			const limit = (known.get(room) ?? 0) + maxNewChanges;
			// Keep the parity, which tells whether the person is in the room.
			const count = changes <= limit ? changes : limit - ((changes - limit) % 2);
			return [room, Math.min(position, lastPosition), count] as const;
		});
		this.add([[this.#options.chat().members.ownPersonOf(reader.device), limited]]);
	}

	/**
	 * Merges read marks from a peer or the saved file. New marks are forwarded whatever their source,
	 * because not every pair of replicas may be connected.
	 */
	add(devices: DeviceReadMarks): void {
		for (const device of this.#marks.add(devices)) this.#changed.add(device);
	}

	/** Sends and saves changed read marks. Call periodically; `now` is in milliseconds on a monotonic clock. */
	publish(connections: Iterable<ClientConnection>, now: number): void {
		for (const connection of connections) if (connection.role === 'client') this.send(connection);
		if (this.#changed.size === 0 || this.#saving || now - this.#publishedAt < publishIntervalMs) return;
		this.#publishedAt = now;
		void this.flush();
	}

	/** Sends the changed read marks to the peers at once. Resolves when all marks are saved. */
	async flush(): Promise<void> {
		if (this.#changed.size === 0) return this.#saving;
		const marks = this.all.filter(([device]) => this.#changed.has(device));
		this.#changed.clear();
		this.#options.sendToPeers('readMarks', marks);
		const save = () => this.#options.saveReadMarks(this.all);
		const saving = (this.#saving?.then(save) ?? save()).finally(() => {
			if (this.#saving === saving) this.#saving = undefined;
		});
		this.#saving = saving;
		return saving;
	}

	send(connection: ClientConnection): void {
		const marks = this.#marksOf(connection.principal!);
		const sent = this.#sent.get(connection) ?? [];
		if (marks.every(each => sent.includes(each))) return;
		this.#sent.set(connection, marks);
		connection.socket.emit('readMarks', mergeReadMarks(...marks));
	}

	/** Returns the marks of each current device of a reader's person. */
	#marksOf({device, person}: Reader): readonly ReadMarks[] {
		const {members} = this.#options.chat();
		const linked = members.devicesOf(person).map(({id}) => id);
		return Array.from(new Set([device, ...linked]), id => this.#marks.get(members.ownPersonOf(id))).filter(
			marks => marks !== undefined,
		);
	}
}
