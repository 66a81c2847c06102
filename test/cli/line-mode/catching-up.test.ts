/** Line mode after a day off. */
import {readdirSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {SavedLevels} from '../../../cli/line-mode/saved-levels.ts';
import {ConversationFile} from '../../../cli/saved/conversation-file.ts';
import {Correspondents} from '../../../source/chat/client/store/correspondents.ts';
import {Renames} from '../../../source/chat/model/people/names.ts';
import {targetOf} from '../../../source/chat/model/state/rooms.ts';
import {newConversation} from '../../../source/screen/state.ts';
import {uiStateOf} from '../../screen/fixtures.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {startChat} from './person.ts';

const numbersIn = (output: string) =>
	Array.from(output.matchAll(/ann: missed (\d+)/g), match => Number(match[1]));
const range = (first: number, last: number) =>
	Array.from({length: last - first + 1}, (_, index) => first + index);

test.concurrent('says what is unread, reads it in order, and keeps the rest for the next start', async () => {
	const {ann, open, openAndWrite} = await startChat();
	const first = await openAndWrite();
	await first.ask('/join ops', /writing in #ops/);
	await first.ask('/set notify all', /notify.*all/);
	await first.ask('/quit', /\[exit 0\]/);
	for (const number of range(1, 44))
		await ann.submit(`missed ${number}`, targetOf(number % 4 ? '#ops' : '#main'));
	await ann.submit('a private word', targetOf('@bob'));
	await ann.submit('not his room', targetOf('#other'));

	const second = await open();
	expect(await second.waitUntil(/unread: .*\/unread reads/)).toContain(
		'unread: 33 in #ops, 11 in #main, 1 in @ann (shown above); /unread reads',
	);
	await ann.delete(3);
	await ann.submit('live', targetOf('#ops'));
	await second.waitUntil(/ann: live/);
	const page = await second.ask('/unread', /24 more messages/);
	expect(numbersIn(page)).toEqual([1, ...range(3, 20)]);
	await second.ask('/join ops', /writing in #ops/);
	await second.ask('/set notify', /notify.*all/);
	await second.ask('/quit', /\[exit 0\]/);

	const third = await open();
	expect(await third.waitUntil(/unread: .*\/unread reads/)).toContain(
		'unread: 19 in #ops, 6 in #main (shown above); /unread',
	);
	expect(numbersIn(await third.ask('/unread', /nothing more is unread/))).toEqual(
		range(21, 44).filter(number => number % 4),
	);
	await third.ask('/quit', /\[exit 0\]/);
	expect((await open()).text).not.toContain('unread');
});

test.concurrent('/unread clear counts everything as read, and a first visit has nothing unread', async () => {
	const {ann, open} = await startChat();
	for (const number of range(1, 12))
		for (const room of ['#main', '#ops']) await ann.submit(`old ${number}`, targetOf(room));
	const first = await open();
	expect(first.text).not.toContain('unread');
	await first.ask('/join ops\r/quit', /\[exit 0\]/);
	for (const number of range(1, 12)) await ann.submit(`missed ${number}`);
	const second = await open();
	expect(await second.waitUntil(/unread: .*\/unread reads/)).toContain('unread: 12 in #main;');
	expect(numbersIn(await second.ask('/unread clear', /nothing more is unread/))).toEqual([]);
	await second.ask('/quit', /\[exit 0\]/);
	expect((await open()).text).not.toContain('unread');
});

test.concurrent('a first visit leaves a mention unread until it has been printed', async () => {
	const {ann, open} = await startChat();
	await ann.submit('@bob please sign');
	for (const number of range(1, 12)) await ann.submit(`old ${number}`);
	const first = await open();
	expect(await first.waitUntil(/unread: .*\/unread reads/)).toContain('unread: 1 in #main;');
	await first.ask('/quit', /\[exit 0\]/);
	const second = await open();
	expect(await second.ask('/unread', /nothing more is unread/)).toContain('@bob please sign');
	await second.ask('/quit', /\[exit 0\]/);
	expect((await open()).text).not.toContain('unread');
});

test("a level that line mode saves reaches the TUI, and changes nothing else of that one's state", () => {
	const directory = temporaryDirectory();
	const tui = () =>
		new ConversationFile(join(directory, 'state.json'), new Correspondents(() => new Renames()));
	const save = (room: string) =>
		new SavedLevels(directory).save(new Map(), uiStateOf({notifyLevels: new Map([[room, 'never']])}));
	save('#ops');
	const window = tui();
	expect(window.read()).toMatchObject({countedPosition: null, notifyLevels: new Map([['#ops', 'never']])});

	window.write(
		uiStateOf({lastPosition: 7, conversations: [newConversation('#main'), newConversation('#ci')]}),
	);
	const {notifyLevels: _, ...rest} = JSON.parse(readFileSync(join(directory, 'state.json'), 'utf8'));
	save('#ci');
	expect(JSON.parse(readFileSync(join(directory, 'state.json'), 'utf8'))).toMatchObject(rest);
	expect([...tui().read()!.notifyLevels.keys()]).toEqual(['#ops', '#ci']);
	expect(readdirSync(directory).sort()).toEqual(['state.json']);
});
