import type {Replica, ReplicaId, Slot} from '../../consensus/index.ts';

/** What replicas have said in their latest heartbeats, and with which storage. */
export type HeardReplicas = ReadonlyMap<
	ReplicaId,
	{readonly storageId: string; readonly deliveredSlot: Slot}
>;

type HeartbeatsOptions = {
	/** For how long a heartbeat counts. */
	readonly electionTimeoutMs: number;
	/** Undefined while nothing is received from a peer. */
	readonly senderOf: (peer: ReplicaId) => {readonly storageId: string} | undefined;
	/** Milliseconds of a monotonic clock. */
	readonly now: () => number;
};

/** Knows which peers answer, and how far they are. */
export class Heartbeats {
	readonly #options: HeartbeatsOptions;
	readonly #latest = new Map<
		ReplicaId,
		{readonly storageId: string; readonly deliveredSlot: Slot; readonly atMs: number}
	>();

	constructor(options: HeartbeatsOptions) {
		this.#options = options;
	}

	add(from: ReplicaId, deliveredSlot: Slot): void {
		const {senderOf, now} = this.#options;
		const storageId = senderOf(from)?.storageId;
		if (storageId !== undefined) this.#latest.set(from, {storageId, deliveredSlot, atMs: now()});
	}

	clear(): void {
		this.#latest.clear();
	}

	/** How far a replica was when it was heard last. */
	slotOf(id: ReplicaId): Slot | undefined {
		return this.#latest.get(id)?.deliveredSlot;
	}

	/** Peers from which heartbeats arrive. One that has just ended may come back with other storage. */
	get heard(): HeardReplicas {
		const {now, electionTimeoutMs, senderOf} = this.#options;
		const since = now() - electionTimeoutMs;
		const heard = [...this.#latest].filter(
			([id, {storageId, atMs}]) => atMs > since && senderOf(id)?.storageId === storageId,
		);
		return new Map(heard);
	}
}

/** Voters from which heartbeats arrive, and this replica if it has a vote. */
export function activeVoters<Command>(
	{voters, options}: Replica<Command>,
	heard: HeardReplicas,
): readonly ReplicaId[] {
	return voters.configuration.voters.flatMap(({id, storageId}) => {
		const present = id === options.id ? options.storageId : heard.get(id)?.storageId;
		return present === storageId ? [id] : [];
	});
}
