import {performance} from 'node:perf_hooks';
import {setTimeout as sleep} from 'node:timers/promises';
import {onCleanup} from './cleanup.ts';

/**
 * How long a test waits for a condition. This only ends a wait that will never succeed, so it is generous,
 * but well below the timeout of a test, whose error would not say what was missing.
 */
export const waitTimeoutMs = 60_000;

// Bound now, because some tests move the clock.
const now = performance.now.bind(performance);

/**
 * Polls until a condition holds. Rejects with the description after `waitTimeoutMs`, or when the test ends.
 */
export async function pollUntil(
	isTrue: () => boolean | Promise<boolean>,
	description: string | (() => string),
	intervalMs = 5,
): Promise<void> {
	const message = () =>
		`timed out waiting for: ${typeof description === 'string' ? description : description()}`;
	let end = now() + waitTimeoutMs;
	let isWaiting = true;
	onCleanup(() => {
		end = 0;
		// Jest ignores the errors of a test that has timed out.
		if (isWaiting) process.stderr.write(`${message()}\n`);
	});
	try {
		while (!(await isTrue())) {
			if (now() > end) throw new Error(message());
			await sleep(intervalMs);
		}
	} finally {
		isWaiting = false;
	}
}

/** Resolves once the clock shows another second, so that a name with the time in it is new. */
export function untilNextSecond(): Promise<void> {
	const start = new Date().toString();
	return pollUntil(() => new Date().toString() !== start, 'the next second');
}
