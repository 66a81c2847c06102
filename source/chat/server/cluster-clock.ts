import type {ReplicaId} from '../../consensus/index.ts';
import type {ClockEvent} from '../protocol/events.ts';

/** Clocks that differ by less are all believed. Longer than a report of a peer is under way. */
const toleranceMs = 10_000;

export type ClusterClockOptions = {
	/** This replica's clock, in Unix milliseconds. It may be wrong, and may jump. */
	wallClock(): number;
	/** Milliseconds of a clock that never jumps. It may stand still while the machine sleeps. */
	steadyClock(): number;
	/** Milliseconds for which it has stood still. Called only after a jump of the wall clock. */
	sleptMs(): number;
};

/** The time that a leader gives to messages: its own, unless most replicas disagree with it. */
export class ClusterClock {
	readonly #options: ClusterClockOptions;
	/** Wall clock minus `#steadyMs`, as each peer last reported it. It holds for a peer that is down, too. */
	readonly #peerOffsets = new Map<ReplicaId, number>();
	#isOwnBelieved = true;
	/** The wall clock minus the steady clock, and how long the machine had slept, after the last jump. */
	#offset = 0;
	#sleptMs = 0;

	constructor(options: ClusterClockOptions) {
		this.#options = options;
	}

	/** Unix milliseconds. */
	now(): number {
		const own = this.#options.wallClock();
		return own - this.#errorMs(own);
	}

	/** By how much this replica's clock differs from most clocks; 0 if it is believed. */
	get differenceMs(): number {
		return this.#errorMs(this.#options.wallClock());
	}

	/** `time`: Unix milliseconds of the peer's clock. */
	updatePeer(peer: ReplicaId, time: number) {
		this.#peerOffsets.set(peer, time - this.#steadyMs(this.#options.wallClock()));
	}

	/** Returns an event if this replica's clock has lost or regained credibility since the last call. */
	check(): Omit<ClockEvent, 'view'> | undefined {
		const {differenceMs} = this;
		if ((differenceMs === 0) === this.#isOwnBelieved) return undefined;
		this.#isOwnBelieved = differenceMs === 0;
		return {type: 'clockDiffers', differenceMs};
	}

	/** With the time that the machine has slept, in which the clocks of the peers have gone on. `own`: the wall clock. */
	#steadyMs(own: number): number {
		const steady = this.#options.steadyClock();
		if (Math.abs(own - steady - this.#offset) > toleranceMs) {
			this.#offset = own - steady;
			this.#sleptMs = this.#options.sleptMs();
		}

		return steady + this.#sleptMs;
	}

	/** The same for a clock that shows `own`. */
	#errorMs(own: number): number {
		const steady = this.#steadyMs(own);
		// The usual case, for each step of the core: all clocks agree.
		let largestMs = 0;
		for (const offset of this.#peerOffsets.values())
			largestMs = Math.max(largestMs, Math.abs(own - steady - offset));
		if (largestMs <= toleranceMs) return 0;
		const offsets = [own - steady, ...this.#peerOffsets.values()].sort((a, b) => a - b);
		// Of an even number, the lower one.
		const median = offsets[Math.floor((offsets.length - 1) / 2)]!;
		const errorMs = Math.round(own - steady - median);
		return Math.abs(errorMs) <= toleranceMs ? 0 : errorMs;
	}
}
