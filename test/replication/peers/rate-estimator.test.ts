import {describe, expect, test} from '@jest/globals';
import {RateEstimator} from '../../../source/replication/peers/rate-estimator.ts';

/**
 * Simulates a peer that requests each page as soon as it has received the previous one. Returns the page
 * sizes.
 */
function requestPages(
	estimator: RateEstimator,
	pages: number,
	durationMs: (bytes: number, page: number) => number,
): number[] {
	const sizes: number[] = [];
	let now = 1000;
	let first = 0;
	for (let page = 0; page < pages; page++) {
		const bytes = estimator.bytesFor(first, now);
		sizes.push(bytes);
		estimator.onSent(first, first + bytes, bytes, true, now);
		first += bytes;
		now += durationMs(bytes, page);
	}

	return sizes;
}

const kibibyte = 1024;

describe('RateEstimator: size of a page', () => {
	test.each([
		['64 kbit/s', 8],
		['1 Mbit/s', 125],
		['10 Mbit/s', 1250],
	])('%s', (_, bytesPerMs) => {
		for (const roundTripMs of [1, 150]) {
			const sizes = requestPages(new RateEstimator(), 200, bytes => roundTripMs + bytes / bytesPerMs);
			expect(sizes[0]).toBe(2 * kibibyte);
			expect(sizes.every(Number.isInteger)).toBe(true);
			const longestMs = Math.max(...sizes.slice(1)) / bytesPerMs;
			expect(longestMs).toBeLessThanOrEqual(Math.max(100, (4 * kibibyte) / bytesPerMs));
			const bytes = sizes.reduce((sum, size) => sum + size, 0);
			const busyMs = bytes / bytesPerMs;
			// Each page costs a round trip, and occupies the connection for 50 ms.
			expect(busyMs / (busyMs + 200 * roundTripMs)).toBeGreaterThan(roundTripMs === 1 ? 0.9 : 0.2);
		}
	});

	test('reaches the maximum after a few pages on a fast connection, whatever the round trip', () => {
		for (const [roundTripMs, pages] of [
			[1, 6],
			[20, 8],
			[200, 8],
		] as const) {
			const sizes = requestPages(new RateEstimator(), pages + 100, bytes => roundTripMs + bytes / 100_000);
			expect(sizes.slice(pages)).toEqual(Array(100).fill(256 * kibibyte));
		}
	});

	test('ignores delays of individual pages', () => {
		const sizes = requestPages(new RateEstimator(), 300, (_, page) => (page % 3 === 0 ? 5 : 300));
		expect(Math.min(...sizes.slice(40))).toBeGreaterThan(200 * kibibyte);
	});

	test('does not mistake a longer round trip for lower bandwidth', () => {
		const sizes = requestPages(
			new RateEstimator(),
			300,
			(bytes, page) => (page < 20 ? 2 : 200) + bytes / 100_000,
		);
		expect(sizes.slice(100)).toContain(256 * kibibyte);
		const sum = sizes.slice(100).reduce((all, size) => all + size, 0);
		expect(sum / 200).toBeGreaterThan(100 * kibibyte);
	});

	test('follows a lower bandwidth within a few pages', () => {
		const sizes = requestPages(
			new RateEstimator(),
			60,
			(bytes, page) => 2 + bytes / (page < 20 ? 100_000 : 125),
		);
		expect(Math.max(...sizes.slice(30))).toBeLessThan(12 * kibibyte);
	});
});

describe('RateEstimator: repeated requests', () => {
	const afterFirstPage = () => {
		const estimator = new RateEstimator();
		expect(estimator.bytesFor(10, 0)).toBe(2048);
		estimator.onSent(10, 20, 2048, true, 0);
		return estimator;
	};

	test('get nothing while the page is in flight, with exponential backoff', () => {
		const estimator = afterFirstPage();
		expect([estimator.bytesFor(10, 100), estimator.bytesFor(19, 199)]).toEqual([0, 0]);
		expect(estimator.bytesFor(10, 250)).toBe(2048);
		estimator.onSent(10, 20, 2048, true, 250);
		expect([estimator.bytesFor(10, 640), estimator.bytesFor(10, 660)]).toEqual([0, 2048]);
	});

	test('get nothing for as long as the connection needs for the page', () => {
		const estimator = afterFirstPage();
		expect(estimator.bytesFor(20, 100)).toBeGreaterThan(0);
		estimator.onSent(20, 21, 204_800, false, 100);
		expect([estimator.bytesFor(20, 5000), estimator.bytesFor(20, 11_000)]).toEqual([0, 2048]);
	});

	test('are served if they begin elsewhere', () => {
		expect([afterFirstPage().bytesFor(9, 100), afterFirstPage().bytesFor(21, 100)]).toEqual([2048, 2048]);
	});
});

test('RateEstimator resets the estimate for a new series of requests', () => {
	const estimator = new RateEstimator();
	requestPages(estimator, 10, () => 1);
	const end = 10_000_000;
	estimator.onSent(end, end + 1, 100, false, 2000);
	expect(estimator.bytesFor(end + 1, 2001)).toBe(2048);
});
