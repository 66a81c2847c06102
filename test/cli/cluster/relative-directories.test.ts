import {existsSync, mkdirSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory, TestProcess} from '../test-process.ts';

describe('a relative XDG_DATA_HOME', () => {
	let cwd: string;
	let HOME: string;
	const run = (XDG_DATA_HOME: string, ...args: readonly string[]) =>
		runCommand(args, {cwd, environment: {HOME, XDG_DATA_HOME, USER: 'ann'}, input: 'hello\n'});

	beforeEach(async () => {
		cwd = (await TestDirectory.create(0)).path;
		HOME = temporaryDirectory();
	});

	test('is ignored', async () => {
		expect(await run('own')).toMatchObject({code: 0});
		expect(existsSync(join(cwd, 'own'))).toBe(false);
		expect(existsSync(join(HOME, '.local/share/paxos-chat/identity'))).toBe(true);
	});

	test('that leads to a key stops a client, with advice that keeps its name, but not a replica', async () => {
		await run(join(cwd, 'own'));
		const replica = new TestProcess(['replica', '0'], {cwd, environment: {HOME, XDG_DATA_HOME: 'own'}});
		onCleanup(() => replica.stop('SIGKILL'));
		await replica.untilListening();
		const {code, stderr} = await run('own');
		expect({code, stderr}).toEqual({
			code: 2,
			stderr: expect.stringMatching(/^paxos-chat: .*relative path.*\n$/),
		});
		expect(existsSync(join(HOME, '.local/share/paxos-chat/identity'))).toBe(false);
		const [, advised] = /set XDG_DATA_HOME='?([^;']+)/.exec(stderr)!;
		expect(await run(advised!)).toMatchObject({code: 0});
		expect(readFileSync(join(cwd, 'data/replica-0/chat.jsonl'), 'utf8').match(/"hello"/g)).toHaveLength(2);
	});

	test('that leads to joined chats never selects another chat', async () => {
		cwd = temporaryDirectory();
		mkdirSync(join(cwd, 'own/paxos-chat/chats/team'), {recursive: true});
		writeFileSync(join(cwd, 'own/paxos-chat/default-chat'), 'team\n');
		for (const args of [['members'], ['members', '--chat', 'team']])
			expect(await run('own', ...args)).toMatchObject({
				code: 2,
				stderr: expect.stringContaining('relative path'),
			});
		expect((await run('own', 'chats')).stderr).toContain('relative path');
	});

	test("that leads to the account's own directory does no harm", async () => {
		HOME = cwd;
		await run('');
		expect(await run('.local/share')).toMatchObject({code: 0});
	});
});
