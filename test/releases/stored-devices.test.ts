/**
 * Opens the files that each release has left on people's devices, mostly with the real program. These formats
 * have no version, so whatever this build writes in their place must have the keys that the previous release
 * knows.
 */
import {readFileSync, renameSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {
	decodeRecordedLine,
	RecordedCluster,
	RecordingEncoder,
} from '../../source/chat/admin/monitor/recording.ts';
import {decodeInvitation, encodeInvitation} from '../../source/chat/model/people/invitation.ts';
import {annotatedText} from '../../source/chat/model/text/plain-text.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {runCommand, TestProcess, waitUntil} from '../cli/test-process.ts';
import {TestIrcClient} from '../irc/irc-client.ts';
import {onCleanup} from '../support/cleanup.ts';
import {TestTerminal} from '../support/terminal.ts';
import {parseValues, pathsMissingFrom} from './key-paths.ts';
import {setClockBack} from './set-clock-back.ts';
import {StoredChat} from './stored-chat.ts';
import {chatLogOf, findFile, newestSet, storedDirectory, storedSets} from './stored-files.ts';

/** Where each format is found, below a device's directory. */
const patterns = {
	state: /state\.json$/,
	settings: /settings\.json$/,
	outbox: /outbox.\d+\.json$/,
	irc: /irc-\d+\.json$/,
	config: /cluster\.json$/,
};
type Format = keyof typeof patterns;

/**
 * The paths that have been added since the previous release, such as `state: ['.conversations[].cursor']`.
 * Add one only if this build does without it, and if that release may drop it.
 */
const addedPaths: Partial<Record<Format, readonly string[]>> = {
	state: ['.mentioning', '.mentioning[]', '.conversations[].doubt'],
};

/** The set of the previous release, which may share a device with this build. */
const previousSet = 'fa553be6';

const valuesIn = (root: string, device: string, format: Format) =>
	parseValues(readFileSync(findFile(join(root, 'devices', device), patterns[format]), 'utf8'));

/** Checks that a device's file has the structure that the previous release wrote for `storedDevice`. */
function expectReleasedKeys({root}: StoredChat, format: Format, device: string, storedDevice = device): void {
	const written = valuesIn(root, device, format);
	const stored = valuesIn(join(storedDirectory, previousSet), storedDevice, format);
	expect({
		added: pathsMissingFrom(stored, written).filter(path => !addedPaths[format]?.includes(path)),
		removed: pathsMissingFrom(written, stored),
	}).toEqual({added: [], removed: []});
}

async function startChat(set: string): Promise<StoredChat> {
	const chat = await StoredChat.copy(set);
	await chat.start();
	return chat;
}

async function enter(screen: TestTerminal, line: string): Promise<void> {
	screen.write(line);
	await screen.waitUntil(text => text.includes(line));
	screen.write('\r');
}

describe.each(storedSets())('the files of devices of %s', set => {
	test('give the TUI its key, drafts and settings', async () => {
		const chat = await startChat(set);
		const screen = new TestTerminal([], chat.onDevice('bob'));
		await screen.waitUntil(/goodbye from carol.*robert> half a public thought/s);
		screen.write('\u001b2');
		await screen.waitUntil(/still between us.*half a private thought/s);
		screen.write('\u0015');
		await enter(screen, '/set theme');
		await screen.waitUntil(/theme light \(/);
		await enter(screen, '/set theme dark');
		await waitUntil(
			() => JSON.stringify(valuesIn(chat.root, 'bob', 'settings')).includes('dark'),
			'the theme',
		);
		screen.kill('SIGTERM');
		await screen.waitForExit();

		expect(valuesIn(chat.root, 'bob', 'state')).toMatchObject([
			{
				position: 16,
				conversations: [
					{draft: 'half a public thought', inputHistory: ['/nick robert', '/set theme light', '/msg alice']},
					{name: '@alice', draft: ''},
				],
			},
		]);
		expect(screen.rawOutput).not.toContain('damaged');
		expectReleasedKeys(chat, 'state', 'bob');
		expectReleasedKeys(chat, 'settings', 'bob');
	});

	test('give the TUI the unsent message, which can then be sent', async () => {
		const chat = await StoredChat.copy(set);
		const screen = new TestTerminal([], chat.onDevice('carol'));
		await screen.waitUntil(/typed in the outage/);
		await enter(screen, 'typed today');
		const outbox = () => JSON.stringify(valuesIn(chat.root, 'carol', 'outbox'));
		await waitUntil(() => outbox().includes('typed today'), 'the new message in the outbox');
		expect(screen.rawOutput).not.toContain('damaged');
		expectReleasedKeys(chat, 'outbox', 'carol');

		await chat.start();
		const {read} = await chat.connect('alice');
		const untilLast = (line: string) => waitUntil(async () => (await read('#main')).at(-1) === line, line);
		await untilLast('carol: typed today');
		await enter(screen, '/resend');
		await untilLast('carol: typed in the outage');
	});

	test('let the IRC gateway send what a client has missed, and nothing twice', async () => {
		const chat = await startChat(set);
		const [port] = await freePorts(1);
		const file = findFile(chat.root, patterns.irc);
		renameSync(file, join(dirname(file), `irc-${port}.json`));
		const gateway = new TestProcess(['irc', '--listen', `127.0.0.1:${port}`], chat.onDevice('alice'));
		onCleanup(() => gateway.stop('SIGKILL'));
		await gateway.waitForLog(/IRC clients connect/);
		const client = new TestIrcClient(port!);
		client.send('CAP REQ :server-time', 'NICK alice', 'USER alice@desk 0 * :Alice', 'CAP END', 'JOIN #main');
		await client.waitFor(/goodbye from carol/);
		await client.waitFor(/still between us/);
		client.send('QUIT');
		await waitUntil(() => client.socket.closed, 'the end of the connection');
		expect((await gateway.stop('SIGTERM')).stderr).not.toContain('irc-');

		const texts = [...client.text.matchAll(/ :\w+!\S+ (?:PRIVMSG|NOTICE) \S+ :(.*)\r/g)].map(
			([, text]) => text,
		);
		expect(texts.sort()).toEqual(['bob is now robert', 'goodbye from carol', 'still between us']);
		expectReleasedKeys(chat, 'irc', 'alice');
	});

	test('include an invitation that `join` redeems', async () => {
		// The replicas, which run in this process, decide whether it has expired.
		setClockBack(Number([...chatLogOf(join(storedDirectory, set)).matchAll(/"at":(\d+)/g)].at(-1)![1]));
		const chat = await startChat(set);
		const {cluster, invitation} = decodeInvitation(readFileSync(chat.path('invitation'), 'utf8').trim());
		expect(cluster.replicas).toHaveLength(3);
		const replicas = cluster.replicas.map(each => ({...each, port: chat.config.replicas[each.id]!.port}));
		const input = `${encodeInvitation({...cluster, replicas}, invitation)}\n`;
		const options = chat.onDevice('dave');
		expect(await runCommand(['join'], {...options, input})).toMatchObject({code: 0});
		expect(await runCommand(['--json'], {...options, input: '{"text":"hi"}\n'})).toMatchObject({code: 0});
		const {read} = await chat.connect('alice');
		await waitUntil(async () => (await read('#main')).at(-1) === 'dave: hi', "dave's message");
		// `join` saves the content of the invitation as its cluster.json.
		expectReleasedKeys(chat, 'config', 'dave', 'carol');
	});
});

const linesOfRecording = (set: string) =>
	readFileSync(join(storedDirectory, set, 'recording.jsonl'), 'utf8')
		.trim()
		.split('\n');

describe.each(storedSets())('the recording of %s', set => {
	test('decodes fully, and plays the public conversation and the replicas', () => {
		const lines = linesOfRecording(set);
		expect(lines.filter(line => !decodeRecordedLine(line))).toEqual([]);
		const played = new RecordedCluster();
		for (const line of lines) {
			const {change} = decodeRecordedLine(line)!;
			expect(Object.keys(change).sort()).toEqual(Object.keys(JSON.parse(line)[1]).sort());
			played.apply(change);
		}

		const {messages, rooms} = played.client;
		expect(messages.map(each => `${each.nick}: ${annotatedText(each)}`)).toEqual([
			'carol: (deleted)',
			'carol: (removed)',
			'alice: hello from alice',
			'alice: release day',
			'alice: the release is at noon (edited) [👍 carol]',
			'bob: hello from bob',
			"bob: (reply to alice's #6) I will be there",
			'carol: grüße, 你好 🎉',
		]);
		expect(rooms).toContainEqual(expect.objectContaining({name: '#ops', topic: 'release day'}));
		expect(played.monitor.replicas).toMatchObject([0, 1, 2].map(id => ({id, status: {voters: [0, 1, 2]}})));
	});
});

test('a recording has no other keys than that of the last release, unless its version is new', () => {
	const lines = linesOfRecording(newestSet());
	const [played, encoder] = [new RecordedCluster(), new RecordingEncoder()];
	const written = lines.flatMap(line => {
		played.apply(decodeRecordedLine(line)!.change);
		return encoder.encode(played.client, played.monitor) ?? [];
	});
	const [before, after] = [lines, written].map(each => each.map(line => JSON.parse(line)[1]));
	if (after![0].recording > before![0].recording) return;
	expect(pathsMissingFrom(before!, after!)).toEqual([]);
});
