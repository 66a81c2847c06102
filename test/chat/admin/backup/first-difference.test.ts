import {writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {firstDifference} from '../../../../source/chat/admin/backup/first-difference.ts';
import {findText} from '../../../../source/chat/model/state/redaction.ts';
import {replicaPaths} from '../../../../source/chat/storage/directory/paths.ts';
import {appendRedactions} from '../../../../source/chat/storage/log/redactions.ts';
import {chainStart, nextHash, systemDisk} from '../../../../source/replication/index.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';

/** Returns a log with these slots, in which each letter is a message that takes most of one read. */
function logOf(...slots: readonly string[]): string {
	const messages = slots.flatMap((letters, index) =>
		Array.from(letters, letter => ({slot: index + 1, text: letter.repeat(40_000)})),
	);
	return messages.map((message, index) => `${JSON.stringify({position: index + 1, ...message})}\n`).join('');
}

describe('firstDifference', () => {
	const whole = logOf('a', 'bc', 'd');

	test.each([
		['accepts a log that has become empty', '', undefined],
		['accepts a log that now ends after a slot', logOf('a', 'bc'), undefined],
		['accepts a log that now ends within a slot', logOf('a', 'b'), undefined],
		['accepts a log that now ends within a line', logOf('a', 'bc').slice(0, -9), undefined],
		['finds a different line in a shorter log', logOf('a', 'x'), 2],
		['finds a shorter slot that is not the last', logOf('a', 'b', 'c'), 2],
		['finds a shorter last line', whole.replace('dd', 'd'), 4],
	])('%s', async (_, other, position) => {
		const [first, second] = [whole, other].map(text => {
			const path = join(temporaryDirectory(), 'chat.jsonl');
			writeFileSync(path, text);
			return {path, bytes: whole.length};
		});
		expect(await firstDifference(first!, second!)).toBe(position);
		expect(await firstDifference(second!, first!)).toBe(position);
	});

	test('accepts a log that ends within a slot whose text only the other log has erased', async () => {
		const lineOf = (position: number, text: string) =>
			`${JSON.stringify({position, slot: 1, text, at: 0})}\n`;
		const original = lineOf(1, 'tulip') + lineOf(2, 'lilac');
		const erased = original.replace('tulip', '     ');
		const [whole, torn] = [erased, lineOf(1, 'tulip')].map(text => {
			const path = join(temporaryDirectory(), 'chat.jsonl');
			writeFileSync(path, text);
			return {path, bytes: original.length};
		});
		const texts = [findText(Buffer.from(original), 0, 1)!];
		const [hash, redactedHash] = [nextHash(chainStart, original), nextHash(chainStart, erased)];
		const {redactions} = replicaPaths(dirname(whole!.path));
		await appendRedactions(redactions, [{slot: 1, texts, hash, redactedHash}], systemDisk);
		expect(await firstDifference(whole!, torn!)).toBeUndefined();
		expect(await firstDifference(torn!, whole!)).toBeUndefined();
	});
});
