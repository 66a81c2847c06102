import {expect, jest, test} from '@jest/globals';
import type {ReadPart} from '../../source/chat/client/reading/log-reads.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {answerChatHistory} from '../../source/irc/chat-history.ts';
import type {Delivery} from '../../source/irc/delivery.ts';
import type {IrcConnection} from '../../source/irc/irc-connection.ts';
import {messageAt} from '../chat/client/fixtures.ts';

/** A chat in which five messages share each timestamp. */
const messages = Array.from({length: 300}, (_, index) => messageAt(index + 1, {at: Math.floor(index / 5)}));

const read: ReadPart = async ({after, before, by, limit}) => {
	const all = messages.slice(after, before! - 1);
	const part = by > 0 ? all.slice(0, limit) : all.slice(-limit);
	const start = part[0] ? part[0].position - 1 : after;
	return {after: start, end: start + part.length, messages: part};
};

test.each([
	['LATEST #main * 3', false, 2, '299b 300a 300b'],
	['LATEST #main * 1', true, 5, '296a 296b 297a 297b 298a 298b 299a 299b 300a 300b'],
	['AFTER #main msgid=7-1 3', true, 2, '7b 8a 8b'],
	['AROUND #main msgid=7 1', true, 1, '7b'],
])('CHATHISTORY %s formats only the messages of its answer', async (command, hasTime, count, answer) => {
	const linesOf = jest.fn(({position}: ChatMessage) => [`${position}a`, `${position}b`]);
	const send = jest.fn();
	const delivery: Pick<Delivery, 'beginHistory'> = {beginHistory: () => ({linesOf, send})};
	const connection = {tags: {hasTime, foundings: []}} as unknown as IrcConnection;
	await answerChatHistory(
		{read, last: messages.length},
		connection,
		delivery as Delivery,
		command.split(' '),
	);
	expect(send.mock.calls).toEqual([[answer.split(' ')]]);
	expect(linesOf).toHaveBeenCalledTimes(count);
});
