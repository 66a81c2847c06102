import {cpSync, globSync, mkdirSync, readdirSync, renameSync, symlinkSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {failure, success} from '../results.ts';
import {TestDirectory} from '../test-process.ts';
import {environmentOf, runIn} from './failing-disk.ts';

describe("a failed sync of a new entry's parent", () => {
	const chat = new TestDirectory();
	const config = join(chat.path, 'cluster.json');
	const data = join(chat.path, 'data');
	const backup = join(chat.path, 'monday');
	beforeAll(async () => {
		await chat.writeConfig(0, {open: false});
		await chat.run(['--leave-running'], 'hello\n');
		await chat.run(['backup', backup]);
	});

	test.each([
		['secret', ['secret', '--config', config, '--data', 'out/a/b']],
		['backup', ['backup', '--config', config, '--data', data, 'out/new']],
		['restore', ['restore', backup, '--data', 'out/new']],
		['restore, for its cluster.json', ['restore', backup, '--config', 'out/cluster.json']],
	])('fails %s until the disk works again', async (_name, args) => {
		const cwd = temporaryDirectory();
		mkdirSync(join(cwd, 'out'));
		for (const errno of ['EIO', 'EDQUOT'] as const) {
			const result = await runIn(cwd, args, {syscall: 'fsync', path: 'out', errno});
			expect(result).toEqual(failure(1, /^paxos-chat: out: .*fsync; .*, then \w+ again\n$/));
			expect(readdirSync(join(cwd, 'out'))).toEqual([]);
		}

		expect(await runIn(cwd, args)).toMatchObject({code: 0});
	});

	test('fails `secret --secret-file` again, although the file then exists', async () => {
		const {path: cwd} = await TestDirectory.create(0);
		mkdirSync(join(cwd, 'keys'));
		const args = ['secret', '--secret-file', 'keys/secret'];
		const fault = {syscall: 'fsync', path: 'keys', errno: 'EIO'} as const;
		for (let attempt = 0; attempt < 2; attempt++)
			expect(await runIn(cwd, args, fault)).toEqual(failure(1, /^paxos-chat: keys.*: EIO/));
		expect(await runIn(cwd, args)).toMatchObject({code: 0});
	});

	test.each([0, 1, 2])('fails `join` after %i good syncs, and the same line works later', async after => {
		const cwd = temporaryDirectory();
		const {stdout: line} = await chat.run(['invite', `person${after}`]);
		const fault = {syscall: 'fsync', path: 'share/paxos-chat/chats', errno: 'EIO'} as const;
		expect(await runIn(cwd, ['join'], {...fault, after}, line)).toEqual(failure(1, /chats: EIO/));
		expect(await runIn(cwd, ['join'], fault, line)).toEqual(failure(1, /chats: EIO/));
		expect(await runIn(cwd, ['join'], undefined, line)).toEqual(success(/you are a member/));
		expect(await runIn(cwd, [], undefined, 'hi\n')).toEqual(success(new RegExp(`person${after}: hi`)));
	});

	test.each([
		["the chat's folder", 'share/paxos-chat/chats/work', ['--chat', 'work'], 'ann'],
		['the choice of the default chat', 'share/paxos-chat', [], 'bob'],
	])('fails every `join` that cannot sync %s', async (_name, path, flags, nick) => {
		const cwd = temporaryDirectory();
		mkdirSync(join(cwd, 'share/paxos-chat/chats'), {recursive: true});
		const {stdout: line} = await chat.run(['invite', nick]);
		const fault = {syscall: 'fsync', path, errno: 'EIO'} as const;
		for (let attempt = 0; attempt < 2; attempt++)
			expect(await runIn(cwd, ['join', ...flags], fault, line)).toEqual(
				failure(1, new RegExp(`${path}: EIO`)),
			);
		expect(await runIn(cwd, ['join', ...flags], undefined, line)).toEqual(success(new RegExp(nick)));
	});

	test('keeps `join` from using up the invitation with a key that is not synced', async () => {
		const cwd = temporaryDirectory();
		const {stdout: line} = await chat.run(['invite', 'cy']);
		const fault = {syscall: 'fsync', path: 'share/paxos-chat/chats/.joining-*', errno: 'EIO'} as const;
		for (let attempt = 0; attempt < 2; attempt++)
			expect(await runIn(cwd, ['join'], fault, line)).toEqual(failure(1, /joining-\w+: EIO/));
		expect(await runIn(temporaryDirectory(), ['join'], undefined, line)).toEqual(success(/you are a member/));
	});

	test('is reported by the TUI, which keeps running', async () => {
		const home = temporaryDirectory();
		const environment = environmentOf(home, {syscall: 'fsync', path: home, errno: 'EIO'});
		const screen = new TestTerminal(['--nick', 'tina'], {cwd: chat.path, environment});
		await screen.waitUntil(text => text.includes('EIO') && text.includes('up 1/1'));
		await screen.type('still here\r');
		await screen.waitUntil(text => /still here.*#\d/.test(text));
	});
});

describe('an unreadable file in the source', () => {
	const chat = new TestDirectory();
	beforeAll(async () => {
		await chat.writeConfig(1);
		await chat.run([], 'hello\n');
		await chat.run(['backup', 'monday']);
	});

	test.each(['chat.jsonl', 'journal/*.segment', 'meta'])(
		'is named by `backup` and `restore`, which work once their advice is followed: %s',
		async pattern => {
			const cwd = temporaryDirectory();
			cpSync(chat.path, cwd, {recursive: true});
			const path = globSync(`data/replica-0/${pattern}`, {cwd}).sort().at(-1)!;
			const commands = [
				['backup', 'copy'],
				['restore', 'data', '--data', 'new'],
			];
			const advice = new RegExp(
				`^paxos-chat: ${path}: EIO.* rename data/replica-0 to data/replica-0.damaged,`,
			);
			for (const args of commands)
				expect(await runIn(cwd, args, {syscall: 'read', path, errno: 'EIO'})).toEqual(failure(1, advice));

			renameSync(join(cwd, 'data/replica-0'), join(cwd, 'data/replica-0.damaged'));
			const fault = {syscall: 'read', path: path.replace('-0', '-0.damaged'), errno: 'EIO'} as const;
			for (const args of commands)
				expect(await runIn(cwd, args, fault)).toEqual(success(/up to message 1\n/));
		},
	);

	test.each(['EIO', 'EBADMSG'] as const)(
		'leads to another copy if the only replica fails with %s',
		async errno => {
			const fault = {syscall: 'read', path: 'monday/replica-0/chat.jsonl', errno} as const;
			expect(await runIn(chat.path, ['restore', 'monday', '--data', 'new'], fault)).toEqual(
				failure(1, /^paxos-chat: monday.replica-0.chat.jsonl: .*; check the disk, or use another copy/),
			);
		},
	);
});

describe('a used-up quota, for which Node has no name', () => {
	const named = /EDQUOT: disk quota exceeded, fsync; free some space or inodes within your disk quota/;

	test.each([
		['replica', 'data'],
		['secret --data out/new', 'out'],
	])('is named by `%s`', async (command, path) => {
		const {path: cwd} = await TestDirectory.create(0);
		mkdirSync(join(cwd, 'out'));
		const fault = {syscall: 'fsync', path, errno: 'EDQUOT'} as const;
		expect(await runIn(cwd, command.split(' '), fault)).toEqual(failure(1, named));
	});

	test('is named by the TUI', async () => {
		const {path: cwd} = await TestDirectory.create(0);
		const home = temporaryDirectory();
		const environment = environmentOf(home, {syscall: 'fsync', path: home, errno: 'EDQUOT'});
		const screen = new TestTerminal([], {cwd, environment});
		await screen.waitUntil(text => text.includes('EDQUOT') && text.includes('quota'));
		expect(screen.text).not.toMatch(/unknown (?:system )?error/i);
	});
});

test('a replica on a file system that cannot sync directories asks for another directory', async () => {
	const {path} = await TestDirectory.create(0);
	const fault = {syscall: 'fsync', path: 'data', errno: 'EINVAL'} as const;
	expect(await runIn(path, ['replica'], fault)).toEqual(
		failure(1, /data: EINVAL.*cannot sync directories, so choose a directory on a local disk/),
	);
});

describe("a disk's error is not taken for a missing file", () => {
	test('in the search for cluster.json, whose built-in substitute is open', async () => {
		const {path} = await TestDirectory.create(0, {open: false});
		const fault = {syscall: 'stat', path: 'cluster.json', errno: 'EIO'} as const;
		expect(await runIn(path, ['secret'], fault)).toEqual(failure(1, /EIO.*'cluster.json'/));
	});

	test('nor is a loop of symbolic links, which is not blamed on the disk', async () => {
		const cwd = temporaryDirectory();
		symlinkSync('cluster.json', join(cwd, 'cluster.json'));
		expect(await runIn(cwd, ['secret'])).toEqual(
			failure(1, /ELOOP.*'cluster.json'; check the symbolic links/),
		);
	});

	test.each(['diverged', 'redactions'])("in a backup's search for the file `%s`", async name => {
		const chat = await TestDirectory.create(0);
		await chat.run([], 'hello\n');
		const path = `data/replica-0/${name}`;
		writeFileSync(join(chat.path, path), '');
		expect(await runIn(chat.path, ['backup', 'copy'], {syscall: 'stat', path, errno: 'EIO'})).toEqual(
			failure(1, new RegExp(`${path}: EIO`)),
		);
	});
});
