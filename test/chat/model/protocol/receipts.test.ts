import {expect, test} from '@jest/globals';
import {Receipts} from '../../../../source/chat/model/protocol/slow-links.ts';

test('other signs of life replace receipts until a probe is late, and no bytes go unreported', () => {
	const receipts = new Receipts();
	const sent: Array<{now: number; bytes: number}> = [];
	for (let now = 0; now <= 3100; now += 100) {
		if (now === 1000) receipts.reset();
		const bytes = receipts.add(1000, now);
		if (bytes !== undefined) sent.push({now, bytes});
		receipts.postpone();
	}

	expect(sent).toEqual([
		{now: 2700, bytes: 18_000},
		{now: 3100, bytes: 4000},
	]);
});
