/**
 * The shortest time over which a rate is measured, because a throttled link lets a burst through at full
 * speed.
 */
const minMeasuredMs = 250;
/** How long a measured rate is relied on. A throttled link keeps it up only until its allowance is spent. */
const validMs = 1500;
/** How long pushed messages may occupy a link at its measured rate, and thus hold up a result. */
const maxBacklogMs = 400;

/**
 * Decides how many new messages a live subscriber may be sent unasked. They must not queue up on its link,
 * where they would delay its results, so this leaky bucket drains only as fast as the link has proved to be.
 * A subscriber that overflows it is cut off, and its next request shows how long the link took for everything
 * since it became live.
 *
 * All sizes are those of `estimateBytes`, and all times are milliseconds on a monotonic clock.
 */
export class PushBudget {
	readonly #minBurstBytes: number;
	/** The size of the pages that the subscriber has asked for. Its link carries at least one per second. */
	#pageBytes = Number.POSITIVE_INFINITY;
	#measured = {bytesPerMs: 0, at: 0};
	/** The bytes that may still be on their way, as of `#drainedAt`. */
	#level = 0;
	#drainedAt = 0;
	#pushedBytes = 0;
	#requestedAt = 0;
	#isCutOff = false;

	constructor(minBurstBytes: number) {
		this.#minBurstBytes = minBurstBytes;
	}

	/** Empties the bucket, because the subscriber has asked for the next page. */
	onRequest(pageBytes: number, now: number): void {
		const elapsedMs = Math.max(minMeasuredMs, now - this.#requestedAt);
		if (this.#isCutOff) this.#measured = {bytesPerMs: this.#pushedBytes / elapsedMs, at: now};
		this.#pageBytes = pageBytes;
		this.#requestedAt = now;
		this.#level = 0;
		this.#pushedBytes = 0;
		this.#isCutOff = false;
	}

	/** Charges a broadcast. Returns false if it does not fit, in which case the subscriber must be cut off. */
	take(bytes: number, now: number): boolean {
		const measured = now - this.#measured.at < validMs ? this.#measured.bytesPerMs : 0;
		const drained = Math.max(measured, this.#pageBytes / 1000) * (now - this.#drainedAt);
		this.#level = Math.max(0, this.#level - drained) + bytes;
		this.#drainedAt = now;
		this.#isCutOff = this.#level > Math.max(this.#minBurstBytes, this.#pageBytes, measured * maxBacklogMs);
		if (!this.#isCutOff) this.#pushedBytes += bytes;
		return !this.#isCutOff;
	}
}
