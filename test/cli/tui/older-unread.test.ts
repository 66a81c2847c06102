import {expect, test} from '@jest/globals';
import {readOlderUnread} from '../../../cli/tui/older-unread.ts';
import type {ReadPart} from '../../../source/chat/client/log-reads.ts';
import {createTest} from '../../../source/chat/model/state/message-filter.ts';
import {chatMessageOf, createScreen, screenInputOf} from '../../screen/fixtures.ts';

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
