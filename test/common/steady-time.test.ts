import {expect, jest, test} from '@jest/globals';
import {setBackMs, steadyTime} from '../../source/common/steady-time.ts';

test('steadyTime follows the wall clock forward, but not back', () => {
	jest.useFakeTimers({now: 100_000});
	expect([steadyTime(), setBackMs()]).toEqual([100_000, 0]);
	jest.setSystemTime(40_000);
	jest.advanceTimersByTime(5);
	expect([steadyTime(), setBackMs()]).toEqual([100_005, 60_000]);
	jest.setSystemTime(200_000);
	expect([steadyTime(), setBackMs()]).toEqual([200_000, 0]);
	jest.useRealTimers();
});
