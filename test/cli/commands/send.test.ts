import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {runCommand, TestDirectory, waitUntil} from '../test-process.ts';

const unreadInput = expect.stringMatching(/^standard input is not read .* write - as the only word .*\n$/);
const trace = Array.from({length: 400}, (_, index) => `\tat frame${index} (Main.java:12)`).join('\n');
const failure = (code: number, reason: RegExp) => ({
	code,
	stdout: '',
	stderr: expect.stringMatching(new RegExp(`^(?:standard input .*\n)?paxos-chat: .*${reason.source}.*\n$`)),
});

/** Returns the messages in the log of a chat with one replica. */
const messagesIn = ({path}: TestDirectory) =>
	readFileSync(join(path, 'data/replica-0/chat.jsonl'), 'utf8')
		.split('\n')
		.slice(0, -1)
		.map(line => JSON.parse(line) as {text?: string; room?: string})
		.flatMap(({text, room}) => (text === undefined ? [] : [{text, room}]));

describe('paxos-chat send', () => {
	const directory = new TestDirectory();
	/** Sends as ann, and resolves with the result and the messages that the chat has gained. */
	async function send(args: readonly string[], input?: string | Uint8Array) {
		const {length} = messagesIn(directory);
		const result = await directory.run(['send', '--nick', 'ann', ...args], input);
		return {...result, added: messagesIn(directory).slice(length)};
	}

	const stored = (room: string, ...texts: readonly string[]) => ({
		code: 0,
		stdout: '',
		stderr: '',
		added: texts.map(text => ({text, room})),
	});

	beforeAll(async () => {
		await directory.writeConfig(0);
		await directory.start(['cluster']).waitForLog(/leads from slot/);
		const first = await directory.run(['send', 'deploys', '--create', '--nick', 'bob', 'hi']);
		expect(first).toMatchObject({code: 0});
	});

	test.each([
		[['#Deploys', 'build', '007', '1e3', '-5'], '#deploys', 'build 007 1e3 -5'],
		[['deploys', '--', '- item', '--help', '1.0'], '#deploys', '- item --help 1.0'],
		[['deploys', '--code', 'true'], '#deploys', '```\ntrue\n```'],
		[['deploys', '--', 'push', '--force', '--', 'x'], '#deploys', 'push --force -- x'],
		[['deploys', '--', '-'], '#deploys', '-'],
		[['@Bob', '/quit'], '@bob', '/quit'],
		[['@bob', '--force', '!new'], '@bob', '!new'],
	])('posts the arguments %j', async (args, room, text) => {
		expect(await send(args, 'not read')).toEqual({...stored(room, text), stderr: unreadInput});
	});

	test('posts its input as one text, which is never a command', async () => {
		const text = `/msg bob is only text\n${trace}`;
		const {code, added} = await send(['deploys'], `${text}\n`);
		expect(code).toBe(0);
		expect(added.map(({room}) => room)).toEqual(['#deploys', '#deploys', '#deploys']);
		expect(added.map(each => each.text).join('\n')).toBe(text);
	});

	test('posts its input for -, and only the last state of a long progress meter', async () => {
		const steps = Array.from({length: 5000}, (_, step) => `${'#'.repeat(70)} ${step}`);
		expect(await send(['deploys', '-'], `start\n${steps.join('\r')}\n`)).toEqual(
			stored('#deploys', `start\n${steps.at(-1)}`),
		);
	});

	const saved = '\ufeff\r\n  żółć\r\n\u001b[1;31mfailed\u001b(B\u001b[m\r\n';
	test.each([
		['UTF-8', Buffer.from(saved)],
		['UTF-16LE', Buffer.from(saved, 'utf16le')],
		['UTF-16BE', Buffer.from(saved, 'utf16le').swap16()],
	])('drops the byte order mark, carriage returns and colours of %s', async (_, input) => {
		expect(await send(['deploys'], input)).toEqual(stored('#deploys', '  żółć\nfailed'));
	});

	test('keeps the lines after an unfinished escape sequence', async () => {
		const {added} = await send(['deploys'], 'step 1\n\u001b]0;title\nFAILED A\n\u0007 done\n');
		expect(added).toMatchObject([{text: expect.stringMatching(/^step 1\n.*\nFAILED A\n done$/)}]);
	});

	test.each<[string, readonly string[], string | Buffer, number, RegExp]>([
		['no room', [], 'hi', 2, /ROOM is missing \(a shell takes an unquoted #/],
		['a misspelled room', ['deplyos', 'hi'], '', 2, /needs --create; did you mean deploys\?/],
		['a nick without its @', ['bob', 'hi'], '', 2, /needs --create; for a private message, write @bob/],
		['an unknown nick', ['@bobb', 'hi'], '', 1, /nothing was stored: @bobb: /],
		['an empty nick', ['@', 'hi'], '', 2, /ROOM: a nick is/],
		['an empty text', ['deploys', ''], 'not read', 2, /the text is empty/],
		['blank input', ['deploys', '--code'], ' \r\n', 2, /the text is empty/],
		['a text that looks like a flag', ['deploys', '- item'], '', 2, /put -- before/],
		['a text that asks for help', ['deploys', '--help'], '', 2, /put -- before/],
		['a switch in the text', ['deploys', 'never', '--force', 'it'], '', 2, /put flags before TEXT, or --/],
		['a flag in the text', ['deploys', 'with', '--timeout', '9', 'too'], '', 2, /put flags before TEXT/],
		['-- in the text', ['deploys', 'red', '--', 'again'], '', 2, /put flags before TEXT/],
		['binary input', ['deploys'], Buffer.from('hi', 'utf16le'), 2, /not text in UTF-8/],
		['too much raw input', ['deploys'], '\r'.repeat(8 * 1024 * 1024 + 1), 2, /longer than 8 MiB/],
		['an argument that was not UTF-8', ['deploys', 'a\ufffdo'], '', 2, /TEXT is not UTF-8/],
		['too much text', ['deploys'], 'x'.repeat(256 * 1024 + 1), 2, /longer than 256 KiB/],
		[
			'an invitation at the end',
			['deploys'],
			`${trace}\npaxos-chat-1-${'Ab'.repeat(30)}`,
			1,
			/an invitation/,
		],
		['an echoed !new', ['@bob'], '!new\n', 2, /add --force/],
	])('refuses %s, and stores nothing', async (_, args, input, code, reason) => {
		expect(await send(args, input)).toEqual({...failure(code, reason), added: []});
	});

	test('does not take the rest of a list of names for the text', async () => {
		expect(await send(['@bob', ',kim', 'secret'])).toEqual({...failure(2, /a name is missing/), added: []});
		expect(await send(['@ann', '--', ', ok'])).toMatchObject({
			code: 0,
			added: [{room: '@ann', text: ', ok'}],
		});
	});

	test('does not wait for a text from a terminal', async () => {
		const terminal = new TestTerminal(['send', 'deploys'], {cwd: directory.path});
		await terminal.waitUntil(/TEXT is missing/).finally(() => terminal.dispose());
		expect(terminal.text).toContain('nothing was stored');
	});

	test('does not write to the new owner of a name', async () => {
		const run = async (...args: readonly string[]) =>
			expect(await directory.run(args)).toMatchObject({code: 0});
		await run('send', '@ann', '--nick', 'carl', 'hello');
		await run('revoke', 'carl');
		const {stdout: invitation} = await directory.run(['invite', 'carl', '--force']);
		const options = {cwd: directory.path, environment: {XDG_DATA_HOME: join(directory.path, 'share')}};
		expect(await runCommand(['join'], {...options, input: invitation})).toMatchObject({code: 0});
		expect(await send(['@carl', 'secret'])).toEqual({...failure(1, /no longer belongs/), added: []});
	});
});

test('paxos-chat send says how much was stored if it cannot finish', async () => {
	// The write rate admits a burst of 1,024 seconds, which is 16 KiB here.
	const directory = await TestDirectory.create(0, {writeBytesPerSecond: 16, open: true});
	const unreachable = await directory.run(['send', 'main', '--timeout', '0.5', 'hi']);
	expect(unreachable).toMatchObject({code: 3, stderr: expect.stringContaining('nothing was stored')});
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	const guest = new TestDirectory();
	guest.useReplicas(readConfig(join(directory.path, 'cluster.json')));
	const sending = guest.start(['send', 'main']);
	sending.process.stdin!.end(`${trace}\n`.repeat(4));
	await waitUntil(() => messagesIn(directory).length >= 2, 'the first parts');
	const {code, stderr} = await sending.stop('SIGTERM');
	expect(code).toBe(143);
	expect(stderr).toMatch(/^paxos-chat: stored [1-4] of 11 parts, and perhaps the next: interrupted$/m);
});

test('paxos-chat send needs no --create for a room whose messages were all dropped', async () => {
	const directory = await TestDirectory.create(0, {tls: true, open: false});
	await directory.run(['secret']);
	await directory.run(['--json'], '{"room":"#ops","text":"old"}\n{"text":"new"}\n');
	await directory.run(['restore', 'data', '--replace', '--last', '1']);
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	expect(await directory.run(['send', 'ops'], 'again')).toMatchObject({code: 0, stderr: ''});
	expect(messagesIn(directory)).toEqual([{text: 'new'}, {text: 'again', room: '#ops'}]);
});

test('paxos-chat send guards a reissued name after its conversation was dropped, but only for those in it', async () => {
	const directory = await TestDirectory.create(0);
	const run = async (...args: readonly string[]) =>
		expect(await directory.run(args)).toMatchObject({code: 0});
	async function start() {
		const cluster = directory.start(['cluster']);
		await cluster.waitForLog(/leads from slot/);
		return cluster;
	}

	let cluster = await start();
	await run('send', '--nick', 'ann', 'main', 'hi');
	await run('send', '--nick', 'carl', '@ann', 'hello');
	await run('revoke', 'carl');
	const {stdout: invitation} = await directory.run(['invite', 'carl', '--force']);
	const options = {cwd: directory.path, environment: {XDG_DATA_HOME: join(directory.path, 'share')}};
	expect(await runCommand(['join'], {...options, input: invitation})).toMatchObject({code: 0});
	for (let round = 0; round < 2; round++) {
		await run('send', '--nick', 'ann', 'main', 'last');
		await cluster.stop('SIGTERM');
		await run('restore', 'data', '--replace', '--last', '1');
		cluster = await start();
		expect(await directory.run(['send', '--nick', 'ann', '@carl'], 'secret')).toEqual(
			failure(1, /no longer belongs/),
		);
	}

	await run('send', '--nick', 'dan', '@carl', 'welcome');
});
