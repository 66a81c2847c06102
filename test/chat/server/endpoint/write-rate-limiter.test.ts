import {expect, test} from '@jest/globals';
import {defaultEndpointLimits} from '../../../../source/chat/server/endpoint/limits.ts';
import {WriteRateLimiter} from '../../../../source/chat/server/endpoint/write-rate-limiter.ts';

const mebibyte = 1_048_576;

test('WriteRateLimiter allows a burst, then a fixed number of bytes per second', () => {
	let now = 5000;
	// This rate allows a burst of 1 MiB.
	const rate = new WriteRateLimiter(1024, defaultEndpointLimits.writeBurstSeconds, () => now);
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
	// However long the idle period, the bucket refills to only one burst.
	now += 1e9;
	expect([write(mebibyte + 1), write(1)]).toEqual([true, false]);
});

test('WriteRateLimiter is disabled by a rate of 0', () => {
	const rate = new WriteRateLimiter(0, 1, () => 0);
	rate.add('ada', 1e15);
	expect(rate.mayWrite('ada')).toBe(true);
});
