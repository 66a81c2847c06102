import {expect, test} from '@jest/globals';
import {WriteRateLimiter} from '../../../source/chat/gateway/write-rate.ts';

const mebibyte = 1_048_576;

test('WriteRateLimiter allows a burst, then so many bytes a second', () => {
	let now = 5000;
	// 1 MiB at once.
	const rate = new WriteRateLimiter(1024, () => now);
	const write = (bytes: number) => {
		const mayWrite = rate.mayWrite('ada');
		if (mayWrite) rate.add('ada', bytes);
		return mayWrite;
	};
	expect([write(mebibyte), write(1024), write(1)]).toEqual([true, true, false]);
	now += 999;
	expect(write(1)).toBe(false);
	now += 1;
	expect([write(1024), write(1)]).toEqual([true, false]);
	expect(rate.mayWrite('bob')).toBe(true);
	// A long silence saves up one burst, no more.
	now += 1e9;
	expect([write(mebibyte + 1), write(1)]).toEqual([true, false]);
});

test('WriteRateLimiter has no limit if it is 0', () => {
	const rate = new WriteRateLimiter(0, () => 0);
	rate.add('ada', 1e15);
	expect(rate.mayWrite('ada')).toBe(true);
});
