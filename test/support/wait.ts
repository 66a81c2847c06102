import {performance} from 'node:perf_hooks';
import {setTimeout as sleep} from 'node:timers/promises';

/**
 * How long a test waits for a condition. This only ends a wait that will never succeed, so it is generous, but
 * well below the timeout of a test, whose error would not say what was missing.
 */
export const waitTimeoutMs = 60_000;

// Bound now, because some tests move the clock.
const now = performance.now.bind(performance);

/** Polls until a condition holds. Rejects after `waitTimeoutMs` with an error that includes the description. */
export async function pollUntil(
	isTrue: () => boolean | Promise<boolean>,
	description: string | (() => string),
	intervalMs = 5,
): Promise<void> {
	const end = now() + waitTimeoutMs;
	while (!(await isTrue())) {
		if (now() > end)
			throw new Error(
				`timed out waiting for: ${typeof description === 'string' ? description : description()}`,
			);
		await sleep(intervalMs);
	}
}
