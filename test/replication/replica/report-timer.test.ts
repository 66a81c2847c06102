import {afterEach, beforeEach, expect, jest, test} from '@jest/globals';
import {ReportTiming} from '../../../source/replication/replica/report-timer.ts';

beforeEach(() => {
	jest.useFakeTimers();
});
afterEach(() => {
	jest.useRealTimers();
});

test.each([
	['every second while there is news', 1000, true, 60],
	['every five seconds while there is none', 1000, false, 12],
	['every second if heartbeats are too rare to show that the replica runs', 10_000, false, 60],
])('ReportTiming sends %s', (_when, electionTimeoutMs, hasNews, expected) => {
	let sent = 0;
	const timing = new ReportTiming({electionTimeoutMs, hasNews: () => hasNews, send: () => sent++});
	for (let ms = 0; ms < 60_000; ms += 10) {
		jest.advanceTimersByTime(10);
		timing.sendWhenDue();
	}

	expect(sent).toBe(expected);
});
