import {describe, expect, jest, test} from '@jest/globals';
import {findFirst, type ReadPart, readAll, readMatching} from '../../../source/chat/client/log-reads.ts';
import {messagesFrom} from './fixtures.ts';

/** Fails instead of letting a search run forever. */
function limited(read: ReadPart): ReadPart {
	let count = 0;
	return request => (++count > 100 ? Promise.reject(new Error('no progress')) : read(request));
}

test.each([-1, 1] as const)(
	'a small limit passes 3,000 rejected messages in few requests, in direction %d',
	async by => {
		const read = jest.fn<ReadPart>(async ({after, before, limit}) => {
			const count = Math.min(limit, before! - after - 1);
			const start = by < 0 ? before! - 1 - count : after;
			return {after: start, end: start + count, messages: messagesFrom(start + 1, count)};
		});
		const request = {after: 0, before: 6003, by, limit: 1};
		const found = await readMatching(read, request, ({position}) => position === 3001 || position === 3002);
		expect(found).toMatchObject([{position: by < 0 ? 3002 : 3001}]);
		expect(read.mock.calls.length).toBeLessThan(15);
	},
);

test('a period holds even if the replica ignores it', async () => {
	const messages = messagesFrom(1, 4).map((message, index) => ({...message, at: [20, 10, 30, 29][index]!}));
	const read: ReadPart = async ({after}) => ({after, end: 4, messages: messages.slice(after)});
	const found = await readMatching(read, {after: 0, by: 1, limit: 9, since: 20, until: 30});
	expect(found).toMatchObject([{position: 1}, {position: 4}]);
});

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
