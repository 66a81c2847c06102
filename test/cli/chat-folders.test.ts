import {mkdirSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {dirname, join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../source/chat/client/client.ts';
import {decodeInvitation, identityOfInvitation} from '../../source/chat/client/invitation.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {failure, success} from './results.ts';
import {runCommand, TestDirectory} from './test-process.ts';

describe('the chats of a device', () => {
	const root = temporaryDirectory();
	const work = new TestDirectory();
	const club = new TestDirectory();
	const pathOf = (device: string, path: string) => join(root, device, '.local/share/paxos-chat', path);
	const run = (device: string, args: readonly string[], input = '') =>
		runCommand(args, {cwd: root, environment: {HOME: join(root, device)}, input});
	const enter = async (device: string, chat: TestDirectory, nick: string, ...args: readonly string[]) =>
		run(device, ['join', ...args], (await chat.run(['invite', nick])).stdout);
	const expectNick = async (device: string, nick: string, ...args: readonly string[]) =>
		expect(await run(device, args, 'hello\n')).toEqual(success(new RegExp(`^#\\d+ ${nick}: hello\n$`)));
	const edit = (path: string, change: (text: string) => string) =>
		writeFileSync(path, change(readFileSync(path, 'utf8')));

	async function start(chat: TestDirectory): Promise<void> {
		await chat.run(['secret']);
		await chat.start(['cluster']).waitForLog(/leads from slot/);
	}

	beforeAll(async () => {
		await work.writeConfig(0, {open: false, tls: true});
		await club.writeConfig(0, {open: false});
		await Promise.all([work, club].map(start));
	});

	test('a second chat becomes the default, has its own key, and leaves the first one usable', async () => {
		await enter('bob', work, 'bob', '--chat', 'work');
		expect(await enter('bob', club, 'owl')).toEqual(
			success(/"local" is now your default chat; .* --chat work\n/),
		);
		await expectNick('bob', 'owl');
		await expectNick('bob', 'bob', '--chat', 'work');
		const keyOf = (chat: string) => readFileSync(pathOf('bob', `chats/${chat}/identity`), 'utf8');
		expect(keyOf('work')).not.toBe(keyOf('local'));
		expect(await run('bob', ['--chat', 'play'])).toEqual(failure(2, /you have joined local, work/));
	});

	test('a configuration in the place that unreleased versions used is refused, with a way out', async () => {
		await enter('ann', work, 'ann', '--chat', 'original');
		const unsupported = join(root, 'ann/.config/paxos-chat/cluster.json');
		mkdirSync(dirname(unsupported), {recursive: true});
		renameSync(pathOf('ann', 'chats/original/cluster.json'), unsupported);
		const refusal = await run('ann', []);
		expect(refusal).toEqual(failure(2, /is no longer read/));
		renameSync(unsupported, join(/the folder (.*)/.exec(refusal.stderr)![1]!, 'cluster.json'));
		await expectNick('ann', 'ann');
	});

	test('joining again repairs a damaged configuration only if --chat names it', async () => {
		const {stdout: line} = await club.run(['invite', 'joe']);
		await run('joe', ['join'], line);
		writeFileSync(pathOf('joe', 'chats/local/cluster.json'), '{');
		await enter('joe', work, 'joseph');
		expect(readFileSync(pathOf('joe', 'chats/local/cluster.json'), 'utf8')).toBe('{');
		await run('joe', ['join', '--chat', 'local'], line);
		await expectNick('joe', 'joe', '--chat', 'local');
	});

	test('a chosen name is never that of a derived folder', async () => {
		expect(await enter('max', club, 'max', '--chat', '0123456789ABCDEF')).toEqual(
			failure(2, /16 hex digits/),
		);
	});

	test('an invitation that was used over IRC does not replace a key', async () => {
		await enter('sue', club, 'sue');
		const {stdout: line} = await club.run(['invite', 'mallory']);
		const {cluster, invitation} = decodeInvitation(line.trim());
		const credentials = {identity: identityOfInvitation(invitation.word), invitation: invitation.word};
		const client = new Client({cluster, credentials});
		await client.session('mallory').open();
		client.close();
		await run('sue', ['join'], line);
		await expectNick('sue', 'sue');
	});

	test('a removed device returns with a new key', async () => {
		await enter('kim', club, 'kim');
		const {stdout: line} = await club.run(['invite', 'kim', '--recover']);
		expect(await run('kim', ['join'], line)).toMatchObject({code: 0, stderr: ''});
		await expectNick('kim', 'kim');
	});

	test('rotating a leaked secret keeps the key', async () => {
		await enter('eve', work, 'eve');
		await work.run(['stop']);
		renameSync(join(work.path, 'data'), join(work.path, 'old'));
		await work.run(['restore', 'old']);
		const config = join(work.path, 'cluster.json');
		const setCertificate = (path: string, certificate?: string) =>
			edit(path, text => JSON.stringify({...JSON.parse(text), certificate}));
		edit(join(work.path, 'data/secret'), text => `${text.split('\n')[0]}\n`);
		setCertificate(config, undefined);
		await start(work);
		expect(await run('eve', ['--timeout', '1'], 'hello\n')).toMatchObject({code: 3});
		const own = pathOf('eve', 'chats/local/cluster.json');
		setCertificate(own, JSON.parse(readFileSync(config, 'utf8')).certificate);
		await expectNick('eve', 'eve');
		writeFileSync(own, readFileSync(config));
		await expectNick('eve', 'eve');
	});
});
