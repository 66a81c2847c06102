import {jest} from '@jest/globals';
import {onCleanup} from '../support/cleanup.ts';

/**
 * Lets this process's clock run on from `timeMs` until the test ends, so that nothing in a set has expired.
 */
export function setClockBack(timeMs: number): void {
	const {now} = Date;
	const offsetMs = timeMs - now();
	const spy = jest.spyOn(Date, 'now').mockImplementation(() => now() + offsetMs);
	onCleanup(() => spy.mockRestore());
}
