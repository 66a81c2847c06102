import {
	existsSync,
	globSync,
	mkdirSync,
	readFileSync,
	renameSync,
	rmSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, beforeEach, describe, expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory} from '../test-process.ts';
import {environmentOf, runIn, unreadable} from './failing-disk.ts';

const read = (...parts: readonly string[]) => readFileSync(join(...parts), 'utf8');

describe("one replica's unreadable directory", () => {
	const fault = {syscall: 'search', path: 'bad-block', errno: 'EIO'} as const;
	async function writeChat(settings: object): Promise<TestDirectory> {
		const chat = await TestDirectory.create(1, settings);
		expect(await runIn(chat.path, [], undefined, 'one\n')).toEqual(success(/one/));
		writeFileSync(join(chat.path, 'data/replica-0', fault.path), '');
		return chat;
	}

	let closedChat: TestDirectory;
	beforeAll(async () => {
		closedChat = await writeChat({open: false});
	});
	const createChat = async (settings: {readonly open: boolean | undefined}): Promise<string> =>
		(settings.open === false ? closedChat.copy() : await writeChat(settings)).path;

	test.each([false, true, undefined])('stops no other replica and no repair with "open": %s', async open => {
		const cwd = await createChat({open});
		const run = (command: string, input = '') => runIn(cwd, command.split(' '), fault, input);
		expect(await run('--leave-running', 'two\n')).toEqual(success(/#2 \S+ two/));
		expect(await run('invite bob')).toMatchObject({code: 0});
		expect(await run('revoke bob')).toMatchObject({code: 0});
		for (const command of ['backup copy', 'restore data --data new'])
			expect(await run(command)).toEqual({
				code: 0,
				stdout: expect.stringContaining('up to message 2\n'),
				stderr: expect.stringMatching(/^data.replica-0 cannot be read \(EIO.*\), and is ignored\n$/),
			});
		expect(await run('stop')).toEqual(success('stopped: r1 r2\n'));
		renameSync(join(cwd, 'data/replica-0'), join(cwd, 'data/replica-0.damaged'));
		expect(await run('--plain', 'three\n')).toEqual(success(/#3 \S+ three/));
	});

	test.each(['EIO', 'EACCES'] as const)('is set aside by `replace` after %s', async errno => {
		const cwd = await createChat({open: false});
		await runIn(cwd, ['--leave-running'], fault);
		expect(await runIn(cwd, ['replace', '0'], {...fault, errno})).toEqual(
			success('r0 now votes with its new storage\n'),
		);
		expect(existsSync(join(cwd, 'data/replica-0.lost-1/meta'))).toBe(true);
	});

	test('confirms nothing for a backup', async () => {
		const cwd = await createChat({open: false});
		expect(await runIn(cwd, ['backup', 'copy'], unreadable('data/replica-[01]/*'))).toMatchObject({code: 4});
		expect(await runIn(cwd, ['restore', 'copy', '--data', 'new'], unreadable('copy/replica-0/*'))).toEqual(
			failure(1, /copy.replica-0.*EIO.* use another copy/),
		);
	});

	test('makes `restore` exit with 6 if the rest are no majority, although it creates the cluster', async () => {
		const cwd = await createChat({open: false});
		writeFileSync(join(cwd, 'data/replica-1', fault.path), '');
		expect(await runIn(cwd, ['restore', 'data', '--data', 'new'], fault)).toEqual({
			code: 6,
			stdout: expect.stringContaining('new is a new cluster'),
			stderr: expect.stringMatching(/replica-1 cannot be read .*the last messages may be missing/s),
		});
		expect(await runIn(cwd, ['--data', 'new'], undefined, 'two\n')).toEqual(success(/two/));
		expect(await runIn(cwd, ['restore', 'data/replica-2', '--data', 'part'], fault)).toMatchObject({code: 0});
	});

	test('stops nobody if only its lock is unreadable, or the directory itself', async () => {
		const cwd = await createChat({open: false});
		const lock = {syscall: 'open', path: 'data/replica-0/lock', errno: 'EIO'} as const;
		for (const each of [lock, unreadable('data/replica-0{,/*}')])
			expect(await runIn(cwd, [], each, 'two\n')).toMatchObject({
				code: 0,
				stderr: expect.stringMatching(/r0 did not start.*EIO/),
			});
		expect(await runIn(cwd, ['stop', '--if-running'], lock)).toMatchObject({code: 0});
		expect(await runIn(cwd, ['verify'], lock)).toMatchObject({
			code: 1,
			stdout: expect.stringMatching(/^r1 +ok.*EIO.*replica-0.lock/ms),
		});
	});
});

describe("a replica's own files", () => {
	test('keep it stopped if it cannot tell whether it was released', async () => {
		const {path} = await TestDirectory.create(0);
		await runIn(path, []);
		expect(await runIn(path, [], unreadable('data/replica-0/released'))).toMatchObject({
			code: 1,
			stderr: expect.stringMatching(/EIO.*released'; check the disk/),
		});
		expect(await runIn(path, [], undefined, 'one\n')).toEqual(success(/one/));
	});

	test('are not created anew if it cannot tell whether it has run before', async () => {
		const {path} = await TestDirectory.create(0);
		await runIn(path, []);
		renameSync(join(path, 'data/replica-0'), join(path, 'unmounted'));
		expect(await runIn(path, ['replica'], unreadable('data/replica-0.used'))).toEqual(failure(1, /used'/));
		expect(existsSync(join(path, 'data/replica-0'))).toBe(false);
	});
});

describe('an unreadable list of replicas', () => {
	const fault = unreadable('data/replicas');
	const refusal =
		/cannot tell which replicas the chat has: EIO.*data.replicas'; check the disk; alternatively/;
	const chat = new TestDirectory();
	beforeAll(async () => {
		await chat.writeConfig(1);
		await chat.run(['--replicas', '1'], 'one\n');
	});

	test('fails a backup, which holds the list otherwise', async () => {
		expect(await runIn(chat.path, ['backup', 'copy', '--config', 'cluster.json'], fault)).toEqual(
			failure(1, refusal),
		);
		expect(existsSync(join(chat.path, 'copy'))).toBe(false);
		await chat.run(['backup', 'copy']);
		expect(JSON.parse(read(chat.path, 'copy/replicas'))).toMatchObject({places: [{id: 0}]});
	});

	test('starts no replica of cluster.json in its place, but stops no client', async () => {
		expect(await runIn(chat.path, ['replica', '1'], fault)).toEqual(failure(1, refusal));
		expect(existsSync(join(chat.path, 'data/replica-1'))).toBe(false);
		await chat.start(['replica']).untilListening();
		expect(await runIn(chat.path, ['export'], fault)).toEqual(success(/one/));
	});
});

describe('a member of a chat', () => {
	const chat = new TestDirectory();
	const chats = 'share/paxos-chat/chats';
	const invite = async (...args: readonly string[]) => (await chat.run(['invite', ...args])).stdout;
	let people = 0;
	let cwd: string;
	let nick: string;
	const posted = () => success(new RegExp(`${nick}: hi`));
	const post = (args: readonly string[], path?: string) =>
		runIn(cwd, args, path === undefined ? undefined : unreadable(path), 'hi\n');
	beforeAll(async () => {
		await chat.writeConfig(0, {open: false, tls: true});
		await chat.run(['secret']);
		await chat.run(['--leave-running']);
	});
	beforeEach(async () => {
		cwd = temporaryDirectory();
		nick = `person${++people}`;
		await runIn(cwd, ['join'], undefined, await invite(nick));
	});

	test('does not get the default chat for a cluster.json that links to a missing file', async () => {
		symlinkSync('volume/cluster.json', join(cwd, 'cluster.json'));
		expect(await post([])).toEqual(failure(2, /cluster.json is a link to a missing file; .* --chat NAME/));
		expect(await post(['--chat', 'local'])).toEqual(posted());
	});

	test('needs no working directory to list, complete, stop, or select the chat', async () => {
		expect(await post([], 'cluster.json')).toEqual(failure(1, /working directory: EIO.* --chat NAME/));
		expect(await post(['--chat', 'local'], 'cluster.json')).toEqual(posted());
		expect(await post(['chats'], 'cluster.json')).toEqual(success(/local .*\(default\)/));
		expect(await post(['completion', 'bash', '--', '--chat', ''], 'cluster.json')).toEqual(success(/local/));
		expect(await post(['stop', '--if-running'], 'cluster.json')).toMatchObject({code: 0});
	});

	test('gets no other chat while the default is unreadable', async () => {
		const path = 'share/paxos-chat/default-chat';
		const refusal = failure(1, /which chat is your default: EIO.*default-chat'; .* chats NAME/);
		expect(await post([], path)).toEqual(refusal);
		expect(existsSync(join(cwd, 'data'))).toBe(false);
		expect(await post(['--chat', 'local'], path)).toEqual(posted());
		expect(await post(['chats'], path)).toEqual(success(/^local /m));
	});

	test('can join while the default is unreadable, which does not replace it', async () => {
		const path = 'share/paxos-chat/default-chat';
		writeFileSync(join(cwd, path), 'work\n');
		const line = await invite(`other${people}`);
		expect(await runIn(cwd, ['join', '--chat', 'other'], unreadable(path), line)).toMatchObject({code: 0});
		expect(await runIn(cwd, ['join'], unreadable(path), await invite(nick, '--recover'))).toMatchObject({
			code: 0,
		});
		expect(read(cwd, path)).toBe('work\n');
	});

	test("gets no other chat and no other key while the user's directory is on an unmounted volume", async () => {
		renameSync(join(cwd, 'share'), join(cwd, 'aside'));
		symlinkSync('unmounted', join(cwd, 'share'));
		for (const args of [[], ['--config', join(chat.path, 'cluster.json')]])
			expect(await post(args)).toEqual(failure(2, /share is a link to a missing file/));
	});

	test('keeps a default chat whose folder is unreadable or unmounted, but not one that was deleted', async () => {
		expect(await post([], `${chats}/local/*`)).toEqual(failure(2, /local.cluster.json: EIO/));
		expect(await post(['--chat', 'local'], `${chats}/local/*`)).toEqual(
			failure(1, /EIO.*local.cluster.json/),
		);
		rmSync(join(cwd, chats, 'local'), {recursive: true});
		symlinkSync('unmounted', join(cwd, chats, 'local'));
		expect(await post(['secret'])).toEqual(failure(2, /local.cluster.json: no such file/));
		rmSync(join(cwd, chats, 'local'));
		expect(await post(['secret'])).toEqual(success(/created a new chat/));
	});

	test('is given no other key while their own cannot be examined', async () => {
		const path = `${chats}/local/identity`;
		const key = read(cwd, path);
		const refusal = failure(1, /which key is yours: EIO.*local.identity'; check the disk/);
		expect(await post([], path)).toEqual(refusal);
		expect(await runIn(cwd, ['join'], unreadable(path), await invite(nick, '--recover'))).toEqual(refusal);
		expect(read(cwd, path)).toBe(key);
		rmSync(join(cwd, path));
		symlinkSync('unmounted', join(cwd, path));
		expect(await post([])).toEqual(failure(2, /identity is a link to a missing file/));
		expect(globSync('**/{identity,unmounted}', {cwd})).toEqual([path]);
	});

	test("does not write with the account's key while a folder is closed to them, unless they have the secret", async () => {
		const config = ['--config', join(chat.path, 'cluster.json'), '--data', join(chat.path, 'data')];
		const closed = (name: string) => ({...unreadable(`${chats}/${name}/*`), errno: 'EACCES'}) as const;
		expect(await runIn(cwd, ['invite', `friend${people}`, ...config], closed('local'))).toMatchObject({
			code: 0,
		});
		expect(await runIn(cwd, [...config, '--nick', `own${people}`], closed('local'), 'hi\n')).toMatchObject({
			code: 0,
		});
		rmSync(globSync(`${chats}/${'?'.repeat(16)}`, {cwd}).map(path => join(cwd, path))[0]!, {recursive: true});

		renameSync(join(cwd, chats, 'local'), join(cwd, chats, 'ant'));
		const withoutSecret = config.slice(0, 2);
		expect(await runIn(cwd, withoutSecret, closed('ant'), 'hi\n')).toEqual(
			failure(1, /which key is yours: EACCES.* rename \S+ant to \.ant,/),
		);
		renameSync(join(cwd, chats, 'ant'), join(cwd, chats, '.ant'));
		expect((await runIn(cwd, withoutSecret, closed('.ant'), 'hi\n')).stderr).not.toContain('which key');
	});

	test('does not turn into their bot, and is not stopped by its folder', async () => {
		const line = await invite(`bot${people}`);
		await runIn(cwd, ['join', '--chat', 'bot'], undefined, line);
		const config = ['--config', join(chat.path, 'cluster.json')];
		expect(await post(config, `${chats}/local/*`)).toEqual(failure(1, /which key is yours: EIO.*local/));
		const closed = {...unreadable(`${chats}/local/*`), errno: 'EACCES'} as const;
		expect(await runIn(cwd, config, closed, 'hi\n')).toEqual(failure(1, /which key is yours: EACCES.*local/));
		for (const args of [[], config]) expect(await post(args, `${chats}/bot/*`)).toEqual(posted());

		const defaultPath = join(cwd, 'share/paxos-chat/default-chat');
		rmSync(defaultPath);
		expect(await runIn(cwd, ['join'], unreadable(`${chats}/bot/separate`), line)).toEqual(
			failure(1, /was not used/),
		);
		expect(existsSync(defaultPath)).toBe(false);
	});

	test('does not join into a folder whose configuration is unreadable', async () => {
		const path = `${chats}/other/cluster.json`;
		mkdirSync(join(cwd, chats, 'other'));
		writeFileSync(join(cwd, path), 'another chat');
		const fault = {syscall: 'open', path, errno: 'EIO'} as const;
		const line = await invite(`second${people}`);
		expect(await runIn(cwd, ['join', '--chat', 'other'], fault, line)).toEqual(failure(1, /EIO.*other/));
		expect(read(cwd, path)).toBe('another chat');
		expect(await runIn(cwd, ['join', '--chat', 'second'], fault, line)).toEqual(success(/you are a member/));
	});
});

test("a failing home folder stops a person, but neither replicas nor operators' commands", async () => {
	const chat = await TestDirectory.create(0, {open: false});
	await runIn(chat.path, ['--leave-running'], undefined, 'one\n');
	for (const path of ['share/**', 'share/paxos-chat/identity']) {
		const environment = environmentOf(chat.path, unreadable(path));
		const run = (command: string) => runCommand(command.split(' '), {cwd: chat.path, environment});
		expect(await run('--plain')).toEqual(
			failure(1, /cannot tell which (?:key is yours|chat is your default): EIO/),
		);
		for (const command of ['restart 0', `backup ${temporaryDirectory()}`, 'verify', 'invite bob'])
			expect([command, await run(command)]).toMatchObject([command, {code: 0}]);
	}
});
