import type {ReplicaId} from '../../../consensus/index.ts';
import {type ClusterConfig, withReplicas} from '../../model/configuration/cluster.ts';
import type {HashResponse, KnownReplicas, ServiceState, Welcome} from '../../model/protocol/events.ts';
import {maxBacklogMs, minBytesPerMs} from '../../model/protocol/slow-links.ts';
import type {ClientError} from '../client-error.ts';
import type {ClientOptions} from '../client-options.ts';
import type {RequestsInFlight} from '../session/requests-in-flight.ts';
import type {ClientStore, ConnectionStatus} from '../store/client-store.ts';
import type {Ticker} from '../ticker.ts';
import type {ReplicaConnection, ServerEvent} from './connection.ts';
import {describeConnection, isStalled} from './connection-state.ts';
import {type ReplicaCriteria, ReplicaSelector} from './replica-selector.ts';
import {RoundTrip} from './round-trip.ts';

const probeIntervalMs = 1000;
/** How long a hole, a lag or a missing leader must persist before it is reported. */
const minReportedMs = 300;

type FailoverOptions = ReplicaCriteria &
	Pick<ClientOptions, 'cluster' | 'onReplicas' | 'onConnectionStatus' | 'onDenied'> & {
		readonly ticker: Ticker;
		/** Milliseconds without a sign of life after which a probed replica counts as silent. */
		readonly silenceMs: number;
		readonly store: Pick<ClientStore, 'setConnection' | 'setServiceState'>;
		readonly requests: Pick<RequestsInFlight, 'hasOverdueRequest' | 'resendAll' | 'onDisconnected'>;
		readonly onConnected: (connection: ReplicaConnection, welcome: Welcome) => void;
		/** Called with the events that are not about the state of the cluster. */
		readonly onServerEvent: (event: ServerEvent) => void;
	};

/**
 * Judges the connected replica, and has the selector look for another one if it is silent, slow or without a
 * quorum. The verdict is the client's `ConnectionStatus`.
 */
export class Failover {
	readonly #options: FailoverOptions;
	readonly #ticker: Ticker;
	readonly selector: ReplicaSelector;
	/** The cluster configuration, with the current replica list. */
	cluster: ClusterConfig;
	/** The slot of the last known change to the replica list. */
	#replicasSlot = 0;
	#seenEventCount = 0;
	#seenBytes = 0;
	#lastSeenAt = 0;
	/** How long the last answered probe was held up by other data. */
	#lastBacklogMs = 0;
	#serviceState: ServiceState | null = null;
	/** When the replica's current stall began, in the ticker's time; null if it is not stalled. */
	#stalledSince: number | null = null;
	/** The outstanding hash request, which serves as a liveness probe and measures the round-trip time. */
	#probe: {readonly slot: number; readonly at: number; readonly carriedBytes: number} | null = null;
	#probedAt = Number.NEGATIVE_INFINITY;
	#roundTrip = new RoundTrip();
	/** Whether the connected replica has stopped showing signs of life. */
	isSilent = false;
	/** The state of the connection, or null until the selector has started. */
	status: ConnectionStatus | null = null;
	/** The start of the next round of attempts, in the ticker's time and in Unix time. */
	#nextRoundAt: number | null = null;
	#retryAt: number | null = null;

	constructor(options: FailoverOptions) {
		this.#options = options;
		this.#ticker = options.ticker;
		this.cluster = options.cluster;
		this.selector = new ReplicaSelector({
			...options,
			cluster: () => this.cluster,
			onConnected: (connection, welcome) => this.#onConnected(connection, welcome),
			onDisconnected: () => this.#onDisconnected(),
			onServerEvent: event => this.#onServerEvent(event),
			onChange: () => this.#updateStatus(),
			onNoBetterReplica: () => this.#onNoBetterReplica(),
		});
	}

	get connection(): ReplicaConnection | null {
		return this.selector.connection;
	}

	/** Why the replicas turn the client away, or null if they do not. */
	get denial(): ClientError | null {
		return this.status?.isDenied ? this.selector.denial : null;
	}

	/** The position of the last message that the connected replica has reported. */
	get position(): number {
		return this.#serviceState?.position ?? 0;
	}

	/** Whether the replica is healthy, and has answered every probe from before this tick. */
	get isQuiet(): boolean {
		return this.status?.state === 'online' && (this.#probe === null || this.#probedAt === this.#ticker.now);
	}

	/**
	 * How many milliseconds requests and their answers currently wait behind other data on the link. Timeouts
	 * are extended by this, because neither a retry nor another replica would be faster.
	 */
	get backlogMs(): number {
		return Math.max(this.#lastBacklogMs, this.#probeBacklogMs);
	}

	/** The age of the outstanding probe, as far as the bytes carried in the meantime account for it. */
	get #probeBacklogMs(): number {
		if (this.#probe === null || this.connection === null) return 0;
		const bytes = this.connection.carriedBytes - this.#probe.carriedBytes;
		return Math.min(this.#ticker.now - this.#probedAt, bytes / minBytesPerMs, maxBacklogMs);
	}

	get #hasOverdueRequest(): boolean {
		return this.#options.requests.hasOverdueRequest(this.backlogMs);
	}

	switchTo(id?: ReplicaId): void {
		this.selector.switchTo(id);
		this.#ticker.wake();
	}

	tick(): void {
		this.selector.tick(this.#ticker.now);
		if (this.connection !== null) this.#checkConnection(this.connection);
		this.#updateStatus();
	}

	close(): void {
		this.selector.close();
		this.#options.requests.onDisconnected();
	}

	#onConnected(connection: ReplicaConnection, welcome: Welcome): void {
		this.#seenEventCount = 0;
		this.#seenBytes = 0;
		this.#lastBacklogMs = 0;
		this.isSilent = false;
		this.#lastSeenAt = this.#ticker.now;
		this.#probe = null;
		this.#probedAt = Number.NEGATIVE_INFINITY;
		this.#roundTrip = new RoundTrip();
		this.#onServiceState(welcome.serviceState, welcome.hasFaultInjection);
		this.#sendProbe(connection);
		this.#options.onConnected(connection, welcome);
		this.#updateStatus();
	}

	#onDisconnected(): void {
		this.#ticker.wake();
		this.#options.requests.onDisconnected();
		this.#probe = null;
		this.isSilent = false;
	}

	#onNoBetterReplica(): void {
		if (this.#hasOverdueRequest) this.#options.requests.resendAll();
		this.#updateStatus();
	}

	#onServerEvent(event: ServerEvent): void {
		if (event.name === 'serviceState') this.#onServiceState(event.data);
		else if (event.name === 'replicas') this.#onReplicas(event.data);
		else if (event.name === 'hash') this.#onProbeAnswered(event.data);
		else this.#options.onServerEvent(event);
	}

	#onReplicas(known: KnownReplicas): void {
		// Ignore an outdated list from a replica that is lagging or was removed.
		if (known.slot < this.#replicasSlot) return;
		this.#replicasSlot = known.slot;
		this.cluster = withReplicas(this.#options.cluster, known);
		this.selector.onReplicasChanged();
		this.#options.onReplicas?.(known);
	}

	#onProbeAnswered({slot, appliedSlot, position}: HashResponse): void {
		// Replicas push no service state if the only change is a longer log.
		const state = this.#serviceState;
		if (state !== null && appliedSlot > state.appliedSlot)
			this.#onServiceState({...state, appliedSlot, position: position ?? state.position});
		if (this.#probe?.slot !== slot) return;
		const ms = this.#options.environment.clock.now() - this.#probe.at;
		this.#roundTrip.add(ms);
		this.connection?.pageSize.onRoundTrip(ms);
		this.#lastBacklogMs = this.#probeBacklogMs;
		this.#probe = null;
	}

	#onServiceState(serviceState: ServiceState, hasFaultInjection?: boolean): void {
		const isOtherHole = serviceState.hole !== null && serviceState.hole !== this.#serviceState?.hole;
		this.#serviceState = serviceState;
		if (!isStalled(serviceState)) this.#stalledSince = null;
		else if (isOtherHole || this.#stalledSince === null) this.#stalledSince = this.#ticker.now;
		if (this.#stalledSince !== null) this.#ticker.wake();
		this.#options.store.setServiceState(serviceState, hasFaultInjection);
	}

	#checkConnection(connection: ReplicaConnection): void {
		const earnedMs = (connection.carriedBytes - this.#seenBytes) / minBytesPerMs;
		this.#seenBytes = connection.carriedBytes;
		this.#lastSeenAt = Math.min(this.#ticker.now, this.#lastSeenAt + earnedMs);
		if (connection.eventCount !== this.#seenEventCount) {
			this.#seenEventCount = connection.eventCount;
			this.#lastSeenAt = this.#ticker.now;
		}

		if (this.#probe === null && this.#ticker.now - this.#probedAt >= probeIntervalMs)
			this.#sendProbe(connection);
		this.isSilent = this.#probe !== null && this.#ticker.now - this.#lastSeenAt > this.#options.silenceMs;
		if (this.isSilent) this.selector.search(true);
		else if (this.#serviceState?.hasQuorum === false || this.#hasOverdueRequest) this.selector.search(false);
		else this.selector.keepCurrent();
	}

	#sendProbe(connection: ReplicaConnection): void {
		this.#probe = {
			slot: this.#serviceState?.appliedSlot ?? 0,
			at: this.#options.environment.clock.now(),
			carriedBytes: connection.carriedBytes,
		};
		this.#probedAt = this.#ticker.now;
		connection.emit('hash', {slot: this.#probe.slot});
	}

	#updateStatus(): void {
		const {selector, status: last} = this;
		const {nextRoundAt} = selector;
		if (nextRoundAt !== this.#nextRoundAt) {
			this.#nextRoundAt = nextRoundAt;
			this.#retryAt =
				nextRoundAt === null
					? null
					: Math.round(this.#options.environment.clock.time() + nextRoundAt - this.#ticker.now);
		}

		const hasSlowDisk = Boolean(this.#serviceState?.slowDisks.length);
		const connection = describeConnection(
			{
				cluster: this.cluster,
				connectedTo: selector.connection?.id ?? null,
				isSilent: this.isSilent,
				roundTripMs: this.#roundTrip.ms,
				serviceState: this.#serviceState,
				isStallPersistent:
					this.#stalledSince !== null && this.#ticker.now - this.#stalledSince >= minReportedMs,
				// A slow disk stays reported until it is fast again, so that the state does not change with every
				// sync.
				isDelayed: last?.cause?.code === 'slowDisk' || (hasSlowDisk && this.#hasOverdueRequest),
				dialing: selector.dialing?.id ?? null,
				attempts: selector.attempts,
				denial: selector.denial?.message ?? null,
				hasTriedAll: selector.hasTriedAll,
				retryAt: this.#retryAt,
			},
			this.#options.environment.clock.time(),
		);
		const isSame = connection.state === last?.state && connection.description === last.description;
		const details = ['roundTripMs', 'retryAt', 'isHeldBySkip'] as const;
		if (isSame && details.every(key => connection[key] === last[key])) return;
		this.status = connection;
		this.#options.store.setConnection(connection);
		if (isSame) return;
		this.#options.onConnectionStatus?.(connection);
		const {denial} = this;
		if (denial) this.#options.onDenied?.(denial);
	}
}
