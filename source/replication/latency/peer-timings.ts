import type {ReplicaId} from '../../consensus/index.ts';
import type {ReportedTimings} from '../wire/peer-events.ts';
import type {SlowSync} from './sync-timer.ts';

/** How many of its own reports a replica recognizes in an echo. */
const keptStamps = 16;
/** A replica with a slow disk reports every second, so older news of one is out of date. */
const slowSyncValidMs = 3000;

/**
 * The timings that replicas exchange in their periodic reports. Reports do not wait for the journal, so they
 * arrive even when a slow disk holds back the heartbeats.
 *
 * Round trips are measured without extra packets, as in RTCP (RFC 3550, section 6.4.1): each report echoes
 * the stamp of every peer's last report, with the time for which it has waited.
 */
export class PeerTimings {
	/** The latest round-trip time to each peer, in milliseconds. It is kept after the peer has disconnected. */
	readonly roundTripsMs = new Map<ReplicaId, number>();
	readonly #self: ReplicaId;
	readonly #now: () => number;
	#stamps: readonly number[] = [];
	readonly #received = new Map<ReplicaId, {readonly timings: ReportedTimings; readonly atMs: number}>();

	/** `now` returns monotonic time in milliseconds. */
	constructor(self: ReplicaId, now: () => number) {
		this.#self = self;
		this.#now = now;
	}

	/** Returns the timings for a report that is sent now. */
	report(slowSync: SlowSync | null): ReportedTimings {
		const stamp = this.#now();
		this.#stamps = [stamp, ...this.#stamps].slice(0, keptStamps);
		const echoes = Array.from(
			this.#received,
			([peer, {timings, atMs}]) => [peer, timings.stamp, stamp - atMs] as const,
		);
		return {stamp, echoes, slowSync};
	}

	onReport(peer: ReplicaId, timings: ReportedTimings): void {
		const atMs = this.#now();
		this.#received.set(peer, {timings, atMs});
		// An unknown stamp comes from the clock of an earlier process.
		for (const [id, stamp, waitedMs] of timings.echoes)
			if (id === this.#self && this.#stamps.includes(stamp))
				this.roundTripsMs.set(peer, Math.max(0, atMs - stamp - waitedMs));
	}

	/** Returns the slow sync that a peer has just reported, or null. */
	slowSyncOf(peer: ReplicaId): SlowSync | null {
		const last = this.#received.get(peer);
		return last && this.#now() - last.atMs < slowSyncValidMs ? last.timings.slowSync : null;
	}
}
