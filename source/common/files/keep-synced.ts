import {fsync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {promisify} from 'node:util';

const intervalMs = 1000;

/**
 * Syncs a growing file in the background once a second, and a last time when `signal` aborts. Resolves after
 * that, and rejects with the first error, which Linux would not report again.
 */
export async function keepSynced(file: number, signal: AbortSignal): Promise<void> {
	for (let isLast = false; !isLast; ) {
		await sleep(intervalMs, undefined, {signal, ref: false}).catch(() => {});
		isLast = signal.aborted;
		await promisify(fsync)(file);
	}
}
