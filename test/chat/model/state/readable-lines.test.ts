import {expect, test} from '@jest/globals';
import fc from 'fast-check';
import {encodeChatMessage} from '../../../../source/chat/model/state/message-codec.ts';
import {readableLines} from '../../../../source/chat/model/state/readable-lines.ts';
import type {ChatMessage} from '../../../../source/chat/model/state/types.ts';
import {messageAt} from '../../client/fixtures.ts';

test("readableLines removes exactly other people's private messages, whatever texts and nicks imitate", () => {
	const text = fc.string({
		unit: fc.constantFrom('[', ']', '"', '\\', '\n', 'ж', '"readers":["eve"]', '"readers":["ann"]'),
	});
	const readers = fc.shuffledSubarray(['ann', 'bob', 'eve'], {maxLength: 2});
	const isHidden = ({target}: ChatMessage) => target?.readers?.includes('eve') === false;
	const encode = (messages: readonly ChatMessage[]) => messages.map(encodeChatMessage).join('');
	fc.assert(
		fc.property(fc.array(fc.record({text, nick: text, readers})), all => {
			const messages = all.map(({readers, ...rest}, index) =>
				messageAt(index + 1, {...rest, ...(readers.length > 0 && {target: {room: '@[bob]', readers}})}),
			);
			const {bytes, hidden} = readableLines(Buffer.from(encode(messages)), readers =>
				readers.includes('eve'),
			);
			expect(bytes.toString()).toBe(encode(messages.filter(message => !isHidden(message))));
			expect([...hidden]).toEqual(messages.filter(isHidden).map(({position}) => position));
		}),
	);
});
