import {
	cpSync,
	globSync,
	mkdirSync,
	readFileSync,
	renameSync,
	rmSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {TestTerminal} from '../support/terminal.ts';
import {failure, success} from './results.ts';
import {runCommand, TestDirectory} from './test-process.ts';

const reason = /the chat in \S+ was closed, but .* would let anybody in: .* with --config/;
const refusal = failure(2, reason);
const marksIn = ({path}: TestDirectory) => globSync('**/was-closed', {cwd: path}).sort();
const filesIn = ({path}: TestDirectory) => globSync('**', {cwd: path}).sort();
const processOf = ({path}: TestDirectory) => readFileSync(join(path, 'data/replica-0/process'), 'utf8');

/** Sets the key "open" in cluster.json, or removes it. */
function setOpen({path}: Pick<TestDirectory, 'path'>, open: boolean | undefined): void {
	const config = join(path, 'cluster.json');
	writeFileSync(config, JSON.stringify({...JSON.parse(readFileSync(config, 'utf8')), open}));
}

async function createClosedChat(...flags: readonly string[]): Promise<TestDirectory> {
	const chat = await TestDirectory.create(0, {open: false});
	expect(await chat.run(flags, 'the code is 4711\n')).toEqual(success(/4711/));
	return chat;
}

describe('the mark of a closed chat', () => {
	test('is written by a closed replica, but neither by `secret` nor for TLS', async () => {
		const chat = await TestDirectory.create(0, {open: false, tls: true});
		await chat.run(['secret']);
		setOpen(chat, undefined);
		for (const args of [[], ['backup', 'copy'], ['restore', 'copy', '--data', 'new']])
			expect(await chat.run(args, 'hello\n')).toMatchObject({code: 0});
		expect(marksIn(chat)).toEqual([]);
		setOpen(chat, false);
		await chat.start(['replica']).untilListening();
		expect(readFileSync(join(chat.path, 'data/replica-0/was-closed'), 'utf8')).toBe('');
	});

	test('does not keep a replica from starting if it cannot be written', async () => {
		const chat = await TestDirectory.create(0, {open: false});
		await chat.run(['secret']);
		mkdirSync(join(chat.path, 'data/replica-0/was-closed.new/obstacle'), {recursive: true});
		const {stderr} = await chat.start(['replica']).untilListening();
		expect(stderr).toMatch(/warn.*cannot record that the chat is closed/i);
	});

	test('is written by `backup` and `restore`, even if their source has none', async () => {
		const chat = await createClosedChat();
		rmSync(join(chat.path, 'data/replica-0/was-closed'));
		await chat.run(['backup', 'copy']);
		await chat.writeConfig(1, {open: false});
		await chat.run(['restore', 'data', '--data', 'new']);
		expect(marksIn(chat)).toEqual([
			'copy/replica-0/was-closed',
			...[0, 1, 2].map(id => `new/replica-${id}/was-closed`),
		]);
	});

	test('yields to "open": true, and holds again without it', async () => {
		const chat = await createClosedChat();
		setOpen(chat, true);
		for (const args of [[], ['backup', 'copy'], ['restore', 'data', '--data', 'new']])
			expect(await chat.run(args)).toMatchObject({code: 0});
		setOpen(chat, undefined);
		expect(await chat.run([])).toEqual(refusal);
	});

	test('counts in storage that `replace` has set aside', async () => {
		const chat = await createClosedChat();
		renameSync(join(chat.path, 'data/replica-0'), join(chat.path, 'data/replica-0.lost-1'));
		setOpen(chat, undefined);
		expect(await chat.run(['replica'])).toEqual(refusal);
	});
});

describe('a stopped, closed chat whose cluster.json is open by default', () => {
	let chat: TestDirectory;
	beforeAll(async () => {
		chat = await createClosedChat();
		await chat.run(['backup', 'monday']);
		symlinkSync('data/replica-0/chat.jsonl', join(chat.path, 'link'));
		symlinkSync('data/secret', join(chat.path, 'secret-link'));
		cpSync(join(chat.path, 'data/secret'), join(chat.path, 'copies/secret'));
		cpSync(join(chat.path, 'data/replica-0/chat.jsonl'), join(chat.path, 'copies/chat.jsonl'));
		cpSync(join(chat.path, 'data/replica-0'), join(chat.path, 'moved/replica-7'), {recursive: true});
		symlinkSync('../copies/secret', join(chat.path, 'moved/secret'));
		setOpen(chat, undefined);
	});

	test.each([
		'--plain',
		'--replicas 3 --data moved',
		'--data data/missing/..',
		'cluster',
		'replica',
		'backup new',
		'restore monday --data new',
		'restore data/replica-0 --data new',
		'restore data/replica-0/chat.jsonl --data new',
		'restore link --data new',
		'--plain --data new --secret-file data/secret',
		'replica --data new --secret-file data/secret',
		'replace 0 --data new --secret-file data/secret',
		'cluster --data new --secret-file secret-link',
		'cluster --data new --secret-file moved/secret',
		'restore copies/chat.jsonl --data new --secret-file data/secret',
	])('refuses `%s`, and writes nothing', async command => {
		const before = filesIn(chat);
		expect(await chat.run(command.split(' '))).toEqual(refusal);
		expect(filesIn(chat)).toEqual(before);
	});

	test('is refused with the built-in file too, without advice to edit that', async () => {
		const data = join(chat.path, 'data');
		const run = (...args: readonly string[]) => runCommand(args, {cwd: temporaryDirectory()});
		const message = `the chat in ${data} was closed, but the built-in cluster.json would let anybody in: select the chat's own cluster.json with --config`;
		expect(await run('restore', data)).toEqual(failure(2, message));
		expect(await run('backup', 'new', '--data', data)).toEqual(
			failure(2, `${message}; a new chat needs another --data`),
		);
	});

	test('says how to start a new chat, which has none of the old messages', async () => {
		expect(await chat.run([])).toEqual(failure(2, /; a new chat needs another --data\n$/));
		for (const data of ['data', 'other'])
			expect(await chat.run(['--data', data, '--secret-file', 'data/secret'])).toEqual(
				failure(2, /; a new chat needs another --data, and no --secret-file or PAXOS_CHAT_SECRET_FILE\n$/),
			);
		expect(await chat.run(['--data', 'other'], 'hello\n')).toEqual(success(/^#1 \S+ hello\n$/));
	});

	test("names its secret file if that stops the restore of another chat's log", async () => {
		const other = await TestDirectory.create(0);
		await other.run([], 'hello\n');
		const args = ['restore', 'data/replica-0', '--data', 'new'];
		const environment = {PAXOS_CHAT_SECRET_FILE: join(chat.path, 'data/secret')};
		expect(await runCommand(args, {cwd: other.path, environment})).toEqual(
			failure(2, /the secret file \S+data.secret: .* without --secret-file or PAXOS_CHAT_SECRET_FILE\n$/),
		);
		expect(await other.run(args)).toEqual(success(/up to message 1/));
	});

	test('lends its secret to new storage under its own file', async () => {
		const args = '--config monday/cluster.json --data apart --secret-file data/secret'.split(' ');
		const replica = await chat.start(['replica', ...args]).untilListening();
		expect(await replica.stop('SIGTERM')).toMatchObject({code: 0});
		expect(marksIn(chat)).toContain('apart/replica-0/was-closed');
	});

	test('can be verified, and runs with the file that --config selects', async () => {
		expect(await chat.run(['verify'])).toMatchObject({code: 0});
		expect(await chat.run(['--config', 'monday/cluster.json'], 'hello\n')).toEqual(success(/hello/));
	});
});

describe('a running, closed chat whose cluster.json is open by default', () => {
	test('refuses to restart or change its replicas, but serves clients and stops', async () => {
		const chat = await createClosedChat('--leave-running');
		const before = processOf(chat);
		setOpen(chat, undefined);
		for (const command of ['restart 0', 'roll', 'replace 0', 'add 127.0.0.1:1 127.0.0.1:2 --force'])
			expect(await chat.run(command.split(' '))).toEqual(refusal);
		expect(processOf(chat)).toBe(before);
		expect(await chat.run([], 'hello\n')).toEqual(success(/hello/));
		expect(await chat.run(['export'])).toEqual(success(/4711/));
		expect(await chat.run(['stop'])).toEqual(success('stopped: r0\n'));
	});

	test('is not restarted by a screen that has read the former file', async () => {
		const chat = await createClosedChat('--leave-running');
		const before = processOf(chat);
		const screen = new TestTerminal([], {cwd: chat.path});
		await screen.waitUntil(text => text.includes('4711') && text.includes('up 1/1'));
		setOpen(chat, undefined);
		await screen.type('/restart 0\r');
		await screen.confirm();
		await screen.waitUntil(text => text.includes('--config'));
		expect(processOf(chat)).toBe(before);
		expect(await chat.hasReplicas()).toBe(true);
	});
});

describe('a running, open chat', () => {
	const warning = /^warning: cluster.json closes the chat, .* restart all replicas$/m;

	test('makes `invite` and `revoke` warn between its closing in cluster.json and its restart', async () => {
		const chat = await TestDirectory.create(0);
		await chat.run(['--leave-running']);
		const silence = {code: 0, stderr: expect.not.stringContaining('warning')};
		expect(await chat.run(['invite', 'ann'])).toMatchObject(silence);
		setOpen(chat, false);
		for (const command of ['invite', 'revoke'])
			expect(await chat.run([command, 'bob'])).toMatchObject({
				code: 0,
				stderr: expect.stringMatching(warning),
			});
		await chat.run(['restart', '0']);
		expect(await chat.run(['invite', 'cy'])).toMatchObject(silence);
	});

	test('causes no warning with the configuration of a joined chat', async () => {
		const chat = await TestDirectory.create(0, {tls: true});
		await chat.run(['secret']);
		await chat.run(['--leave-running']);
		const options = {cwd: chat.path, environment: {XDG_DATA_HOME: join(chat.path, 'share')}};
		const {stdout: input} = await chat.run(['invite', 'ann']);
		await runCommand(['join', '--chat', 'work'], {...options, input});
		// With network addresses, the joined configuration would be closed by default.
		setOpen({path: join(chat.path, 'share/paxos-chat/chats/work')}, false);
		expect(await runCommand(['invite', 'bob', '--chat', 'work'], options)).toMatchObject({
			code: 0,
			stderr: expect.not.stringContaining('warning'),
		});
	});
});
