let offsetMs = Number.NEGATIVE_INFINITY;

/**
 * Returns Unix milliseconds that never decrease, for durations and deadlines. Follows the wall clock forward,
 * because `performance.now` stops during sleep, and stays ahead of it once it has been set back.
 */
export function steadyTime(): number {
	const [time, elapsedMs] = [Date.now(), performance.now()];
	offsetMs = Math.max(offsetMs, time - elapsedMs);
	return Math.max(time, Math.floor(offsetMs + elapsedMs));
}

/** Returns how far `steadyTime` is ahead of the wall clock, in milliseconds rounded to whole seconds. */
export const setBackMs = (): number => 1000 * Math.max(0, Math.round((steadyTime() - Date.now()) / 1000));
