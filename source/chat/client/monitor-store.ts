import {countOf} from '../../common/count-of.ts';
import {formatAddress, noAnswer} from '../../common/sockets/address.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import {viewName} from '../../consensus/index.ts';
import type {ReplicaEvent, Status} from '../protocol/events.ts';
import type {ReplicaPlace} from '../state/types.ts';
import {RoundTrip} from './round-trip.ts';
import {Store} from './store.ts';

export type MonitoredReplica = {
	readonly id: ReplicaId;
	/** host:port. */
	readonly address: string;
	/**
	 * `unknown`: neither a status nor an error since the monitor started. `down`: not reachable, or no
	 * status for 1 s. `electing`: knows no leader in its view. `behind`: more than 1,000 slots or 2 s
	 * behind the highest applied slot.
	 */
	readonly state: 'unknown' | 'up' | 'electing' | 'behind' | 'down';
	/** Start of this state, in Unix milliseconds. */
	readonly sinceMs: number;
	/** The last one received, also while the replica is down. */
	readonly status: Status | null;
	/** When `status` was received, in Unix milliseconds. */
	readonly lastSeenAt: number | null;
	readonly roundTripMs: number | null;
	/** True also for a replica that is `down` because it sends nothing. */
	readonly isConnected: boolean;
	/** While it is down here: replicas that were connected to it when the last attempt to connect from here failed. */
	readonly reachedBy: readonly ReplicaId[];
	/** Why it is not up; empty if it is. */
	readonly description: string;
	/** The nick of the person who killed it; null if nobody did, or if it has answered since. */
	readonly killedBy: string | null;
	/** It is down, and this program starts it. */
	readonly isStarting: boolean;
	/** Set if the replica is `down` only in the sense that it answered and denied this user access. */
	readonly isDenied?: true;
};

/** Whether replicas have the same chat after the same slot. */
export type Agreement = {
	/** `diverged` is final. */
	readonly state: 'identical' | 'diverged' | 'unknown';
	/** The slot after which the hashes were compared. */
	readonly comparedAt: Slot | null;
	readonly hashes: ReadonlyArray<{readonly id: ReplicaId; readonly hash: string}>;
	/** Live replicas that are too far behind to be compared. */
	readonly leftOut: readonly ReplicaId[];
	readonly description: string;
};

export type MonitorSnapshot = {
	/** In order of id. */
	readonly replicas: readonly MonitoredReplica[];
	readonly agreement: Agreement;
	/** Messages applied per second, and that of each of the last sixty seconds, oldest first. */
	readonly throughput: {readonly perSecond: number; readonly history: readonly number[]};
	/** Events of all replicas in order of arrival, at most 2,000. */
	readonly events: readonly ReplicaEvent[];
};

/** A replica without a status for this long is down. */
const downMs = 1000;
/** Limit of `unknown`. On a busy machine the first answer takes longer than a later one. */
const unknownMs = 3 * downMs;
/** How long replicas may still report a connection to a peer that has stopped. */
const staleReportMs = 2000;
const behindSlots = 1000;
const behindMs = 2000;
export const keptEvents = 2000;
const keptSeconds = 60;

type ReplicaRecord = {
	readonly id: ReplicaId;
	readonly address: string;
	status: Status | null;
	lastSeenAt: number | null;
	roundTrip: RoundTrip;
	state: MonitoredReplica['state'];
	sinceMs: number;
	reachedBy: readonly ReplicaId[];
	description: string;
	/** Why there is no connection; empty while there is one. */
	disconnectReason: string;
	killedBy: string | null;
	isStarting: boolean;
	/** Whether the last connection ended because the replica denied this user access. */
	isDenied: boolean;
};

/** State of the cluster for the screen. All times are Unix milliseconds of a monotonic clock. */
export class MonitorStore extends Store<MonitorSnapshot> {
	/** In order of id. */
	#replicas: readonly ReplicaRecord[] = [];
	readonly #startedAt: number;
	/** When this process continued after a pause: silence before that is not the fault of the replicas. */
	#resumedAt = Number.NEGATIVE_INFINITY;
	/** The highest applied slot over time, for the last `behindMs`. */
	readonly #appliedMarks: Array<{readonly at: number; readonly appliedSlot: Slot}> = [];
	#agreement: Agreement = {
		state: 'unknown',
		comparedAt: null,
		hashes: [],
		leftOut: [],
		description: 'not compared yet',
	};
	#events: ReplicaEvent[] = [];
	/** Keys of `#events` and of some older events. */
	#knownEventKeys = new Set<string>();
	#messageCount: number | null = null;
	#countedAt = 0;
	#countedMessages = 0;
	#throughputHistory: readonly number[] = [];

	constructor(replicas: readonly ReplicaPlace[], now: number) {
		super();
		this.#startedAt = now;
		this.setReplicas(replicas, now);
	}

	/** Machines have come or gone. */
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
				disconnectReason: '',
				killedBy: null,
				isStarting: false,
				isDenied: false,
			};
		});
		this.notifySoon();
	}

	/** The highest slot that any replica has reported as applied. */
	get appliedSlot(): Slot {
		return this.#appliedMarks.at(-1)?.appliedSlot ?? 0;
	}

	get agreement(): Agreement {
		return this.#agreement;
	}

	replica(id: ReplicaId): MonitoredReplica | undefined {
		const replica = this.#find(id);
		if (replica === undefined) return undefined;
		const {disconnectReason, roundTrip, isDenied, ...shown} = replica;
		const isConnected = disconnectReason === '' && replica.killedBy === null && replica.lastSeenAt !== null;
		const isStarting = replica.isStarting && replica.state === 'down';
		return {
			isConnected,
			...shown,
			roundTripMs: roundTrip.ms,
			isStarting,
			...(isDenied && replica.state === 'down' && {isDenied}),
		};
	}

	onStatus(status: Status, now: number): void {
		const replica = this.#find(status.id);
		if (replica === undefined) return;
		// What a replica had before it was connected was not said just now.
		if (replica.status === null || replica.disconnectReason !== '')
			this.#countedMessages += Math.max(0, status.messages - (this.#messageCount ?? status.messages));
		const isChanged = replica.status === null || !isSameStatus(replica.status, status);
		replica.status = status;
		replica.lastSeenAt = now;
		// A process that is about to end may still report.
		if (replica.disconnectReason !== '') {
			replica.isStarting = false;
			replica.killedBy = null;
			replica.disconnectReason = '';
			replica.isDenied = false;
		}

		if (isChanged) this.notifySoon();
		else this.markStale();
		if (status.appliedSlot > this.appliedSlot)
			this.#appliedMarks.push({at: now, appliedSlot: status.appliedSlot});
		this.#messageCount = Math.max(this.#messageCount ?? 0, status.messages);
		this.refresh(now);
	}

	/** The connection to a replica was lost, or could not be opened. */
	onDisconnected(id: ReplicaId, reason: string, now: number, isDenied = false): void {
		const replica = this.#find(id);
		if (replica === undefined) return;
		replica.disconnectReason = reason;
		replica.isDenied = isDenied;
		replica.roundTrip = new RoundTrip();
		replica.reachedBy = this.#peersConnectedTo(id);
		this.notifySoon();
		this.refresh(now);
	}

	onResumed(now: number): void {
		this.#resumedAt = now;
	}

	/** This program starts the replica, or has failed to. */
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

	onEvents(events: readonly ReplicaEvent[], now: number): void {
		// After a reconnect a replica sends its latest events again.
		const newEvents = events.filter(event => !this.#knownEventKeys.has(eventKey(event)));
		if (newEvents.length === 0) return;
		this.#events = [...this.#events, ...newEvents].slice(-keptEvents);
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

	/** Updates everything that depends on time. */
	refresh(now: number): void {
		while ((this.#appliedMarks[1]?.at ?? Number.POSITIVE_INFINITY) <= now - behindMs)
			this.#appliedMarks.shift();
		this.#measureThroughput(now);
		for (const replica of this.#replicas) {
			const {id, state, description, reachedBy} = replica;
			Object.assign(replica, this.#assess(replica, now));
			if (state !== replica.state) replica.sinceMs = now;
			// No attempt to connect will fail while a connection is open.
			if (replica.disconnectReason === '') replica.reachedBy = this.#peersConnectedTo(id);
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

	#find(id: ReplicaId): ReplicaRecord | undefined {
		return this.#replicas.find(replica => replica.id === id);
	}

	#assess(
		{status, lastSeenAt, disconnectReason, killedBy, state, description}: ReplicaRecord,
		now: number,
	): {state: MonitoredReplica['state']; description: string} {
		// Connections end while this process is stopped; the next attempt tells more.
		const isReconnecting = disconnectReason !== '' && killedBy === null && now - this.#resumedAt <= downMs;
		if (isReconnecting && state !== 'unknown') return {state, description};
		const isEarly = status === null && now - Math.max(this.#startedAt, this.#resumedAt) <= unknownMs;
		if (isEarly && (disconnectReason === '' || disconnectReason === noAnswer))
			return {state: 'unknown', description: 'no status received yet'};
		if (disconnectReason !== '' || killedBy !== null)
			return {state: 'down', description: disconnectReason || 'connection lost'};
		if (status === null || lastSeenAt === null || now - Math.max(lastSeenAt, this.#resumedAt) > downMs)
			return {state: 'down', description: 'connected, but sends no status'};
		if (status.leader === null)
			return {
				state: 'electing',
				description:
					status.view < 0
						? 'has met no replica with a vote yet'
						: `knows no leader in view ${viewName(status.view)}`,
			};
		const slots = this.appliedSlot - status.appliedSlot;
		const distance = countOf(slots, 'slot');
		if (slots > behindSlots) return {state: 'behind', description: `${distance} behind`};
		const [mark] = this.#appliedMarks;
		if (mark !== undefined && mark.at <= now - behindMs && status.appliedSlot < mark.appliedSlot)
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

const eventKey = (event: ReplicaEvent): string => JSON.stringify(event);

function isSameStatus({now: _, ...one}: Status, {now: __, ...other}: Status): boolean {
	return JSON.stringify(one) === JSON.stringify(other);
}
