import {describe, expect, test} from '@jest/globals';
import {findFirst, type ReadPart, readAll} from '../../../source/chat/client/log-reads.ts';
import {messagesFrom} from './fixtures.ts';

/** Fails instead of letting a search run forever. */
function limited(read: ReadPart): ReadPart {
	let count = 0;
	return request => (++count > 100 ? Promise.reject(new Error('no progress')) : read(request));
}

describe('reading from a replica that lies', () => {
	test.each([-1, 1] as const)('ends if it repeats a page, in direction %d', async by => {
		const read = limited(async () => ({after: 3, end: 5, messages: []}));
		await expect(readAll(read, {after: 0, before: 10, by, limit: 1})).rejects.toMatchObject({
			code: 'unanswered',
		});
	});

	test('ends if it reports a huge position', async () => {
		const read = limited(async ({after}) => ({after, end: after + 1, messages: messagesFrom(after + 1, 1)}));
		expect(await findFirst(read, 2 ** 49, ({position}) => position >= 2 ** 40)).toBe(2 ** 40);
	});
});
