import {createHistogram} from 'node:perf_hooks';

const microsecondsPerMs = 1000;

/** A histogram of latencies in milliseconds, accurate to a microsecond or five significant digits. */
export class LatencyHistogram {
	readonly #histogram = createHistogram({figures: 5});

	record(ms: number): void {
		this.#histogram.record(Math.max(1, Math.round(ms * microsecondsPerMs)));
	}

	/**
	 * Returns the nearest-rank quantile for `share` (0 to 1) in milliseconds, or null if nothing was recorded.
	 */
	quantile(share: number): number | null {
		const {count} = this.#histogram;
		if (count === 0) return null;
		// Round the rank up, because the histogram would round it to the nearest integer.
		const rank = Math.max(1, Math.ceil(share * count));
		return this.#histogram.percentile((100 * rank) / count) / microsecondsPerMs;
	}
}
