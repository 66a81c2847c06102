/** Changes up to this, or up to half of the value, are ignored. */
const toleranceMs = 3;
const keptTimes = 3;

/** The shortest of the latest round trip times, because the others have waited for a busy process. */
export class RoundTrip {
	/** Null until the first one. Changes only clearly, because every change redraws the screen. */
	ms: number | null = null;
	#latest: readonly number[] = [];

	add(ms: number): void {
		this.#latest = [ms, ...this.#latest].slice(0, keptTimes);
		const shortest = Math.min(...this.#latest);
		if (this.ms === null || Math.abs(shortest - this.ms) > Math.max(toleranceMs, this.ms / 2))
			this.ms = shortest;
	}
}
