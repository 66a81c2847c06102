/**
 * Wherever a size in bytes could be estimated from a string's length, crosses the limit with each width of
 * UTF-8.
 */
import {describe, expect, test} from '@jest/globals';
import {JournalValues} from '../source/chat/admin/backup/journal-values.ts';
import {maxTextBytes} from '../source/chat/model/protocol/limits.ts';
import {chatValues} from '../source/chat/model/protocol/value-codec.ts';
import {encodeEntry} from '../source/replication/journal/entry-codec.ts';
import {startCluster} from './chat/server/test-cluster.ts';
import {characterOfEachWidth} from './support/text-of-bytes.ts';

describe.each(characterOfEachWidth)('texts of %s', character => {
	const longest = character.repeat(maxTextBytes / Buffer.byteLength(character));

	test('are accepted up to the limit, and read back in pages after a restart', async () => {
		const cluster = await startCluster(0);
		const credentials = await cluster.operator();
		const writer = cluster.connect({credentials});
		expect(await writer.session('ann').submit(longest + character)).toMatchObject({
			status: 'failed',
			code: 'invalid',
		});
		const count = 100;
		await Promise.all(Array.from({length: count}, () => writer.session('ann').submit(longest)));
		await cluster.stop(0);
		await cluster.start(0);
		const messages = await cluster.connect({credentials}).read({limit: count});
		expect(messages.filter(({text}) => text === longest)).toHaveLength(count);
	});

	test('are read back from the blocks in which a restore keeps votes', () => {
		const request = {
			type: 'message',
			client: 'c',
			session: 1,
			sequence: 1,
			nick: 'n',
			text: longest,
		} as const;
		const votes = Array.from(
			{length: 600},
			(_, at) => ({type: 'accepted', view: 1, slot: at + 1, value: {at, requests: [request]}}) as const,
		);
		const values = new JournalValues();
		for (const vote of votes) values.add(vote, encodeEntry(chatValues, vote));
		for (const {slot, value} of votes) expect(values.latest(slot)).toEqual(value);
	});
});
