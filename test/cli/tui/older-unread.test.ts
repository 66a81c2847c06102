import {expect, test} from '@jest/globals';
import {readOlderUnread} from '../../../cli/tui/older-unread.ts';
import type {ReadPart} from '../../../source/chat/client/reading/log-reads.ts';
import {createTest} from '../../../source/chat/model/state/message-filter.ts';
import {chatMessageOf, createScreen, screenInputOf} from '../../screen/fixtures.ts';
import {IndexedChat} from '../../support/indexed-chat.ts';

test('readOlderUnread finds each message that the user has neither read nor answered, once', async () => {
	const log = (
		[
			['eve', '@alice', 'read'],
			['eve', '@alice', 'unread'],
			['kim', '@alice', 'answered'],
			['alice', '@kim', 'the answer'],
			['bob', '#ops', '@alice read'],
			['bob', '#ops', '@alice unread'],
			['bob', '#ops', 'unread'],
			['bob', '#fun', 'not joined'],
			['bob', '#fun', '@all not joined'],
			['bob', '#main', '@all read'],
			['bob', '#main', '@all unread'],
			['bob', '#main', 'all `@all`'],
		] as const
	).map(([nick, room, text], index) =>
		chatMessageOf(index + 1, {
			nick,
			text,
			target: {room, ...(room.startsWith('@') && {readers: ['c'.repeat(32)]})},
		}),
	);
	const read: ReadPart = async ({after, before, ...filter}) => ({
		after,
		end: before! - 1,
		messages: log.slice(after, before! - 1).filter(createTest(filter)),
	});
	const screen = createScreen(
		screenInputOf({
			client: {
				readMarks: [
					['@eve', 1],
					['#main', 10],
					['#ops', 5, 1],
				],
			},
		}),
	);
	const unread = await readOlderUnread({read}, screen, log.length);
	expect(unread.map(({position}) => position)).toEqual([2, 6, 7, 11]);
});

test("a new device reads the log once in 40 rooms, and a bot's messages hide no other conversation", async () => {
	const chat = new IndexedChat(['alice', 'carol', 'pager']);
	const contract = chat.say('carol', '@alice', 'your contract');
	for (let count = 0; count < 6000; count++) {
		chat.say('pager', '@alice', 'an alert');
		chat.say('carol', `#r${count % 40}`, '.'.repeat(200));
	}

	await chat.flush();
	const readMarks = Array.from({length: 40}, (_, index) => [`#r${index}`, 11_000 + 10 * index, 1] as const);
	const screen = createScreen(screenInputOf({client: {readMarks}}));
	const read = chat.connect('alice');
	const {result, share, sent} = await chat.measure(() => readOlderUnread({read}, screen, chat.position));
	expect(result[0]!.position).toBe(contract);
	expect(result.filter(({nick}) => nick === 'pager')).toHaveLength(500);
	expect(new Set(result.map(({target}) => target!.room)).size).toBe(41);
	expect(share).toBeLessThan(1.05);
	expect(sent).toBeLessThan(2500);
	await chat.log.close();
});
