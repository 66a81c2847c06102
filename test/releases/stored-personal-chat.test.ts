/**
 * Opens each release's personal chat, which has groups, and its people's files. `stored/README.md` lists the
 * content.
 */
import {readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {restoreBackup} from '../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../source/chat/admin/backup/verify.ts';
import {groupsLogVersion} from '../../source/chat/model/state/log-version.ts';
import {privately} from '../../source/chat/model/state/rooms.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {runCommand, TestProcess, waitUntil} from '../cli/test-process.ts';
import {TestIrcClient} from '../irc/irc-client.ts';
import {onCleanup} from '../support/cleanup.ts';
import {TestTerminal} from '../support/terminal.ts';
import {StoredChat} from './stored-chat.ts';
import {chatLogOf, findFile, setsFrom, storedDirectory} from './stored-files.ts';

const group = [
	'ann: before the restore [🎉 cyd]',
	'ann: (deleted)',
	'ann: lunch at one? (edited) [👍 cyd]',
	"bob: (reply to ann's #8) fine by me",
	'bob: who books a table? (edited)',
	"cyd: (reply to bob's #13) I will [👍 ann]",
	'cynthia: cyd is now cynthia',
];

/** Checks that everybody reads their own conversations and no others, and that the group goes on. */
async function expectWholeChat(chat: StoredChat): Promise<void> {
	const [ann, bob, cyd, eve] = await Promise.all([
		chat.connect('ann'),
		chat.connect('bob'),
		chat.connect('cyd', 'cynthia'),
		chat.connect('eve'),
	]);
	const all = group.toSpliced(-1, 0, 'ann: another group', 'ann: just us two');
	for (const {read} of [ann, bob]) expect(await read(privately)).toEqual(all);
	expect(await cyd.read(privately)).toEqual(group);
	expect(await eve.read(privately)).toEqual(['ann: another group']);
	expect(await eve.read('#main')).toEqual([
		...['eve', 'dan', 'bob', 'cyd'].map(nick => `${nick}: hello from ${nick}`),
		'eve: goodbye from eve',
	]);

	expect(await eve.session.reply(8, 'me too')).not.toMatchObject({status: 'ok'});
	expect(await bob.session.edit(8, 'forged')).toMatchObject({denial: 'notAuthor'});
	expect(await ann.session.edit(7, 'again')).toMatchObject({denial: 'messageRedacted'});
	expect(await ann.session.submit('hi', {room: '@bob,dan'})).toMatchObject({denial: 'nameUnknown'});
	expect(await bob.session.reply(5, 'still here')).toMatchObject({status: 'ok', position: 21});
	const reply = "bob: (reply to ann's #5) still here";
	await waitUntil(async () => (await cyd.read(privately)).at(-1) === reply, 'the reply');
}

describe.each(setsFrom(groupsLogVersion))('the personal chat of %s', set => {
	const stored = join(storedDirectory, set, 'personal');
	const copy = () => StoredChat.copy(set, 'personal');

	async function startChat(): Promise<StoredChat> {
		const chat = await copy();
		await chat.start();
		return chat;
	}

	test('starts from its checkpoint and journal, with all groups, its foundings and its account key', async () => {
		const chat = await copy();
		expect(await verifyStorage(chat.path('data'))).toMatchObject({
			ok: true,
			replicas: [{log: {messages: 20}}],
		});
		await chat.start();
		await expectWholeChat(chat);
		const {client} = await chat.connect('ann');
		await client.untilProfile();
		// A backup is a founding too.
		expect(client.foundings).toMatchObject([{after: 0}, {after: 6}, {after: 6}]);
		for (const {id} of client.foundings!) expect(chatLogOf(stored)).toContain(id);
		await chat.stop();
		expect(chatLogOf(chat.root).slice(0, chatLogOf(stored).length)).toBe(chatLogOf(stored));
		// A key that cannot be read would have been replaced.
		const keyIn = (root: string) => readFileSync(join(root, 'data/replica-0/account-key'), 'utf8');
		expect(keyIn(chat.root)).toBe(keyIn(stored));
	});

	test('is restored with all groups', async () => {
		const chat = await copy();
		const [source, dataDirectory] = [chat.path('data'), chat.path('restored')];
		const restored = await restoreBackup({source, dataDirectory, cluster: chat.config, log() {}});
		expect(restored).toMatchObject({gaps: [], messages: 20});
		await chat.start({data: 'restored'});
		await expectWholeChat(chat);
	});

	test('knows the backup that it was restored from, and keeps its later messages', async () => {
		const chat = await copy();
		const result = await runCommand(['restore', 'backup', '--replace'], chat.onDevice('ann', chat.root));
		expect(result).toMatchObject({code: 0, stdout: expect.stringContaining('already restored from backup')});
		expect(chatLogOf(chat.root)).toBe(chatLogOf(stored));
	});

	test('gives the TUI the draft for a group, and the ignored person', async () => {
		const chat = await startChat();
		const screen = new TestTerminal([], chat.onDevice('bob', chat.root));
		await screen.waitUntil(/goodbye from eve/);
		screen.write('/unignore eve\r');
		await screen.waitUntil(/no longer ignoring eve/);
		screen.write('/msg ann,cynthia\r');
		await screen.waitUntil(/lunch at one.*@ann, cynthia bob> half a shared thought/s);
		expect(screen.rawOutput).not.toContain('damaged');
	});

	test("gives line mode a group's unsent message and held line, which can then be sent", async () => {
		const chat = await startChat();
		const screen = new TestTerminal(['--plain'], chat.onDevice('cyd', chat.root));
		await screen.waitUntil(/held back as 1: held in the outage.*\/resend 1 /s);
		screen.write('/resend 1\r/msg ann,bob\r/send 1\r');
		const [ann, eve] = await Promise.all([chat.connect('ann'), chat.connect('eve')]);
		const lastTwo = async () => (await ann.read(privately)).slice(-2);
		await waitUntil(
			async () => (await lastTwo()).every(line => line.includes('outage')),
			() => screen.text,
		);
		expect(await lastTwo()).toEqual(['cynthia: queued in the outage', 'cynthia: held in the outage']);
		expect(await eve.read(privately)).toEqual(['ann: another group']);
	});

	test("lets the IRC gateway rename a group's query, and send only what the client has missed", async () => {
		const chat = await startChat();
		const [port] = await freePorts(1);
		const file = findFile(chat.root, /irc-\d+\.json$/);
		renameSync(file, join(dirname(file), `irc-${port}.json`));
		const gateway = new TestProcess(
			['irc', '--listen', `127.0.0.1:${port}`],
			chat.onDevice('ann', chat.root),
		);
		onCleanup(() => gateway.stop('SIGKILL'));
		await gateway.waitForLog(/IRC clients connect/);
		const client = new TestIrcClient(port!);
		client.send('CAP REQ :server-time', 'NICK ann', 'USER ann@desk 0 * :Ann', 'CAP END', 'JOIN #main');
		await client.waitFor(/cyd is now cynthia\r/);
		const lines = client.text.matchAll(/:(\S+)!\S+ ((?:NICK|PRIVMSG|NOTICE) .*)\r/g);
		expect(Array.from(lines, ([, from, rest]) => `${from} ${rest}`)).toEqual([
			'bob+cyd NICK :bob+cynthia',
			'bob+cynthia PRIVMSG ann :<cynthia> cyd is now cynthia',
		]);
	});

	test('is served by `web` under the same link', async () => {
		const chat = await startChat();
		const link = new URL(readFileSync(chat.path('link'), 'utf8').trim());
		const portFile = findFile(chat.root, /web-port$/);
		const [storedPort, [port]] = [link.port, await freePorts(1)];
		link.port = `${port}`;
		writeFileSync(portFile, readFileSync(portFile, 'utf8').replace(storedPort, link.port));
		const web = new TestProcess(
			['web', '--keep-link', '--listen', '127.0.0.1:0'],
			chat.onDevice('ann', chat.root),
		);
		onCleanup(() => web.stop('SIGKILL'));
		await waitUntil(
			() => web.stdout.endsWith('\n'),
			() => web.stderr,
		);
		expect(web.stdout).toBe(`${link}\n`);
	});
});
