/**
 * The least time between two checkpoints that are taken to erase texts. A text is gone after two of them,
 * which leaves room within the ten seconds that docs/limits.md promises.
 *
 * Recent slots in memory keep the text. They may be sent to a replica that is catching up, which erases the
 * text when it reaches the deletion.
 */
const intervalMs = 3000;

/**
 * Decides when to take the checkpoints that remove erased texts from a replica's files. Each checkpoint
 * writes a new journal, so all erasures within an interval share one.
 */
export class ErasureSchedule {
	readonly #now: () => number;
	#remainingCheckpoints = 0;
	#notBeforeMs = Number.NEGATIVE_INFINITY;

	/** `now` returns milliseconds on a monotonic clock. */
	constructor(now: () => number) {
		this.#now = now;
	}

	get isDue(): boolean {
		return this.#remainingCheckpoints > 0 && this.#now() >= this.#notBeforeMs;
	}

	/**
	 * Asks for the journal to be cleared up to the applied slot. That takes two checkpoints, because a vote
	 * that is waiting for the disk during the first one is written to the new journal.
	 */
	request(): void {
		this.#remainingCheckpoints = 2;
	}

	/** Call it when a checkpoint begins, whatever its reason. */
	onCheckpoint(): void {
		if (this.#remainingCheckpoints === 0) return;
		this.#remainingCheckpoints--;
		this.#notBeforeMs = this.#now() + intervalMs;
	}
}
