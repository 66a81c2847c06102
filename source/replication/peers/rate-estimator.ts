/** The size of the first page of a transfer, small enough to cause little delay even on a slow connection. */
const minPageBytes = 2048;
const maxPageBytes = 262_144;
/** How long a page may occupy the connection, and so delay a heartbeat. */
const maxPageMs = 50;
/**
 * The bandwidth is estimated from the fastest of this many recent pages, since slower ones were delayed by
 * something else. With fewer samples, the random delays of an overloaded machine pass for a lack of
 * bandwidth, and slow transfers down.
 */
const sampleCount = 8;
/** How long a page counts as in flight. Doubles with each retransmission of the same page. */
const minRetryMs = 200;
const maxRetryMs = 5000;

/**
 * Sizes catch-up pages according to the measured bandwidth. Heartbeats and proposals share the connection and
 * queue behind each page, and that queue is invisible here, because the kernel can buffer seconds' worth of a
 * slow connection's traffic. A peer requests the next page as soon as it has received one, so the time
 * between requests reveals the bandwidth. A series starts with a small page; later pages are as large as the
 * connection can carry in `maxPageMs`.
 */
export class RateEstimator {
	#pageBytes = minPageBytes;
	/** The range of the last page; the end is exclusive. */
	#pageStart = 0;
	#pageEnd = 0;
	#sentBytes = 0;
	#sentAtMs = Number.NEGATIVE_INFINITY;
	/** True if the peer will request the next page as soon as it receives the last one. */
	#hasMore = false;
	/** The retransmission timeout of the last page. */
	#retryMs = minRetryMs;
	/** Shortest time from a page to the next request. */
	#roundTripMs = Number.POSITIVE_INFINITY;
	/** The throughput of the most recent pages, in bytes per millisecond. */
	#samples: number[] = [];

	/** Returns the size in bytes for a page that starts at `first`; 0 while that page is in flight. */
	bytesFor(first: number, nowMs: number): number {
		const elapsedMs = Math.max(1, nowMs - this.#sentAtMs);
		const isRepeated = first >= this.#pageStart && first < this.#pageEnd;
		if (isRepeated && elapsedMs < this.#retryMs) return 0;
		if (first === this.#pageEnd && this.#hasMore) this.#measure(elapsedMs);
		else this.#reset();
		// Back off on a repeated request: the page was lost, or the connection is slower than estimated.
		this.#retryMs = isRepeated ? Math.min(2 * this.#retryMs, maxRetryMs) : minRetryMs;
		return this.#pageBytes;
	}

	/** Records that [`first`, `next`) was sent. */
	onSent(first: number, next: number, bytes: number, hasMore: boolean, nowMs: number): void {
		this.#pageStart = first;
		this.#pageEnd = next;
		this.#sentBytes = bytes;
		this.#hasMore = hasMore;
		this.#sentAtMs = nowMs;
		if (this.#samples.length > 0) this.#retryMs += this.#roundTripMs + bytes / this.#bytesPerMs;
	}

	get #bytesPerMs(): number {
		return Math.max(...this.#samples);
	}

	#reset(): void {
		this.#pageBytes = minPageBytes;
		this.#roundTripMs = Number.POSITIVE_INFINITY;
		this.#samples = [];
	}

	#measure(elapsedMs: number): void {
		// A minimum-size page resets the round-trip estimate, in case the latency has increased.
		this.#roundTripMs = this.#pageBytes === minPageBytes ? elapsedMs : Math.min(this.#roundTripMs, elapsedMs);
		this.#samples = [...this.#samples, this.#sentBytes / elapsedMs].slice(-sampleCount);
		const capacityBytes = this.#bytesPerMs * (this.#roundTripMs + maxPageMs);
		// With a long round trip, a small page says little about the bandwidth, so keep doubling the size while
		// the latency stays flat.
		const isFast = elapsedMs < this.#roundTripMs + maxPageMs / 2;
		const bytes = isFast ? Math.max(capacityBytes, 2 * this.#pageBytes) : capacityBytes;
		this.#pageBytes = Math.floor(Math.min(Math.max(bytes, minPageBytes), maxPageBytes));
	}
}
