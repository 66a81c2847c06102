import {expect, test} from '@jest/globals';
import {ClientStore} from '../../source/chat/client/store/client-store.ts';
import {History} from '../../source/irc/history.ts';
import {toHistoryLines} from '../../source/irc/messages.ts';
import {messageAt, messagesFrom} from '../chat/client/fixtures.ts';
import {readFrom} from '../support/message-reader.ts';

test('a redacted text is not sent to IRC clients that connect later', () => {
	const store = new ClientStore();
	const history = new History(store);
	const message = {slot: 1, client: 'c', sequence: 1, author: '', nick: 'ann', at: 1};
	const messages = [
		{...message, position: 1, text: 'hello'},
		{...message, position: 2, text: 'hunter2'},
	];
	store.append({after: 0, end: 2, messages});
	store.onServerEvent({name: 'redacted', data: [[2, 'root']]});
	const tags = {hasTime: true, hasIds: false, foundings: [], batch: undefined};
	const lines = history
		.latest(0)!
		.map(each => toHistoryLines(each, tags, {mask: 'ann!ann@chat', to: '#main'}));
	expect(lines.map(line => line.replace(/^.* PRIVMSG /, ''))).toEqual([
		'#main :hello\r\n',
		'#main :(removed)\r\n',
	]);
});

test('a replay gets only the mentions of its nick, and only the part of a shared page that it has missed', async () => {
	const messages = messagesFrom(1, 600);
	const store = new ClientStore(async request => readFrom(messages, request));
	store.append({after: 600, end: 602, messages: [messageAt(601, {text: '@bob hi'}), messageAt(602)]});
	const history = new History(store);
	expect(await history.mentions(['bob'], 600, () => true)).toMatchObject([{position: 601}]);
	expect((await history.page('#main', 598)).messages).toMatchObject([{position: 599}, {position: 600}]);
	expect((await history.page('#ops', 598)).messages).toEqual([]);
	expect(await history.startOfLast(3, '#main')).toBe(599);
});

test('a page of private messages takes one request, even if that finds nothing', async () => {
	const store = new ClientStore(async ({after}) => ({after, end: Math.min(after + 10, 100), messages: []}));
	expect(await new History(store).privatePage(0, 100)).toEqual({after: 0, end: 10, messages: []});
});

test('a load session mentions nobody', async () => {
	const store = new ClientStore();
	const messages = ['#load', '#ops'].map((room, index) =>
		messageAt(index + 1, {text: '@bob hi', target: {room}}),
	);
	store.append({after: 0, end: 2, messages});
	expect(await new History(store).mentions(['bob'], 0, () => true)).toMatchObject([{position: 2}]);
});
