/** A distribution of durations since the replica started, with cumulative buckets as in Prometheus. */
export type Durations = {
	readonly count: number;
	readonly sumMs: number;
	/** For each bound, in ascending order, the number of durations that did not exceed it. */
	readonly buckets: ReadonlyArray<{readonly upToMs: number; readonly count: number}>;
};

/** Powers of two from a quarter of a millisecond to 16 seconds. */
const boundsMs = Array.from({length: 17}, (_, index) => 2 ** (index - 2));

/** Counts durations in fixed buckets. */
export class Histogram {
	#count = 0;
	#sumMs = 0;
	readonly #buckets = boundsMs.map(upToMs => ({upToMs, count: 0}));

	/** Records `count` operations that each took `ms` milliseconds. */
	record(ms: number, count = 1): void {
		this.#count += count;
		this.#sumMs += ms * count;
		for (const bucket of this.#buckets) if (ms <= bucket.upToMs) bucket.count += count;
	}

	get durations(): Durations {
		return {count: this.#count, sumMs: this.#sumMs, buckets: this.#buckets.map(bucket => ({...bucket}))};
	}
}
