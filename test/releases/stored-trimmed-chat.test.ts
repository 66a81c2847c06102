/** Opens each release's trimmed chat, and its people's files. `stored/README.md` lists the content. */
import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {crc32} from 'node:zlib';
import {describe, expect, test} from '@jest/globals';
import {readOrigin} from '../../source/chat/admin/backup/origin.ts';
import {describeFormer, findReplaced} from '../../source/chat/admin/backup/set-aside.ts';
import {verifyStorage} from '../../source/chat/admin/backup/verify.ts';
import {readMatching} from '../../source/chat/client/reading/log-reads.ts';
import {createIdentity} from '../../source/chat/model/protocol/identity.ts';
import {privately} from '../../source/chat/model/state/rooms.ts';
import {readStateCache} from '../../source/chat/storage/log/state-cache.ts';
import {systemDisk} from '../../source/replication/index.ts';
import {runCommand, TestProcess, waitUntil} from '../cli/test-process.ts';
import {onCleanup} from '../support/cleanup.ts';
import {TestTerminal} from '../support/terminal.ts';
import {parseValues, pathsMissingFrom} from './key-paths.ts';
import {StoredChat} from './stored-chat.ts';
import {chatLogOf, findFile, setsWith, storedDirectory} from './stored-files.ts';

const valuesIn = (root: string, file: RegExp) => parseValues(readFileSync(findFile(root, file), 'utf8'));

describe.each(setsWith('trimmed'))('the trimmed chat of %s', set => {
	const stored = join(storedDirectory, set, 'trimmed');
	const copy = () => StoredChat.copy(set, 'trimmed');

	async function startChat(): Promise<StoredChat> {
		const chat = await copy();
		await chat.start();
		return chat;
	}

	test('starts with the messages that were kept, and with all later ones', async () => {
		const chat = await copy();
		expect(await verifyStorage(chat.path('data'))).toMatchObject({ok: true});
		await chat.start();
		const {read} = await chat.connect('bob');
		expect(await read('#main')).toEqual([
			'ann: the first that is kept',
			'ann: (deleted)',
			'ann: bob: are you there?',
			'cyd: hello from cyd',
		]);
		expect(await read('#log')).toHaveLength(20);
		expect(await read(privately)).toEqual(['ann: not announced yet']);
		await chat.stop();
		expect(chatLogOf(chat.root).slice(0, chatLogOf(stored).length)).toBe(chatLogOf(stored));
	});

	test('has an index whose summaries fit the log, and serve a search by time', async () => {
		const chat = await copy();
		const {marks} = (await readStateCache(chat.path('data/replica-0/snapshot'), systemDisk))!;
		const firstSection = Buffer.from(chatLogOf(stored)).subarray(0, marks[1]!.bytes);
		expect(marks[0]!.summary!.checksum).toBe(crc32(firstSection));
		await chat.start();
		const {client} = await chat.connect('bob');
		const search = {after: 0, before: 29, by: 1, limit: 1} as const;
		for (const {position, summary} of marks)
			expect(await readMatching(client.store.read, {...search, since: summary!.times[0]!})).toMatchObject([
				{position: Math.max(3, position + 1)},
			]);
	});

	test('knows how it was restored, and which chat it has replaced', async () => {
		const data = (await copy()).path('data');
		expect(await readOrigin(data)).toMatchObject({last: {position: 3}, options: '--last 1'});
		const former = (await findReplaced(data))!;
		expect(await describeFormer(former)).toContain('with any erased or dropped texts, and perhaps messages');
		expect(await verifyStorage(former)).toMatchObject({ok: true, replicas: [{log: {messages: 3}}]});
	});

	test("gives a second person their stored key, even after the account's own has changed", async () => {
		const chat = await startChat();
		writeFileSync(chat.path('devices/ann/share/paxos-chat/identity'), `${createIdentity().word}\n`);
		const options = {...chat.onDevice('ann', chat.root), input: '{"edit":4,"text":"tock"}\n'};
		expect(await runCommand(['--json', '--nick', 'clock'], options)).toMatchObject({code: 0});
		const {read} = await chat.connect('bob');
		expect((await read('#log'))[0]).toBe('clock: tock (edited)');
	});

	test('gives the TUI the draft of a reply, and keeps the mention and the settings', async () => {
		const chat = await startChat();
		const screen = new TestTerminal([], chat.onDevice('bob', chat.root));
		await screen.waitUntil(/hello from cyd.*half a reply/s);
		screen.write('\r');
		const {read} = await chat.connect('ann');
		const reply = "bob: (reply to ann's #26) half a reply";
		await waitUntil(async () => (await read('#main')).at(-1) === reply, 'the reply');
		screen.write('/set notifier\r');
		await screen.waitUntil(/notifier true/);
		screen.kill('SIGTERM');
		await screen.waitForExit();
		expect(screen.rawOutput).not.toContain('damaged');
		expect(valuesIn(chat.root, /bob.*state\.json$/)).toMatchObject([
			{position: 29, mentioning: [26], notifyLevels: [['#main', 'all']]},
		]);
	});

	test('gives line mode its rooms, which are in the read marks', async () => {
		const chat = await startChat();
		const screen = new TestTerminal(['--plain'], chat.onDevice('cyd', chat.root));
		await screen.waitUntil(/you are cyd/);
		const {session} = await chat.connect('ann');
		await session.submit('still in the room', {room: '#log'});
		await screen.waitUntil(/still in the room/);
	});

	test('lets `notify` announce the message that it still owes, and no other', async () => {
		const chat = await startChat();
		writeFileSync(chat.path('notifier.sh'), 'echo "$1: $(cat)" >> calls\n');
		const notify = new TestProcess(['notify', 'sh', 'notifier.sh'], chat.onDevice('bob', chat.root));
		onCleanup(() => notify.stop('SIGKILL'));
		const isDone = () => JSON.stringify(valuesIn(chat.root, /position\.json$/)).includes('"pending":[]');
		await waitUntil(() => existsSync(chat.path('calls')) && isDone(), 'the call');
		expect((await notify.stop('SIGTERM')).stderr).not.toContain('damaged');
		expect(readFileSync(chat.path('calls'), 'utf8')).toBe('Private message from ann: not announced yet\n');
		const [before, after] = [stored, chat.root].map(root => valuesIn(root, /position\.json$/));
		expect(pathsMissingFrom(before!, after!)).toEqual([]);
	});
});
