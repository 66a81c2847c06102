import {expect, test} from '@jest/globals';
import {ClientStore} from '../../source/chat/client/client-store.ts';
import {History} from '../../source/irc/history.ts';
import {toHistoryLines} from '../../source/irc/messages.ts';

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
	const tags = {hasTime: true, hasIds: false, batch: undefined};
	const lines = history.latest(0)!.map(each => toHistoryLines(each, tags, 'ann!ann@chat'));
	expect(lines.map(line => line.replace(/^.* PRIVMSG /, ''))).toEqual([
		'#main :hello\r\n',
		'#main :(removed)\r\n',
	]);
});
