import {formatAddress} from '../../../common/sockets/address.ts';
import {countOf} from '../../../common/text/count-of.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import {viewName} from '../../../consensus/index.ts';
import {type ConnectionFailure, isRefusal} from '../../client/connection/connection-failure.ts';
import {RoundTrip} from '../../client/connection/round-trip.ts';
import {Store} from '../../client/store/store.ts';
import type {ReplicaEvent, Status} from '../../model/protocol/events.ts';
import {minBytesPerMs} from '../../model/protocol/slow-links.ts';
import type {ReplicaPlace} from '../../model/state/types.ts';

export type MonitoredEvent = ReplicaEvent & {
	/**
	 * The event's `steadyTime`, if that is not `at`, because a clock was set back or the replica's is ahead.
	 */
	readonly steadyAt?: number;
};

export type MonitoredReplica = {
	readonly id: ReplicaId;
	/** The replica's address, as `host:port`. */
	readonly address: string;
	/**
	 * - `unknown`: no status and no error since the monitor started.
	 * - `down`: unreachable, or no status for 1 s.
	 * - `electing`: the replica knows no leader in its view.
	 * - `behind`: more than 1,000 slots or 2 s behind the highest applied slot.
	 */
	readonly state: 'unknown' | 'up' | 'electing' | 'behind' | 'down';
	/** When this state began, in Unix milliseconds. */
	readonly sinceMs: number;
	/** The last status received, which is kept while the replica is down. */
	readonly status: Status | null;
	/** When `status` was received, or data that the next one waits behind, in Unix milliseconds. */
	readonly lastSeenAt: number | null;
	readonly roundTripMs: number | null;
	/** Whether a connection is open. This can be true for a replica that is `down` because it is silent. */
	readonly isConnected: boolean;
	/**
	 * If the replica appears to be down, the peers that were still connected to it when the monitor last failed
	 * to connect.
	 */
	readonly reachedBy: readonly ReplicaId[];
	/** Why the replica is not up, or '' if it is. */
	readonly description: string;
	/** The nick that killed the replica. Null if it was not killed, or has responded since. */
	readonly killedBy: string | null;
	/** True if the replica is down and this process is starting it. */
	readonly isStarting: boolean;
	/** Set if the replica is reported as `down` only because it denied this user access. */
	readonly isDenied?: true;
	/** Set if the replica is `down` and known not to be running, as opposed to merely unreachable. */
	readonly isStopped?: true;
};

/** The result of comparing the replicas' log hashes at the same slot. */
export type Agreement = {
	/** The verdict. Once it is `diverged`, it never changes. */
	readonly state: 'identical' | 'diverged' | 'unknown';
	/** The slot after which the hashes were compared. */
	readonly comparedAt: Slot | null;
	readonly hashes: ReadonlyArray<{readonly id: ReplicaId; readonly hash: string}>;
	/** The replicas that were live, but have no hash for that slot. */
	readonly leftOut: readonly ReplicaId[];
	readonly description: string;
};

export type MonitorSnapshot = {
	/** The replicas, sorted by id. */
	readonly replicas: readonly MonitoredReplica[];
	readonly agreement: Agreement;
	/** Messages applied per second: the current rate, and the rates for the last 60 seconds, oldest first. */
	readonly throughput: {readonly perSecond: number; readonly history: readonly number[]};
	/** The latest 2,000 events from all replicas, in order of arrival. */
	readonly events: readonly MonitoredEvent[];
};

/** A replica that sends no status for this long is considered down. */
const downMs = 1000;
/**
 * How long a replica may stay `unknown`. On a busy machine, the first response takes longer than later ones.
 */
const unknownMs = 3 * downMs;
/** How long replicas may still report a connection to a peer that has stopped. */
const staleReportMs = 2000;
const behindSlots = 1000;
const behindMs = 2000;
export const keptEvents = 2000;
const minClockStepMs = 1000;
const keptSeconds = 60;

type Derived = 'roundTripMs' | 'isConnected' | 'isDenied' | 'isStopped';
type ReplicaRecord = {-readonly [Key in Exclude<keyof MonitoredReplica, Derived>]: MonitoredReplica[Key]} & {
	roundTrip: RoundTrip;
	/** Why the replica is disconnected, or null while it is connected. */
	failure: ConnectionFailure | null;
};

/**
 * The observable state of the cluster, for user interfaces. Times are Unix milliseconds from a monotonic
 * clock.
 */
export class MonitorStore extends Store<MonitorSnapshot> {
	/** The replicas, sorted by id. */
	#replicas: readonly ReplicaRecord[] = [];
	readonly #startedAt: number;
	/**
	 * When this process last resumed after a pause. Silence before that time is not held against the replicas.
	 */
	#resumedAt = Number.NEGATIVE_INFINITY;
	/** Timestamped samples of the highest applied slot, covering the last `behindMs`. */
	readonly #appliedMarks: Array<{readonly at: number; readonly appliedSlot: Slot}> = [];
	#agreement: Agreement = {
		state: 'unknown',
		comparedAt: null,
		hashes: [],
		leftOut: [],
		description: 'not compared yet',
	};
	#events: MonitoredEvent[] = [];
	/** The keys of `#events` and of some older events, for deduplication. */
	#knownEventKeys = new Set<string>();
	#messageCount: number | null = null;
	#countedAt = 0;
	#countedMessages = 0;
	#throughputHistory: readonly number[] = [];
	/** When the first attempt to connect to each replica was last seen to be under way. */
	readonly #firstAttemptAt = new Map<ReplicaId, number>();

	constructor(replicas: readonly ReplicaPlace[], now: number) {
		super();
		this.#startedAt = now;
		this.setReplicas(replicas, now);
	}

	/** Updates the replica list, keeping the records of replicas whose address is unchanged. */
	setReplicas(replicas: readonly ReplicaPlace[], now: number): void {
		this.#replicas = replicas.map(({id, ...place}) => {
			const address = formatAddress(place);
			const known = this.#find(id);
			if (known?.address === address) return known;
			return {
				id,
				address,
				status: null,
				lastSeenAt: null,
				state: 'unknown',
				sinceMs: now,
				roundTrip: new RoundTrip(),
				reachedBy: [],
				description: 'no status received yet',
				failure: null,
				killedBy: null,
				isStarting: false,
			};
		});
		this.notifySoon();
	}

	/** The highest slot that any replica has reported as applied. */
	get appliedSlot(): Slot {
		return this.#appliedMarks.at(-1)?.appliedSlot ?? 0;
	}

	/**
	 * Returns the slot that a replica has applied if it keeps up. It covers what was last found to be
	 * identical.
	 */
	expectedSlot(now: number): Slot {
		const compared = this.#agreement.comparedAt ?? 0;
		return Math.max(compared, this.appliedSlot - behindSlots, this.#overdueSlot(now));
	}

	/** Returns the highest slot that was reported as applied at least `behindMs` ago. */
	#overdueSlot(now: number): Slot {
		return this.#appliedMarks.findLast(({at}) => at <= now - behindMs)?.appliedSlot ?? 0;
	}

	get agreement(): Agreement {
		return this.#agreement;
	}

	replica(id: ReplicaId): MonitoredReplica | undefined {
		const replica = this.#find(id);
		if (replica === undefined) return undefined;
		const {failure, roundTrip, ...shown} = replica;
		const isConnected = failure === null && replica.killedBy === null && replica.lastSeenAt !== null;
		const isDown = replica.state === 'down';
		const isStarting = replica.isStarting && isDown;
		return {
			isConnected,
			...shown,
			roundTripMs: roundTrip.ms,
			isStarting,
			...(isDown && failure && isRefusal(failure) && {isDenied: true}),
			...(isDown && (failure?.kind === 'notRunning' || replica.killedBy !== null) && {isStopped: true}),
		};
	}

	onStatus(status: Status, now: number): void {
		const replica = this.#find(status.id);
		if (replica === undefined) return;
		// Messages that a replica applied before it connected do not count toward the current throughput.
		if (replica.status === null || replica.failure !== null)
			this.#countedMessages += Math.max(0, status.messages - (this.#messageCount ?? status.messages));
		const isChanged = replica.status === null || !isSameStatus(replica.status, status);
		replica.status = status;
		replica.lastSeenAt = now;
		// Clear the kill state only after a reconnect, because a dying process may still send a status.
		if (replica.failure !== null) {
			replica.isStarting = false;
			replica.killedBy = null;
			replica.failure = null;
		}

		if (isChanged) this.notifySoon();
		else this.markStale();
		if (status.appliedSlot > this.appliedSlot)
			this.#appliedMarks.push({at: now, appliedSlot: status.appliedSlot});
		this.#messageCount = Math.max(this.#messageCount ?? 0, status.messages);
		this.refresh(now);
	}

	/** Discards what a replica has reported, because it has turned out to belong to another cluster. */
	discardStatus(id: ReplicaId): void {
		const replica = this.#find(id);
		if (!replica?.status) return;
		replica.status = null;
		// The next reports of the other replicas set these again.
		this.#appliedMarks.length = 0;
		this.#messageCount = null;
		this.#countedAt = 0;
	}

	/** Counts arriving data as a sign of life, for as long as it takes at the minimum rate. */
	onBytes(id: ReplicaId, count: number, now: number): void {
		const replica = this.#find(id);
		if (replica?.lastSeenAt) replica.lastSeenAt = Math.min(now, replica.lastSeenAt + count / minBytesPerMs);
	}

	/** Records that the connection to a replica was lost or could not be opened. */
	onDisconnected(id: ReplicaId, failure: ConnectionFailure, now: number): void {
		const replica = this.#find(id);
		if (replica === undefined) return;
		replica.failure = failure;
		replica.roundTrip = new RoundTrip();
		replica.reachedBy = this.#peersConnectedTo(id);
		this.notifySoon();
		this.refresh(now);
	}

	onResumed(now: number): void {
		this.#resumedAt = now;
	}

	/** Records whether this process is currently starting the replica. */
	setStarting(id: ReplicaId, isStarting: boolean): void {
		const replica = this.#find(id);
		if (replica === undefined) return;
		replica.isStarting = isStarting;
		this.notifySoon();
	}

	onRoundTrip(id: ReplicaId, ms: number): void {
		const replica = this.#find(id);
		if (replica === undefined) return;
		const before = replica.roundTrip.ms;
		replica.roundTrip.add(ms);
		if (replica.roundTrip.ms !== before) this.notifySoon();
	}

	/** Adds events. `setBackMs` is how far `now` is ahead of the wall clock. */
	onEvents(events: readonly ReplicaEvent[], now: number, setBackMs = 0): void {
		// Deduplicate, because a replica resends its latest events after a reconnect.
		const newEvents = events.filter(event => !this.#knownEventKeys.has(eventKey(event)));
		if (newEvents.length === 0) return;
		const timed = newEvents.map(event => {
			const steadyAt = Math.min(now, event.at + setBackMs);
			return Math.abs(steadyAt - event.at) < minClockStepMs ? event : {...event, steadyAt};
		});
		this.#events = [...this.#events, ...timed].slice(-keptEvents);
		for (const event of newEvents) {
			const replica = this.#find(event.replica);
			if (replica === undefined || event.type !== 'faultInjected' || event.fault !== 'kill') continue;
			replica.killedBy = event.by;
			this.refresh(now);
		}

		for (const event of newEvents) this.#knownEventKeys.add(eventKey(event));
		if (this.#knownEventKeys.size > 2 * keptEvents)
			this.#knownEventKeys = new Set(this.#events.map(eventKey));
		this.notifySoon();
	}

	setAgreement(agreement: Agreement): void {
		if (this.#agreement.state === 'diverged') return;
		const {state, description} = this.#agreement;
		this.#agreement = agreement;
		if (agreement.state !== state || agreement.description !== description) this.notifySoon();
	}

	/** Recomputes all time-dependent state. */
	refresh(now: number): void {
		while ((this.#appliedMarks[1]?.at ?? Number.POSITIVE_INFINITY) <= now - behindMs)
			this.#appliedMarks.shift();
		this.#measureThroughput(now);
		for (const replica of this.#replicas) {
			const {id, state, description, reachedBy} = replica;
			Object.assign(replica, this.#assess(replica, now));
			if (state !== replica.state) replica.sinceMs = now;
			// `onDisconnected` is not called while a connection is open, so update `reachedBy` here.
			if (replica.failure === null) replica.reachedBy = this.#peersConnectedTo(id);
			const isSame =
				state === replica.state &&
				description === replica.description &&
				reachedBy.length === replica.reachedBy.length;
			if (!isSame) this.notifySoon();
		}
	}

	protected override build(): MonitorSnapshot {
		return {
			replicas: this.#replicas.map(({id}) => this.replica(id)!),
			agreement: this.#agreement,
			throughput: {perSecond: this.#throughputHistory.at(-1) ?? 0, history: this.#throughputHistory},
			events: this.#events,
		};
	}

	/**
	 * Keeps a replica `unknown` for a while longer, because the first attempt to connect is still under way.
	 */
	onFirstAttempt(id: ReplicaId, now: number): void {
		this.#firstAttemptAt.set(id, now);
	}

	#find(id: ReplicaId): ReplicaRecord | undefined {
		return this.#replicas.find(replica => replica.id === id);
	}

	#assess(
		{id, status, lastSeenAt, failure, killedBy, state, description}: ReplicaRecord,
		now: number,
	): {state: MonitoredReplica['state']; description: string} {
		// Connections drop while this process is suspended, so keep the old state until the next attempt.
		const isReconnecting = failure !== null && killedBy === null && now - this.#resumedAt <= downMs;
		if (isReconnecting && state !== 'unknown') return {state, description};
		// An attempt on a silent replica lasts `downMs`, which must not add to the wait.
		const attemptedAt = (this.#firstAttemptAt.get(id) ?? this.#startedAt) - downMs;
		const isEarly =
			status === null && now - Math.max(this.#startedAt, this.#resumedAt, attemptedAt) <= unknownMs;
		if (isEarly && (failure === null || failure.kind === 'noAnswer'))
			return {state: 'unknown', description: 'no status received yet'};
		if (failure !== null || killedBy !== null)
			return {state: 'down', description: failure?.reason ?? 'connection lost'};
		if (status === null || lastSeenAt === null || now - Math.max(lastSeenAt, this.#resumedAt) > downMs)
			return {state: 'down', description: 'connected, but sends no status'};
		if (status.leader === null)
			return {
				state: 'electing',
				description:
					status.view < 0
						? 'has not reached a voter yet'
						: `knows no leader in view ${viewName(status.view)}`,
			};
		const slots = this.appliedSlot - status.appliedSlot;
		const distance = countOf(slots, 'slot');
		if (slots > behindSlots) return {state: 'behind', description: `${distance} behind`};
		if (status.appliedSlot < this.#overdueSlot(now))
			return {state: 'behind', description: `${distance} and more than 2 s behind`};
		return {state: 'up', description: ''};
	}

	#peersConnectedTo(id: ReplicaId): readonly ReplicaId[] {
		const {state, sinceMs} = this.#find(id)!;
		if (state !== 'down') return [];
		return this.#replicas.flatMap(peer =>
			peer.state !== 'down' &&
			peer.status?.connectedPeers.includes(id) &&
			peer.lastSeenAt! > sinceMs + staleReportMs
				? [peer.id]
				: [],
		);
	}

	#measureThroughput(now: number): void {
		if (this.#messageCount === null) return;
		if (this.#countedAt === 0) {
			this.#countedAt = now;
			this.#countedMessages = this.#messageCount;
		}

		const seconds = Math.floor((now - this.#countedAt) / 1000);
		if (seconds < 1) return;
		const each = Math.round((this.#messageCount - this.#countedMessages) / seconds);
		const counted = Array.from({length: Math.min(seconds, keptSeconds)}, () => each);
		this.#throughputHistory = [...this.#throughputHistory, ...counted].slice(-keptSeconds);
		// Do not redraw an idle cluster every second.
		const isQuiet =
			this.#throughputHistory.every(count => count === 0) &&
			this.#replicas.every(({state}) => state === 'up');
		if (isQuiet) this.markStale();
		else this.notifySoon();
		this.#countedAt += seconds * 1000;
		this.#countedMessages = this.#messageCount;
	}
}

const eventKey = ({steadyAt: _, ...event}: MonitoredEvent): string => JSON.stringify(event);

function isSameStatus({now: _, ...one}: Status, {now: __, ...other}: Status): boolean {
	return JSON.stringify(one) === JSON.stringify(other);
}
