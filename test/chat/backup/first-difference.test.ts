import {writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {firstDifference} from '../../../source/chat/backup/first-difference.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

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
});
