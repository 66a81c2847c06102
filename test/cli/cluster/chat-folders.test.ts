import {existsSync, readFileSync, renameSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {connect} from '../../../source/chat/index.ts';
import {
	decodeInvitation,
	encodeInvitation,
	identityOfInvitation,
	identityOfNick,
	inviteeConfig,
} from '../../../source/chat/model/people/invitation.ts';
import type {MemberList} from '../../../source/chat/model/protocol/events.ts';
import {newWord} from '../../../source/chat/model/protocol/identity.ts';
import {writeUserFile} from '../../../source/common/files/user-file.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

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
	/** `--force` lifts no guard other than that on addresses. */
	const joins = [['join'], ['join', '--force']];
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

	test('only `chats` changes the default, or makes a named folder the default', async () => {
		await enter('bob', work, 'bob', '--chat', 'work');
		expect((await run('bob', ['chats'])).stdout).not.toContain('default');
		await run('bob', ['chats', 'work']);
		expect(await enter('bob', club, 'owl')).toEqual(success(/--chat local\n.*paxos-chat chats local\n$/));
		await expectNick('bob', 'bob');
		expect(await run('bob', ['chats', 'local'])).toEqual(success(/\nlocal +owl +\(default\)\nwork +bob\n$/));
		await expectNick('bob', 'owl');
		expect(await run('bob', ['chats', 'play'])).toEqual(failure(2, /you have joined local, work/));
	});

	test('an empty PAXOS_CHAT_CHAT does not mean the default chat', async () => {
		const runWith = (variables: object, args: readonly string[] = [], input = 'hi\n') =>
			runCommand(args, {cwd: root, environment: {HOME: join(root, 'una'), ...variables}, input});
		const empty = {PAXOS_CHAT_CHAT: ''};
		const {stdout: invitation} = await work.run(['invite', 'una']);
		expect(await runWith(empty, ['join'], invitation)).toMatchObject({code: 0});
		expect(await runWith(empty, ['chats'])).toEqual(success(/local +una +\(default\)/));
		for (const variables of [empty, {...empty, PAXOS_CHAT_CONFIG: ''}])
			expect(await runWith(variables)).toEqual(failure(2, /PAXOS_CHAT_CHAT is empty/));

		const config = pathOf('una', 'chats/local/cluster.json');
		const posted = success(/una: hi/);
		expect(await runWith(empty, ['--chat', 'local'])).toEqual(posted);
		expect(await runWith(empty, ['--config', config])).toEqual(posted);
		expect(await runWith({...empty, PAXOS_CHAT_CONFIG: config})).toEqual(posted);
		expect(await runWith({PAXOS_CHAT_CONFIG: '', PAXOS_CHAT_DATA: '', PAXOS_CHAT_ID: ''})).toEqual(posted);
	});

	test('flags come before variables, and those before the working directory', async () => {
		await enter('pat', work, 'pat', '--chat', 'work');
		const say = (variables: object, ...args: readonly string[]) =>
			runCommand(args, {
				cwd: club.path,
				environment: {HOME: join(root, 'pat'), USER: 'admin', ...variables},
				input: 'hi\n',
			});
		expect(await say({})).toMatchObject({
			stdout: expect.stringContaining('admin: hi'),
			stderr: expect.stringMatching(/^using the cluster.json of this directory; .*\n$/),
		});
		const both = {PAXOS_CHAT_CHAT: 'work', PAXOS_CHAT_CONFIG: 'cluster.json'};
		expect(await say({PAXOS_CHAT_CHAT: 'work'})).toEqual(success(/pat: hi/));
		expect(await say(both, '--chat', 'work')).toEqual(success(/pat: hi/));
		expect(await say(both)).toEqual(failure(2, /are both set/));
		expect(await say({}, 'kill', '0', '--chat', 'work')).toEqual(failure(2, /only operators/));
		expect(await say({}, 'restart', '0', '--chat', 'work')).toEqual(failure(2, /you have joined this chat/));
	});

	test("a member's key leaves a second invitation for the bot", async () => {
		const runHere = (args: readonly string[], input: string) => runCommand(args, {cwd: root, input});
		await runHere(['join', '--chat', 'dan'], (await work.run(['invite', 'dan'])).stdout);
		const {stdout: line} = await work.run(['invite', 'clock']);
		for (const command of joins)
			expect(await runHere([...command, '--chat', 'dan'], line)).toEqual(
				failure(1, /you are dan .* join --chat NAME/),
			);
		await runHere(['join', '--chat', 'clock'], line);
		for (const chat of ['dan', 'clock'])
			expect(await closeAfterTest(await connect({chat})).untilProfile()).toMatchObject({nick: chat});
	});

	test('a cluster.json still means the member rather than the bot after a recovery', async () => {
		await enter('sue', work, 'sue');
		await enter('sue', work, 'alarm', '--chat', 'alarm');
		await run('sue', ['join', '--chat', 'local'], (await work.run(['invite', 'sue', '--recover'])).stdout);
		await expectNick('sue', 'sue', '--config', join(work.path, 'cluster.json'));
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

	test('a damaged folder that still shows its certificate is not given to another chat', async () => {
		await enter('liz', work, 'liz');
		edit(pathOf('liz', 'chats/local/cluster.json'), text => `${text},`);
		const {stdout: line} = await club.run(['invite', 'liz']);
		for (const command of joins)
			expect(await run('liz', [...command, '--chat', 'local'], line)).toEqual(failure(2, /is another chat/));
	});

	test('a link that lies about its person does not capture a reader', async () => {
		await enter('mal', club, 'mal');
		await run('rita', ['join'], (await club.run(['invite', 'rita', '--read-only'])).stdout);
		const forge = async () => {
			const {cluster, invitation} = decodeInvitation((await run('mal', ['link'])).stdout.trim());
			return encodeInvitation(cluster, {...invitation, nick: 'rita'});
		};
		const forged = await forge();
		for (const command of joins)
			expect(await run('rita', command, forged)).toEqual(failure(1, /already has a key/));
		expect(await run('rita', ['join', '--force', '--chat', 'other'], await forge())).toEqual(
			failure(1, /belongs to somebody else/),
		);
		expect(await run('rita', ['join', '--chat', 'new'], forged)).toEqual(
			failure(1, /belongs to somebody else/),
		);
		expect(await run('rita', [], 'hello\n')).toEqual(failure(1, /read-only/));
		const {members} = JSON.parse((await club.run(['members', '--json'])).stdout) as MemberList;
		expect(members.find(({nick}) => nick === 'mal')?.devices).toHaveLength(1);
	});

	test('a device that is linked again makes no person with --nick from its removed key', async () => {
		const cafe = new TestDirectory();
		await cafe.writeConfig(0, {open: true, tls: true});
		await start(cafe);
		const config = ['--config', join(cafe.path, 'cluster.json')];
		const link = async (from: string, to: string, ...args: readonly string[]) =>
			expect(await run(to, ['join'], (await run(from, ['link', ...args])).stdout)).toMatchObject({code: 0});
		expect(await run('desk', config, 'hello\n')).toMatchObject({code: 0});
		await link('desk', 'phone', ...config);
		const [, id = ''] = /^(\w+) .*first device/m.exec((await run('phone', ['devices'])).stdout) ?? [];
		expect(await run('phone', ['unlink', id])).toMatchObject({code: 0});
		await link('phone', 'desk');
		// Whoever has a copy of the removed key can use the keys that derive from it.
		const removed = readFileSync(pathOf('desk', 'identity'), 'utf8').trim();
		writeUserFile(pathOf('copy', 'identity'), `${identityOfNick(removed, 'alarm').word}\n`);
		expect(await run('copy', config, 'hello\n')).toMatchObject({code: 0});
		await expectNick('desk', 'alarm', '--nick', 'alarm');
	});

	test("another chat's data directory is ignored, except by commands that need it", async () => {
		const local = await TestDirectory.create(1);
		await local.run(['--replicas', '3'], 'hello\n');
		const team = ['--config', join(work.path, 'cluster.json')];
		await enter('zoe', work, 'zoe');
		const runBeside = (...args: readonly string[]) =>
			runCommand([...args, ...team], {cwd: local.path, environment: {HOME: join(root, 'zoe')}});
		expect(await runBeside('monitor', '--once')).toEqual(
			success(new RegExp(`^id .*\\nr0 .*:${work.ports[0]} .*\\nepoch`)),
		);
		expect(await runBeside('restart', '0')).toEqual(failure(2, /does not belong to the secret/));
	});

	test('a chosen name is never that of a derived folder', async () => {
		expect(await enter('max', club, 'max', '--chat', '0123456789ABCDEF')).toEqual(
			failure(2, /16 hex digits/),
		);
	});

	test('a key that IRC has derived from an invitation is not passed on to the next person', async () => {
		const {stdout: line} = await club.run(['invite', 'mallory']);
		const {cluster, invitation} = decodeInvitation(line.trim());
		const credentials = {identity: identityOfInvitation(invitation.word), invitation: invitation.word};
		await closeAfterTest(new Client({cluster, credentials})).session('mallory').open();
		// Suppose that the device already holds that key.
		writeUserFile(pathOf('ida', 'chats/local/identity'), credentials.identity.word);
		writeUserFile(
			pathOf('ida', 'chats/local/cluster.json'),
			JSON.stringify(inviteeConfig(cluster, invitation)),
		);
		await expectNick('ida', 'mallory', '--chat', 'local');
		await club.run(['revoke', 'mallory']);
		await enter('ida', club, 'ida');
		await expectNick('ida', 'ida', '--chat', 'local');
		expect(readFileSync(pathOf('ida', 'chats/local/identity'), 'utf8')).not.toContain(
			credentials.identity.word,
		);
	});

	test('a key that a failed join of an earlier version has left is not adopted', async () => {
		const planted = newWord();
		writeUserFile(pathOf('ted', 'chats/team/identity'), planted);
		await enter('ted', club, 'ted', '--chat', 'team');
		await expectNick('ted', 'ted', '--chat', 'team');
		expect(readFileSync(pathOf('ted', 'chats/team/identity'), 'utf8')).not.toContain(planted);
	});

	test("a bot's folder without its key refuses to open, until a recovery brings the bot back", async () => {
		const runAsOperator = (args: readonly string[], input = 'hello\n') =>
			runCommand(args, {cwd: work.path, environment: {HOME: join(root, 'oli'), USER: 'oli'}, input});
		await runAsOperator([]);
		await runAsOperator(['join', '--chat', 'timer'], (await work.run(['invite', 'timer'])).stdout);
		const key = pathOf('oli', 'chats/timer/identity');
		rmSync(key);
		expect(await runAsOperator(['--chat', 'timer'])).toEqual(
			failure(2, /identity is missing: .* join --chat timer` .* invite timer --recover`/),
		);
		expect(existsSync(key)).toBe(false);
		await runAsOperator(
			['join', '--chat', 'timer'],
			(await work.run(['invite', 'timer', '--recover'])).stdout,
		);
		expect(await runAsOperator(['--chat', 'timer'])).toEqual(success(/ timer: hello/));
		expect(await runAsOperator([])).toEqual(success(/ oli: hello/));
	});

	test("a bot's folder without its key is not given to somebody else", async () => {
		await enter('vic', club, 'gong', '--chat', 'gong');
		rmSync(pathOf('vic', 'chats/gong/identity'));
		expect(await enter('vic', club, 'vic')).toEqual(failure(2, /"gong" was joined under another name/));
	});

	test.each([
		['removed', 'wes', ['invite', 'wes-bot', '--recover']],
		['revoked', 'xia', ['revoke', 'xia-bot']],
	])("a bot's folder whose key was %s is not given to somebody else", async (_, nick, removal) => {
		await enter(nick, club, `${nick}-bot`, '--chat', 'bot');
		await club.run(removal);
		const {stdout: line} = await club.run(['invite', nick]);
		for (const command of joins)
			expect(await run(nick, command, line)).toEqual(failure(2, /"bot" was joined under another name/));
		await run(nick, ['join', '--chat', 'own'], line);
		await expectNick(nick, nick, '--chat', 'own');
	});

	test.each(['before', 'after'])(
		'a join that was killed %s naming its folder is finished by the next',
		async when => {
			const {stdout: line} = await club.run(['invite', when]);
			await run(when, ['join'], line);
			rmSync(pathOf(when, 'default-chat'));
			if (when === 'before') renameSync(pathOf(when, 'chats/local'), pathOf(when, 'chats/0123456789abcdef'));
			expect(await run(when, ['join'], line)).toEqual(success(/"local" is your default chat/));
			await expectNick(when, when);
		},
	);

	test('a join that was killed before saving the new nick is finished by the next', async () => {
		await run('yan', ['join'], (await club.run(['invite', 'readers', '--read-only'])).stdout);
		const config = pathOf('yan', 'chats/local/cluster.json');
		const before = readFileSync(config);
		const {stdout: line} = await club.run(['invite', 'yan']);
		await run('yan', ['join'], line);
		writeFileSync(config, before);
		await run('yan', ['join'], line);
		expect(await run('yan', ['chats'])).toEqual(success(/local +yan/));
	});

	test('a client that cannot store its identity says so once', async () => {
		const environment = {HOME: '/proc/nobody', USER: 'zed'};
		const {code, stderr} = await runCommand([], {cwd: club.path, environment, input: 'hi\n'});
		expect([code, stderr.match(/cannot store your identity/g)?.length]).toEqual([0, 1]);
	});

	test("a recovery gives a member's folder a new key in place of a lost one", async () => {
		await enter('uma', club, 'uma');
		rmSync(pathOf('uma', 'chats/local/identity'));
		await run('uma', ['join'], (await club.run(['invite', 'uma', '--recover'])).stdout);
		await expectNick('uma', 'uma');
		expect(existsSync(pathOf('uma', 'chats/local/identity'))).toBe(true);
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
