import {expect, test} from '@jest/globals';
import {RoundTrip} from '../../../../source/chat/client/connection/round-trip.ts';

test.each([
	[[], null],
	[[5], 5],
	[[1, 4, 4, 4], 1],
	[[20, 29, 29, 29], 20],
	[[20, 31, 31], 20],
	[[20, 31, 31, 31], 31],
	[[20, 11], 20],
	[[20, 9], 9],
])('RoundTrip after samples of %j ms shows %p', (times, expected) => {
	const roundTrip = new RoundTrip();
	for (const ms of times) roundTrip.add(ms);
	expect(roundTrip.ms).toBe(expected);
});
