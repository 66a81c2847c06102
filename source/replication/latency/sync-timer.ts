import {Histogram} from './histogram.ts';

/** A journal sync that took `ms` milliseconds or, if `isRunning`, has taken at least that long so far. */
export type SlowSync = {readonly ms: number; readonly isRunning: boolean};

/**
 * A sync of this length is slow. Heartbeats wait behind it, so at twice this length, the default election
 * timeout, the peers take the replica for dead.
 */
const slowMs = 500;
/** How long a slow sync is remembered if no other sync follows it. */
const rememberedMs = 60_000;

/** Measures how long the journal takes to write and sync each record, and notices when the disk is slow. */
export class SyncTimer {
	readonly histogram = new Histogram();
	/**
	 * Evidence that the disk is slow, or null after a fast sync. The object is replaced only if the duration
	 * changes considerably, so each replacement is worth reporting.
	 */
	slow: SlowSync | null = null;
	readonly #now: () => number;
	/** When the running sync began; undefined if none is running. */
	#startedAtMs: number | undefined;
	/** The time awake during the running sync, so that a suspended process does not blame its disk. */
	#awakeMs = 0;
	#endedAtMs = 0;

	/** `now` returns monotonic time in milliseconds. */
	constructor(now: () => number) {
		this.#now = now;
	}

	begin(): void {
		this.#startedAtMs = this.#now();
		this.#awakeMs = 0;
	}

	end(): void {
		this.#endedAtMs = this.#now();
		const ms = this.#endedAtMs - this.#startedAtMs!;
		this.#startedAtMs = undefined;
		this.histogram.record(ms);
		const {slow} = this;
		const isKnown = slow !== null && !slow.isRunning && Math.abs(ms - slow.ms) < slow.ms / 2;
		if (ms < slowMs) this.slow = null;
		else if (this.#awakeMs >= slowMs && !isKnown) this.slow = {ms: Math.round(ms), isRunning: false};
	}

	/** Call on every tick of the replica, with the length of a tick. */
	tick(tickMs: number): void {
		if (this.#startedAtMs === undefined) {
			if (this.slow !== null && this.#now() - this.#endedAtMs >= rememberedMs) this.slow = null;
			return;
		}

		this.#awakeMs = Math.min(this.#awakeMs + tickMs, this.#now() - this.#startedAtMs);
		const nextMs = this.slow === null ? slowMs : 5 * this.slow.ms;
		if (this.#awakeMs >= nextMs) this.slow = {ms: nextMs, isRunning: true};
	}
}
