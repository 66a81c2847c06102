import {setImmediate} from 'node:timers/promises';
import {describe, expect, jest, test} from '@jest/globals';
import {
	findFirst,
	LogReads,
	type ReadPart,
	readAll,
	readMatching,
} from '../../../../source/chat/client/reading/log-reads.ts';
import {messagesFrom} from '../fixtures.ts';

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

describe('a read that outlasts outages', () => {
	/** Sends the read on ten connections, each of which ends as `end` makes it. Returns its outcome so far. */
	async function outcomeAfter(end: (connection: {hasReplicaFailed: boolean}, reads: LogReads) => void) {
		const reads = new LogReads({}, {now: () => 0});
		const result = reads.read({after: 0, by: 1, limit: 1, name: 'bob'}, {outlastsOutages: true});
		const outcome = Promise.race([result.catch(({code}) => code), setImmediate('waiting')]);
		for (let count = 0; count < 10; count++) {
			const connection = {hasReplicaFailed: false, pageSize: {}, emit: () => true, fail: () => {}};
			reads.onConnected(connection, () => false);
			end(connection, reads);
		}

		return outcome;
	}

	const timeOut = (isSilent: boolean) => (_: unknown, reads: LogReads) => {
		for (const now of [0, 1e9]) reads.check(now, {backlogMs: 0, isSilent});
	};

	test.each([
		['lost', 'waiting', () => {}],
		['silent', 'waiting', timeOut(true)],
		['closed by a refusal', 'unanswered', connection => Object.assign(connection, {hasReplicaFailed: true})],
		['responsive, but do not answer it', 'unanswered', timeOut(false)],
	])('after connections that are %s is %s', async (_, outcome, end) => {
		expect(await outcomeAfter(end)).toBe(outcome);
	});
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
