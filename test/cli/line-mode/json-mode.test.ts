import {spawn} from 'node:child_process';
import {once} from 'node:events';
import {chmodSync, mkdirSync, writeFileSync} from 'node:fs';
import {delimiter, dirname, join, resolve} from 'node:path';
import {text} from 'node:stream/consumers';
import {beforeAll, expect, test} from '@jest/globals';
import {textOf} from '../../source-files.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {testWithTools} from '../../support/tools.ts';
import {binCommand, TestDirectory, waitUntil} from '../test-process.ts';

const directory = new TestDirectory();
beforeAll(async () => {
	await directory.writeConfig(1);
	await directory.start(['cluster']).waitForLog(/r2 running/);
});

/** Parses the complete lines of `stdout`, and returns the events of the given type. */
function eventsOf<Event>(stdout: string, type: string): readonly Event[] {
	const lines = stdout.split('\n').slice(0, -1);
	return lines.map(line => JSON.parse(line)).filter(event => event.type === type);
}

test('sends JSON input, and prints events and results as JSON', async () => {
	const input = ['{"text":"one\\ntwo"}', 'three', '{"text":4}', '{"text":"five"}'].join('\n');
	const {code, stdout} = await directory.run(['--json', '--nick', 'robot'], input);
	expect(code).toBe(1);
	const of = (type: string) => eventsOf(stdout, type);
	expect(of('connection').at(-1)).toMatchObject({state: 'online', cluster: expect.any(String)});
	expect(of('message')).toMatchObject([
		{position: 1, nick: 'robot', text: 'one\ntwo'},
		{position: 2, nick: 'robot', text: 'five'},
	]);
	const reason = 'is not a JSON object of the form {"text": "hello"}; it was not sent';
	expect(of('result')).toMatchObject([
		{line: 1, status: 'ok', position: 1},
		{line: 2, status: 'failed', position: null, reason},
		{line: 3, status: 'failed', position: null, reason},
		{line: 4, status: 'ok', position: 2},
	]);
});

test('prints the presence list whenever it changes', async () => {
	const first = directory.start(['--json', '--nick', 'alice']);
	const lists = () =>
		eventsOf<{people: ReadonlyArray<{nick: string}>}>(first.stdout, 'people').map(({people}) =>
			people
				.filter(({nick}) => nick !== 'robot')
				.map(({nick}) => nick)
				.join(' '),
		);
	await waitUntil(() => lists().at(-1) === 'alice', 'alice');
	// A script without --json must not appear in the presence list.
	const script = directory.start(['--nick', 'script']);
	const second = directory.start(['--json', '--nick', 'bob']);
	await waitUntil(() => lists().at(-1) === 'alice bob', 'bob');
	await waitUntil(() => {
		first.process.stdin!.write('{"text":"hi","room":"@bob"}\n');
		return first.stdout.includes('"status":"ok"');
	}, 'a private message to somebody who has written nothing');
	for (const {process} of [first, second, script]) process.stdin!.end();
	await Promise.all([first.exited, second.exited, script.exited]);
});

test('reads room and private history by position and text', async () => {
	const reader = directory.start(['--json', '--nick', 'reader']);
	const send = async (line: string, pattern: RegExp) => {
		reader.process.stdin!.write(`${line}\n`);
		await waitUntil(() => pattern.test(reader.stdout), line);
	};
	for (const [index, text] of ['Alpha one', 'beta', 'alpha two', 'gamma'].entries())
		await send(`{"text":"${text}","room":"#reading"}`, new RegExp(`"line":${index + 1},"status":"ok"`));
	await send('{"text":"to myself","room":"@reader"}', /"line":5,"status":"ok"/);
	const read = async (line: number, wanted: object) => {
		await send(JSON.stringify({read: wanted}), new RegExp(`"history","line":${line},`));
		const answer = reader.stdout.split('\n').find(each => each.includes(`"history","line":${line},`))!;
		return (JSON.parse(answer) as {messages: ReadonlyArray<Readonly<Record<string, unknown>>>}).messages;
	};
	const [first, last] = await read(6, {room: '#reading', text: 'ALPHA'});
	expect([first, last]).toMatchObject([{text: 'Alpha one', room: '#reading'}, {text: 'alpha two'}]);
	expect(await read(7, {room: '#reading', before: last!.position, limit: 1})).toMatchObject([{text: 'beta'}]);
	expect(await read(8, {after: last!.position, by: 1, limit: 1})).toMatchObject([{text: 'gamma'}]);
	expect(await read(9, {before: 1e9, room: '@reader'})).toMatchObject([{text: 'to myself', private: true}]);
	await send('{"read":{"limit":0}}', /"line":10,"status":"failed"/);
	reader.process.stdin!.end();
	await reader.exited;
});

test('reports away status, and sets topics', async () => {
	const robot = directory.start(['--json', '--nick', 'robot']);
	const answers = {
		'{"away":"lunch"}': /"nick":"robot","rooms":\["#main"\],"away":"lunch"/,
		'{"text":"back soon"}': /"text":"back soon"/,
		'{"text":"release","room":"#ops","topic":true}': /"text":"release".*"room":"#ops","topic":true/,
		'{"text":""}': /"line":4,"status":"failed"/,
		'{"away":null}': /"away":"lunch"[\s\S]*"nick":"robot","rooms":\["#main"\],"away":null/,
	};
	for (const [line, answer] of Object.entries(answers)) {
		robot.process.stdin!.write(`${line}\n`);
		await waitUntil(() => answer.test(robot.stdout), line);
	}

	robot.process.stdin!.end();
	await robot.exited;
});

test('reports the room of each message, and sends to a given room', async () => {
	const bob = directory.start(['--json', '--nick', 'bob']);
	const messages = () => eventsOf(bob.stdout, 'message');
	const say = (text: string, room?: string) => bob.process.stdin!.write(`${JSON.stringify({text, room})}\n`);
	say('here', '#Ops');
	await waitUntil(() => messages().length === 1, 'the message in #ops');
	const lines = [
		{text: 'hello bob', room: '@Bob'},
		{text: 'no', room: 'ops'},
		{text: 'no', room: 7},
		{text: 'bye', room: '#main'},
	];
	const {stdout} = await directory.run(
		['--json', '--nick', 'carol'],
		lines.map(line => JSON.stringify(line)).join('\n'),
	);
	expect(stdout).toMatch(/"text":"hello bob".*"room":"@bob","private":true/);
	expect(stdout).toMatch(/"line":2,"status":"failed".*"reason":"a room name is # followed by/);
	expect(stdout).toMatch(/"line":3,"status":"failed".*"reason":"is not a JSON object of the form/);
	await waitUntil(() => messages().length === 3, 'the messages of carol');
	expect(messages()).toMatchObject([
		{text: 'here', room: '#ops'},
		{text: 'hello bob', room: '@carol', private: true},
		{text: 'bye', room: '#main'},
	]);
	expect(bob.stdout).not.toContain('readers');
	// Another nick with the same identity sees none of the private messages, and text output includes the room.
	const dave = directory.start(['--nick', 'dave']);
	await waitUntil(() => {
		say('again', '#ops');
		say('to carol', '@carol');
		return /^#\d+ #ops bob: again$/m.test(dave.stdout);
	}, 'the line for dave');
	for (const {process} of [bob, dave]) process.stdin!.end();
	await Promise.all([bob.exited, dave.exited]);
	expect(dave.stdout).not.toContain('carol');
});

const botDirectory = new TestDirectory();
testWithTools(['python3'])('the bot in docs/json.md answers, and exits after a restore', async () => {
	await botDirectory.writeConfig(0);
	await botDirectory.start(['cluster']).waitForLog(/r0 running/);
	const [, bot = ''] = /^```python\n([\s\S]*?)^```$/m.exec(textOf('docs/json.md')) ?? [];
	const folder = join(botDirectory.path, 'bin');
	mkdirSync(folder);
	// Put a `paxos-chat` wrapper on the PATH, as if the package were installed.
	const program = join(folder, 'paxos-chat');
	writeFileSync(program, `#!/bin/sh\nexec ${binCommand} "$@"\n`);
	chmodSync(program, 0o755);
	const path = [folder, dirname(process.execPath), process.env.PATH].join(delimiter);
	await botDirectory.run(['join', '--chat', 'clock'], (await botDirectory.run(['invite', 'clock'])).stdout);
	const clock = spawn('python3', ['-c', bot], {
		cwd: botDirectory.path,
		env: {...process.env, PATH: path},
		stdio: ['ignore', 'ignore', 'pipe'],
	});
	const ended = Promise.all([once(clock, 'exit'), text(clock.stderr)]);
	closeAfterTest({close: () => void clock.kill()});
	const alice = botDirectory.start(['--nick', 'alice']);
	// Retry, because the bot only answers messages sent after it has connected.
	await waitUntil(async () => {
		alice.process.stdin!.write('!time\n');
		return /^#\d+ clock: \w+ \w+ +\d+ /m.test(alice.stdout);
	}, 'the answer');
	alice.process.stdin!.end();
	expect((await alice.exited).code).toBe(0);
	// The bot answers in private, also once the name has passed to somebody else.
	for (const chat of ['first', 'second']) {
		await botDirectory.run(
			['join', '--chat', chat],
			(await botDirectory.run(['invite', 'sam', '--force'])).stdout,
		);
		const sam = botDirectory.start(['--json', '--chat', chat]);
		sam.process.stdin!.write('{"text":"!time","room":"@clock"}\n');
		await waitUntil(
			() => /"nick":"clock".*"private":true/.test(sam.stdout),
			() => `an answer in:\n${sam.stdout}${sam.stderr}`,
		);
		await sam.stop('SIGTERM');
		await botDirectory.run(['revoke', 'sam']);
	}

	await botDirectory.run(['stop']);
	await botDirectory.run(['restore', 'data', '--data', 'restored']);
	botDirectory.start(['cluster', '--data', 'restored']);
	expect(await ended).toEqual([[1, null], expect.stringContaining('restored from a backup')]);
});

test('keeps listening until SIGTERM when stdin is /dev/null', async () => {
	const {NODE_OPTIONS: _, ...env} = process.env;
	const listener = spawn(process.execPath, [resolve('cli/bin.js'), '--json', '--nick', 'ear'], {
		cwd: directory.path,
		// Connect stdin to /dev/null, as service managers do.
		stdio: ['ignore', 'pipe', 'inherit'],
		env,
	});
	const exited = once(listener, 'exit');
	let output = '';
	listener.stdout!.on('data', data => {
		output += data;
	});
	await waitUntil(() => output.includes('"state":"online"'), 'the connection');
	await directory.run(['--nick', 'carol'], 'do you hear me?\n');
	await waitUntil(() => output.includes('do you hear me?'), 'the message');
	listener.kill('SIGTERM');
	expect(await exited).toEqual([143, null]);
});

test('escapes characters that a terminal would interpret or hide, without changing the value', async () => {
	const text = 'a\u202eb\u2028c\u009bd\u200be\u{e0041}f';
	const {stdout} = await directory.run(['--json', '--nick', 'mallory'], JSON.stringify({text}));
	expect(stdout).toContain('"a\\u202eb\\u2028c\\u009bd\\u200be\\udb40\\udc41f"');
	expect(eventsOf(stdout, 'message')).toMatchObject([{text}]);
});

test.each([
	['as JSON', ['--json']],
	['as text', []],
])('escapes unsafe characters in the output of other commands %s', async (_, flags) => {
	const data = 'data\u202e\u009b';
	mkdirSync(join(directory.path, data, 'replica-0'), {recursive: true});
	writeFileSync(join(directory.path, data, 'replica-0', 'meta'), 'damaged');
	const {stdout} = await directory.run(['verify', '--data', data, ...flags]);
	expect(stdout).toContain('data\\u202e\\u009b');
	expect(stdout).not.toMatch(/[\u202e\u009b]/);
});

test('replies, edits, reacts and deletes, and export agrees with the history', async () => {
	const run = (...requests: readonly object[]) =>
		directory.run(['--json', '--nick', 'editor'], requests.map(each => JSON.stringify(each)).join('\n'));
	const first = await run({text: 'helo', room: '#edits'}, {text: 'oops', room: '#edits'});
	const [hello, oops] = eventsOf<{position: number}>(first.stdout, 'result').map(({position}) => position);
	const {stdout} = await run(
		{edit: hello, text: 'hello'},
		{replyTo: hello, text: 'hi'},
		{react: hello, emoji: 'tada'},
		{delete: oops},
		{delete: 999_999},
		{react: hello, emoji: 'unknown'},
		{read: {room: '#edits'}},
	);
	const statuses = eventsOf<{status: string}>(stdout, 'result').map(({status}) => status);
	expect(statuses).toEqual(['ok', 'ok', 'ok', 'ok', 'failed', 'failed']);
	expect(['edited', 'reacted', 'deleted'].flatMap(type => eventsOf(stdout, type))).toMatchObject([
		{message: hello, text: 'hello', room: '#edits'},
		{message: hello, emoji: 'tada'},
		{message: oops},
	]);
	const messages = [
		{text: 'hello', edited: true, reactions: [{emoji: 'tada', nick: 'editor'}]},
		{text: '', deleted: true},
		{text: 'hi', replyTo: hello},
	];
	expect(eventsOf(stdout, 'history')).toMatchObject([{messages}]);
	expect((await directory.run(['export', 'edits'])).stdout.match(/editor: .*/g)).toEqual([
		'editor: hello (edited) [🎉 editor]',
		'editor: (deleted)',
		`editor: (reply to editor's #${hello}) hi`,
	]);
});

test('--timeout ends a read that waits for an outage to end', async () => {
	const lonely = await TestDirectory.create(0);
	const cluster = lonely.start(['cluster']);
	await cluster.waitForLog(/leads from slot/);
	const bot = lonely.start(['--json', '--nick', 'reader', '--timeout', '5']);
	bot.process.stdin!.write('{"text":"hello"}\n');
	await waitUntil(() => eventsOf(bot.stdout, 'result').length > 0, 'the result');
	await cluster.stop('SIGTERM');
	bot.process.stdin!.write('{"read":{"text":"hello"}}\n');
	await waitUntil(() => bot.process.exitCode !== null, 'the end of the bot');
	expect((await bot.exited).stderr).toContain('nothing was acknowledged for 5 s');
	expect(eventsOf(bot.stdout, 'result')[1]).toMatchObject({reason: 'exited before the read was answered'});
});
