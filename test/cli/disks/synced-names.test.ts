import {join, resolve} from 'node:path';
import {pathToFileURL} from 'node:url';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

const preload = pathToFileURL(resolve('test/cli/disks/synced-names-preload.ts'));
const chat = new TestDirectory();
const config = join(chat.path, 'cluster.json');
const backup = join(chat.path, 'monday');

type RunOptions = {
	readonly input?: string;
	/** Makes every sync of the command's working directory fail. */
	readonly isFailing?: boolean;
};

/**
 * Runs a command that must succeed, and resolves with the paths whose names it has made durable, in that
 * order.
 */
async function namesSyncedBy(
	args: readonly string[],
	{input = '', isFailing}: RunOptions = {},
): Promise<readonly string[]> {
	const cwd = temporaryDirectory();
	const result = await runCommand(args, {
		cwd,
		input,
		environment: {
			NODE_OPTIONS: `--import=${preload}${isFailing ? '?failing' : ''}`,
			XDG_DATA_HOME: join(cwd, 'share'),
		},
	});
	expect(result).toMatchObject({code: 0});
	return [...new Set(result.stderr.match(/(?<=^synced ).*/gm))];
}

const invite = async (nick: string) => (await chat.run(['invite', nick])).stdout;

beforeAll(async () => {
	await chat.writeConfig(0, {open: false});
	await chat.run(['--leave-running'], 'hello\n');
	await chat.run(['backup', backup]);
});

describe.each([
	['secret', ['secret', '--config', config, '--data']],
	['backup', ['backup', '--config', config, '--data', join(chat.path, 'data')]],
	['restore', ['restore', backup, '--data']],
])('`%s`', (_name, args) => {
	test('syncs every level of a new directory', async () => {
		expect(await namesSyncedBy([...args, 'a/b/c/'])).toEqual(
			expect.arrayContaining(['a', 'a/b', 'a/b/c', 'a/b/c/secret', 'a/b/c/replica-0']),
		);
	});

	test('succeeds if the parent of its directory cannot be synced', async () => {
		const names = await namesSyncedBy([...args, 'new'], {isFailing: true});
		expect(names).toContain('new/secret');
		expect(names).not.toContain('new');
	});
});

test('`restore` syncs the name of the cluster.json that it creates', async () => {
	expect(await namesSyncedBy(['restore', backup])).toContain('cluster.json');
});

describe('`join`', () => {
	test('syncs every level of its folder, and each new name before it writes anything else', async () => {
		const names = await namesSyncedBy(['join'], {input: await invite('ann')});
		const steps = names
			.filter(name => !/\/(?:identity|replicas-.*)$/.test(name))
			.map(name => name.replace(/[\da-f]{16}/, 'ID').replace('share/paxos-chat/', ''));
		expect(steps).toEqual([
			'share',
			'share/paxos-chat',
			'chats',
			'chats/.joining-ID',
			'chats/ID',
			'chats/ID/cluster.json',
			'chats/local',
			'default-chat',
		]);
	});

	test('succeeds if the parent of its folders cannot be synced', async () => {
		const options = {input: await invite('bob'), isFailing: true};
		const names = await namesSyncedBy(['join'], options);
		expect(names).toContain('share/paxos-chat/chats/local');
		expect(names).not.toContain('share');
	});
});
