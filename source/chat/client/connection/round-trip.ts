/**
 * The round-trip estimate ignores changes up to this many milliseconds, or up to half of its current value.
 */
const toleranceMs = 3;
const keptTimes = 3;

/** Estimates the round trip as the shortest recent sample, since longer ones include scheduling delays. */
export class RoundTrip {
	/**
	 * The estimate, or null before the first sample. It has hysteresis, because every change redraws the TUI.
	 */
	ms: number | null = null;
	#latest: readonly number[] = [];

	add(ms: number): void {
		this.#latest = [ms, ...this.#latest].slice(0, keptTimes);
		const shortest = Math.min(...this.#latest);
		if (this.ms === null || Math.abs(shortest - this.ms) > Math.max(toleranceMs, this.ms / 2))
			this.ms = shortest;
	}
}
