import type {ReplicaId} from '../../consensus/index.ts';
import {addressOf, type ClusterConfig, type ReplicaAddress} from '../cluster.ts';
import type {Welcome} from '../protocol/events.ts';
import {connectTimeoutAfter, ReplicaConnection, type ServerEvent} from './connection.ts';
import {type Credentials, helloOf} from './credentials.ts';

export type ReplicaSelectorOptions = {
	/** The replicas that there are now. */
	readonly cluster: () => ClusterConfig;
	readonly credentials: Credentials;
	readonly via: ReplicaId;
	/** Connected to another replica: requests without a result must be sent again, to it. */
	readonly onConnected: (connection: ReplicaConnection, welcome: Welcome) => void;
	/** The connection is lost; the search for another replica has begun. */
	readonly onDisconnected: () => void;
	readonly onServerEvent: (event: ServerEvent) => void;
	/** `dialing`, `attempts` or `nextRoundAt` changed. */
	readonly onChange: () => void;
	/** A round found no better replica than the current one. */
	readonly onNoBetterReplica: () => void;
};

/** Pause after a round without success: exponential backoff with full jitter. */
const minRoundPauseMs = 50;
const maxRoundPauseMs = 2000;
/** After a connection that lasted less than this, the other replicas are tried first. */
const shortLivedMs = 1000;
/** Positions and sessions of the old cluster mean nothing in the new one, so a client cannot simply continue. */
const clusterReplaced =
	'the chat was restored from a backup, or replaced by another one: start this program again';

/**
 * Keeps a connection to one replica of the cluster. Replicas are tried in order
 * of id. Leaders follow each other in the same order, so after a failure of the
 * leader the first attempt usually finds the next one. The old connection is
 * closed only after a new one is open.
 */
export class ReplicaSelector {
	connection: ReplicaConnection | null = null;
	/** Why each replica that was tried in this search cannot be used; null if it answered. */
	readonly attempts = new Map<ReplicaId, string | null>();
	/** Start of the next round, on the clock of `tick`; null during a round. */
	nextRoundAt: number | null = null;
	readonly #options: ReplicaSelectorOptions;
	/** Why this person may not read the chat, by the replicas that have said so last. */
	readonly #denials = new Map<ReplicaId, string>();
	#candidate: ReplicaConnection | null = null;
	#round: ReplicaId[] = [];
	#requestedReplica: ReplicaId | null = null;
	#isSearching = false;
	#acceptsAnyReplica = true;
	#failedRounds = 0;
	#connectedAt = 0;
	#now = 0;
	#clusterId: string | null = null;
	#isClosed = false;

	constructor(options: ReplicaSelectorOptions) {
		this.#options = options;
	}

	start(): void {
		this.#isSearching = true;
		this.#beginRound(this.#options.via);
	}

	get dialing(): ReplicaAddress | null {
		return (this.#candidate && this.#addressOf(this.#candidate.id)) ?? null;
	}

	/** Why this person may not read the chat; null unless more than f replicas say so, as f may lie or be outdated. */
	get denial(): string | null {
		return this.#denials.size > this.#options.cluster().f ? [...this.#denials.values()].at(-1)! : null;
	}

	/** All replicas have failed since the last usable one. */
	get hasTriedAll(): boolean {
		return this.#failedRounds > 0;
	}

	/** Looks for another replica. It must reach a majority, unless `acceptsAnyReplica`. */
	search(acceptsAnyReplica: boolean): void {
		if (this.#isClosed) return;
		this.#acceptsAnyReplica = acceptsAnyReplica;
		if (this.#isSearching) return;
		this.#isSearching = true;
		this.attempts.clear();
		this.#beginRound(this.#idAfter(this.connection?.id ?? this.#options.via - 1));
	}

	/**
	 * Moves to this replica; without an id, to a new connection, usually to the next one. The current connection is kept
	 * until the new one is open.
	 */
	switchTo(wanted?: ReplicaId): void {
		if (this.#isClosed || (wanted !== undefined && this.connection?.id === wanted)) return;
		const id = wanted ?? this.#idAfter(this.connection?.id ?? this.#options.via - 1);
		this.#cancelCandidate();
		this.attempts.clear();
		this.#isSearching = true;
		this.#acceptsAnyReplica = true;
		this.nextRoundAt = null;
		this.#requestedReplica = id;
		// Without a connection the other replicas are tried as well.
		if (this.connection === null) this.#beginRound(id);
		else {
			this.#round = [id];
			this.#dialNext();
		}
	}

	/** Ends the search: the current replica works. */
	keepCurrent(): void {
		if (this.connection === null || this.#requestedReplica !== null) return;
		this.#failedRounds = 0;
		if (!this.#isSearching) return;
		this.#isSearching = false;
		this.nextRoundAt = null;
		this.#cancelCandidate();
	}

	/** Machines have come or gone: leaves the replica if it is one of those. */
	onReplicasChanged(): void {
		if (this.connection && !this.#addressOf(this.connection.id)) this.switchTo();
	}

	tick(now: number): void {
		this.#now = now;
		if (this.#isClosed || this.nextRoundAt === null || now < this.nextRoundAt) return;
		this.#beginRound(this.#idAfter(this.connection?.id ?? this.#options.via - 1));
	}

	close(): void {
		this.#isClosed = true;
		this.#cancelCandidate();
		this.connection?.close();
		this.connection = null;
	}

	/** Tries all replicas, the current one last: a new connection to it may work. */
	#beginRound(first: ReplicaId): void {
		this.nextRoundAt = null;
		this.#round = this.#allFrom(first);
		if (this.connection !== null && !this.#acceptsAnyReplica) this.#round.pop();
		this.#dialNext();
	}

	#dialNext(): void {
		if (this.#isClosed) return;
		const id = this.#round.shift();
		if (id === undefined) {
			this.#endRound();
			return;
		}

		const address = this.#addressOf(id);
		if (!address) {
			// It has left the cluster meanwhile.
			this.#dialNext();
			return;
		}

		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs: connectTimeoutAfter(this.#failedRounds),
			secret: this.#options.credentials.secret,
			hello: challenge => helloOf('client', this.#options.credentials, challenge, address.certificate),
			validateReplica: () => (this.#isOtherCluster(connection) ? 'it belongs to another cluster' : undefined),
			onWelcome: welcome => this.#onWelcome(connection, welcome),
			// Only the current connection is open: each other one is closed at its welcome, or when the next takes its place.
			onServerEvent: this.#options.onServerEvent,
			onClosed: (reason, isDenied) => {
				if (isDenied) this.#denials.set(connection.id, reason);
				else if (this.#isOtherCluster(connection)) this.#denials.set(connection.id, clusterReplaced);
				else this.#denials.delete(connection.id);
				this.#onClosed(connection, reason);
			},
		});
		this.#candidate = connection;
		this.#options.onChange();
	}

	#isOtherCluster({challenge}: ReplicaConnection): boolean {
		return this.#clusterId !== null && challenge !== null && challenge.cluster !== this.#clusterId;
	}

	#onWelcome(connection: ReplicaConnection, welcome: Welcome): void {
		this.attempts.set(connection.id, null);
		this.#denials.clear();
		this.#candidate = null;
		// If a requested replica fails at once, all others are tried.
		if (this.#requestedReplica === connection.id) this.#round = this.#allFrom(connection.id).slice(1);
		this.#requestedReplica = null;
		if (this.connection !== null && !this.#acceptsAnyReplica && !welcome.serviceState.hasQuorum) {
			connection.close();
			this.#dialNext();
			return;
		}

		this.connection?.close();
		this.connection = connection;
		this.#clusterId ??= connection.challenge?.cluster ?? null;
		this.#isSearching = false;
		this.nextRoundAt = null;
		this.#connectedAt = this.#now;
		this.#options.onConnected(connection, welcome);
	}

	#onClosed(connection: ReplicaConnection, reason: string): void {
		if (connection === this.#candidate) {
			this.attempts.set(connection.id, reason);
			this.#candidate = null;
			this.#dialNext();
		} else if (connection === this.connection) {
			const isShortLived = this.#now - this.#connectedAt < shortLivedMs;
			if (!isShortLived && !this.#isSearching) this.attempts.clear();
			this.attempts.set(connection.id, reason);
			this.connection = null;
			this.#acceptsAnyReplica = true;
			this.#isSearching = true;
			this.#options.onDisconnected();
			if (this.#candidate !== null) return;
			if (isShortLived) this.#dialNext();
			else this.#beginRound(this.#idAfter(connection.id));
		}
	}

	#endRound(): void {
		this.#requestedReplica = null;
		const pauseMs = Math.min(maxRoundPauseMs, minRoundPauseMs * 2 ** this.#failedRounds);
		this.#failedRounds++;
		this.nextRoundAt = this.#now + Math.random() * pauseMs;
		if (this.connection === null) this.#options.onChange();
		else this.#options.onNoBetterReplica();
	}

	#cancelCandidate(): void {
		this.#candidate?.close();
		this.#candidate = null;
		this.#round = [];
	}

	#addressOf(id: ReplicaId): ReplicaAddress | undefined {
		return addressOf({replicas: this.#candidates}, id);
	}

	/** The replicas to try. While none answers, that includes those of cluster.json: a restore may have revived them. */
	get #candidates(): readonly ReplicaAddress[] {
		const cluster = this.#options.cluster();
		const {replicas, listed = []} = cluster;
		if (this.connection !== null || !this.hasTriedAll) return replicas;
		return [...replicas, ...listed.filter(({id}) => !addressOf(cluster, id))];
	}

	/** All replicas in order of id, from this one on, or from the next one if it has left. */
	#allFrom(first: ReplicaId): ReplicaId[] {
		const ids = this.#candidates.map(({id}) => id).sort((one, other) => one - other);
		return [...ids.filter(id => id >= first), ...ids.filter(id => id < first)];
	}

	#idAfter(id: ReplicaId): ReplicaId {
		return this.#allFrom(id + 1)[0]!;
	}
}
