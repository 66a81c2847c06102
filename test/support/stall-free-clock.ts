import type {jest} from '@jest/globals';

/** The most that the clock advances in one turn of the event loop, however long that turn takes. */
const maxStepMs = 10;

/**
 * Makes jest's fake timers keep pace with real time, but leave out the time for which the process stands
 * still. A timeout then fires only after the sockets have been read many times, so it cannot overtake an
 * answer from this process. Returns a function that stops the clock.
 *
 * The clock drives `Date`, `performance` and the global timers. It moves about once per millisecond, and
 * never while code runs, so a short duration may be measured as zero. Child processes, `node:timers` and
 * `pollUntil` stay in real time.
 */
export function startStallFreeClock(
	timers: Pick<typeof jest, 'useFakeTimers' | 'advanceTimersByTime'>,
): () => void {
	// biome-ignore lint/correctness/useHookAtTopLevel: this is not a React hook
	timers.useFakeTimers({doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate', 'clearImmediate']});
	let steppedAt = performance.now();
	const interval = setInterval(() => {
		const elapsedMs = performance.now() - steppedAt;
		steppedAt += elapsedMs;
		timers.advanceTimersByTime(Math.min(elapsedMs, maxStepMs));
	}, 1);
	return () => clearInterval(interval);
}
