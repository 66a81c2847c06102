import {afterEach, beforeEach, describe, expect, jest, test} from '@jest/globals';
import {AccessLog} from '../../../source/common/sockets/access-log.ts';

beforeEach(() => {
	jest.useFakeTimers();
});
afterEach(() => {
	jest.useRealTimers();
});

describe('AccessLog', () => {
	test('logs a repeated line once, and its count once a minute', () => {
		const lines: string[] = [];
		const accessLog = new AccessLog(line => lines.push(line));
		for (let count = 0; count < 120; count++) accessLog.add('::ffff:10.0.0.7', 'sent nonsense');
		accessLog.add('10.0.0.8', 'sent nonsense');
		expect(lines).toEqual(['10.0.0.7: sent nonsense', '10.0.0.8: sent nonsense']);
		jest.advanceTimersByTime(60_000);
		expect(lines.slice(2)).toEqual(['10.0.0.7: sent nonsense (119 more times in the last minute)']);
		accessLog.add('10.0.0.7', 'sent nonsense');
		expect(lines).toHaveLength(4);
	});

	test('an attacker with many addresses and messages cannot flood the log', () => {
		const lines: string[] = [];
		const accessLog = new AccessLog(line => lines.push(line));
		for (let count = 0; count < 1000; count++)
			accessLog.add(`10.0.${count % 250}.1`, `uses protocol ${count}`);
		expect(lines).toHaveLength(50);
		jest.advanceTimersByTime(60_000);
		expect(lines.slice(50)).toEqual(['950 other lines were suppressed in the last minute']);
	});

	test('one network cannot crowd out the lines of others', () => {
		const lines: string[] = [];
		const accessLog = new AccessLog(line => lines.push(line));
		for (let count = 0; count < 1000; count++)
			accessLog.add('10.0.0.7', `x${count} sends the fault command kill`);
		accessLog.add('10.0.0.8', 'alice sends the fault command kill');
		accessLog.add('10.0.0.7', 'bob sends the fault command kill', true);
		expect(lines.slice(5)).toEqual([
			'10.0.0.8: alice sends the fault command kill',
			'10.0.0.7: bob sends the fault command kill',
		]);
	});
});
