import {expect, test} from '@jest/globals';
import {ReportTimer} from '../../../source/replication/replica/report-timer.ts';

test.each([
	['every second while there is news', 1000, true, 60],
	['every five seconds while there is none', 1000, false, 12],
	['every second if heartbeats are too rare to show that the replica runs', 10_000, false, 60],
])('ReportTimer sends %s', (_when, electionTimeoutMs, hasNews, expected) => {
	let nowMs = 0;
	let sent = 0;
	const timer = new ReportTimer({
		now: () => nowMs,
		electionTimeoutMs,
		hasNews: () => hasNews,
		send: () => sent++,
	});
	while (nowMs < 60_000) {
		nowMs += 10;
		timer.sendIfDue();
	}

	expect(sent).toBe(expected);
});
