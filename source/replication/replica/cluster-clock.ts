import type {ReplicaId} from '../../consensus/index.ts';

/** Maximum tolerated clock skew. It must exceed the time that a peer's report spends in transit. */
export const toleranceMs = 10_000;

type ClusterClockOptions = {
	/** Returns this replica's wall clock time in Unix milliseconds. It may be wrong and may jump. */
	wallClock(): number;
	/** Returns milliseconds on a monotonic clock, which may stop while the machine is suspended. */
	steadyClock(): number;
	/** Returns the total milliseconds spent suspended. Called only after the wall clock has jumped. */
	sleptMs(): number;
};

/**
 * The clock with which a leader timestamps its proposals: its own, or the cluster's median if its own is an
 * outlier.
 */
export class ClusterClock {
	readonly #options: ClusterClockOptions;
	/** Each peer's last reported wall clock time minus `#steadyMs`, which stays valid while it is down. */
	readonly #peerOffsets = new Map<ReplicaId, number>();
	#isWithinTolerance = true;
	/** The wall clock's offset from the monotonic clock, and the total time suspended, as of the last jump. */
	#offset = 0;
	#sleptMs = 0;

	constructor(options: ClusterClockOptions) {
		this.#options = options;
	}

	/** Returns the cluster's time in Unix milliseconds. */
	now(): number {
		const own = this.#options.wallClock();
		return own - this.#errorMs(own);
	}

	/** How far this replica's clock is ahead of the median; 0 if it is within the tolerance. */
	get differenceMs(): number {
		return this.#errorMs(this.#options.wallClock());
	}

	/** Records the wall clock time that a peer reported, in Unix milliseconds. */
	updatePeer(peer: ReplicaId, time: number) {
		this.#peerOffsets.set(peer, time - this.#steadyMs(this.#options.wallClock()));
	}

	/** Forgets the clocks of all peers but these, so that former replicas do not outvote the current ones. */
	retainPeers(peers: readonly ReplicaId[]): void {
		for (const peer of this.#peerOffsets.keys()) if (!peers.includes(peer)) this.#peerOffsets.delete(peer);
	}

	/**
	 * Returns `differenceMs` if this replica's clock has left or reentered the tolerance since the last call.
	 */
	check(): number | undefined {
		const {differenceMs} = this;
		if ((differenceMs === 0) === this.#isWithinTolerance) return undefined;
		this.#isWithinTolerance = differenceMs === 0;
		return differenceMs;
	}

	/** Returns monotonic time plus suspensions, during which the peers' clocks ran. `own` is the wall clock. */
	#steadyMs(own: number): number {
		const steady = this.#options.steadyClock();
		if (Math.abs(own - steady - this.#offset) > toleranceMs) {
			this.#offset = own - steady;
			this.#sleptMs = this.#options.sleptMs();
		}

		return steady + this.#sleptMs;
	}

	/** Returns how far the wall clock time `own` is ahead of the median; 0 if it is within the tolerance. */
	#errorMs(own: number): number {
		const steady = this.#steadyMs(own);
		// Fast path for the usual case that all clocks agree, since this runs for every step of the core.
		let largestMs = 0;
		for (const offset of this.#peerOffsets.values())
			largestMs = Math.max(largestMs, Math.abs(own - steady - offset));
		if (largestMs <= toleranceMs) return 0;
		const offsets = [own - steady, ...this.#peerOffsets.values()].sort((a, b) => a - b);
		// With an even number of clocks, take the lower median.
		const median = offsets[Math.floor((offsets.length - 1) / 2)]!;
		const errorMs = Math.round(own - steady - median);
		return Math.abs(errorMs) <= toleranceMs ? 0 : errorMs;
	}
}
