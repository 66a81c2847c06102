import {describe, expect, test} from '@jest/globals';
import {DecodedSections} from '../../../../source/chat/storage/log/decoded-sections.ts';
import {messageAt} from '../../client/fixtures.ts';

/** In this log, each slot has one message of 100 bytes. */
const pointAt = slot => ({slot, position: slot, bytes: 100 * slot, hash: ''});

function createSections(maxBytes) {
	const reads = [];
	const sections = new DecodedSections(async (from, to) => {
		reads.push([from.slot, to.slot]);
		return Array.from({length: to.slot - from.slot}, (_, index) => messageAt(from.slot + 1 + index));
	}, maxBytes);
	const get = async (start, end) =>
		(await sections.get(pointAt(start), pointAt(end))).messages.map(({position}) => position);
	return {sections, reads, get};
}

describe('DecodedSections', () => {
	test('reads only the new lines of a section that has grown', async () => {
		const {reads, get} = createSections();
		expect([await get(0, 2), await get(0, 2), await get(0, 3)]).toEqual([
			[1, 2],
			[1, 2],
			[1, 2, 3],
		]);
		expect(reads).toEqual([
			[0, 2],
			[2, 3],
		]);
	});

	test('stays within its size by dropping the least recently used section', async () => {
		const {reads, get} = createSections(400);
		for (const start of [0, 2, 0, 4, 0, 2]) await get(start, start + 2);
		expect(reads.map(([start]) => start)).toEqual([0, 2, 4, 2]);
	});

	test('forgets the section of an erased text, even if that is being read', async () => {
		const {sections, reads, get} = createSections();
		for (const start of [0, 2]) await get(start, start + 2);
		sections.forget(2);
		const reading = get(4, 6);
		sections.forget(5);
		await reading;
		for (const start of [0, 2, 4]) await get(start, start + 2);
		expect(reads.map(([start]) => start)).toEqual([0, 2, 4, 0, 4]);
	});
});
