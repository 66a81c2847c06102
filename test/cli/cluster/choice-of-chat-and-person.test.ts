/** No command guesses which chat is meant, or who its user is. */
import {globSync, readFileSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {TestIrcClient} from '../../irc/irc-client.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

const root = temporaryDirectory();
const [work, cafe] = [new TestDirectory(), new TestDirectory()];
const cafeConfig = ['--config', join(cafe.path, 'cluster.json')];
const optionsOf = (device: string, cwd = root) => ({
	cwd,
	environment: {HOME: join(root, device), USER: device},
});
const run = (device: string, args: readonly string[], input = '', cwd = root) =>
	runCommand(args, {...optionsOf(device, cwd), input});
const logOf = ({path}: TestDirectory) => readFileSync(join(path, 'data/replica-0/chat.jsonl'), 'utf8');

async function expectNick(device: string, nick: string, ...args: readonly string[]): Promise<void> {
	const {stdout} = await run(device, [...args, '--nick', nick], 'hello\n');
	expect(stdout).toMatch(new RegExp(`^#\\d+ ${nick}: hello\n$`));
}

async function rename(device: string, from: string, to: string): Promise<void> {
	const terminal = new TestTerminal([...cafeConfig, '--plain', '--nick', from], optionsOf(device));
	await terminal.waitUntil(new RegExp(`you are ${from}, in #main of the chat local:${cafe.ports[0]};`));
	terminal.write(`/nick ${to}\r/quit\r`);
	await terminal.waitForExit();
}

beforeAll(async () => {
	await work.writeConfig(0, {open: false, tls: true});
	await cafe.writeConfig(0, {open: true, tls: true});
	for (const chat of [work, cafe]) {
		await chat.run(['secret']);
		await chat.start(['cluster']).waitForLog(/leads from slot/);
	}
});

describe('a directory with another chat than the default', () => {
	const folder = temporaryDirectory();
	beforeAll(async () => {
		writeFileSync(join(folder, 'cluster.json'), readFileSync(cafeConfig[1]!));
		await run('bob', ['join'], (await work.run(['invite', 'bob'])).stdout);
	});

	test.each([[['send', 'main']], [['send', 'main', '--nick', 'bob']], [[]], [['--json']], [['irc']]])(
		'refuses %j, and names both ways',
		async args => {
			expect(await run('bob', args, '{"text":"astray"}\n', folder)).toEqual(
				failure(2, /put --config cluster.json or --chat local before any text/),
			);
			expect(logOf(work) + logOf(cafe)).not.toContain('astray');
		},
	);

	test('lets a flag choose, and leaves export and a pipe with --nick as they are', async () => {
		await run('bob', ['send', 'main', '--chat', 'local'], 'for work', folder);
		await run('bob', ['send', 'main', '--config', 'cluster.json'], 'for the cafe', folder);
		await run('bob', ['--nick', 'alice'], 'as alice\n', folder);
		expect(logOf(work)).toContain('for work');
		expect((await run('bob', ['export'], '', folder)).stdout).toMatch(/bob: for the cafe\n.*alice: as alice/);
	});

	test("makes the library's readConfig() throw, but not in a directory with the same chat", async () => {
		const script = join(root, 'read.mjs');
		const library = join(import.meta.dirname, '../../../dist/source/chat/index.js');
		writeFileSync(script, `(await import(${JSON.stringify(library)})).readConfig();`);
		const {stderr} = await runCommand([], {...optionsOf('bob', folder), script});
		expect(stderr).toContain("use readConfig('cluster.json') or connect({chat: 'local'})");
		expect(await runCommand([], {...optionsOf('bob', work.path), script})).toMatchObject({code: 0});
	});
});

describe('a second person', () => {
	test('is found under a new nick, by --nick, the gateway and a copy of the identity alone', async () => {
		await expectNick('desk', 'desk', ...cafeConfig);
		await rename('desk', 'tom', 'thomas');
		await expectNick('desk', 'thomas', ...cafeConfig);
		// A key under both nicks would make them one person in a chat that has forgotten the rename.
		expect(globSync('desk/.local/**/people/*/identity', {cwd: root})).toHaveLength(1);

		const [port] = await freePorts(1);
		const gateway = new TestProcess(
			['irc', ...cafeConfig, '--listen', `127.0.0.1:${port}`],
			optionsOf('desk'),
		);
		onCleanup(() => gateway.stop('SIGKILL'));
		await gateway.waitForLog(/IRC clients connect/);
		const client = new TestIrcClient(port!);
		await client.join('thomas');
		client.send('PRIVMSG #main :through irc');
		await waitUntil(() => /"nick":"thomas".*through irc/.test(logOf(cafe)), 'the line of thomas');

		const path = '.local/share/paxos-chat/identity';
		await run('job', ['export', ...cafeConfig]);
		writeFileSync(join(root, 'job', path), readFileSync(join(root, 'desk', path)));
		await expectNick('job', 'thomas', ...cafeConfig);
	});

	test('survives a link, but a key that has claimed no nick does not', async () => {
		await run('phone', cafeConfig, 'hello\n');
		await expectNick('pad', 'clock', ...cafeConfig);
		await run('pad', ['export', ...cafeConfig, '--nick', 'alarm']);
		const old = readFileSync(join(root, 'pad/.local/share/paxos-chat/identity'));
		expect(await run('pad', ['join'], (await run('phone', ['link', ...cafeConfig])).stdout)).toMatchObject({
			code: 0,
		});
		await expectNick('pad', 'clock');
		await expectNick('pad', 'alarm');

		await run('thief', ['export', ...cafeConfig]);
		writeFileSync(join(root, 'thief/.local/share/paxos-chat/identity'), old);
		expect((await run('thief', [...cafeConfig, '--nick', 'alarm'], 'hello\n')).stdout).toContain(
			'alarm2: hello',
		);
	});
});

test('only invite --irc prints a password, and no line for join', async () => {
	const ordinary = await work.run(['invite', 'ann']);
	expect(ordinary.stdout + ordinary.stderr).not.toContain('invitation-');
	expect(await work.run(['invite', 'cat', '--irc'])).toEqual({
		code: 0,
		stdout: expect.stringMatching(/^invitation-[a-z2-7]{32}\n$/),
		stderr: expect.stringContaining('lasting password'),
	});
});

test("a program gets its group's messages, but can answer there only with --groups; a pipe prints none", async () => {
	const start = (...args: readonly string[]) => cafe.start([...args, '--nick', 'pager']);
	for (const nick of ['pager', 'eve']) await cafe.run(['send', 'main', '--nick', nick], 'hi');
	const [bot, pipe] = [start('--json'), start()];
	pipe.process.stdin!.write('ready\n');
	await waitUntil(() => pipe.stdout.includes('ready') && bot.stdout.includes('online'), 'both connections');
	for (const room of ['@eve,pager', '@pager'])
		expect(await cafe.run(['send', room, '--nick', 'amy'], `to ${room}`)).toEqual(success(/^$/));
	await waitUntil(() => [bot, pipe].every(({stdout}) => stdout.includes('to @pager')), 'the last message');
	expect(pipe.stdout).not.toContain('to @eve,pager');
	const {position} = JSON.parse(bot.stdout.split('\n').find(line => line.includes('to @eve,pager'))!);
	bot.process.stdin!.end(
		`{"replyTo":${position},"text":"personal"}\n{"room":"@amy,eve","text":"personal"}\n`,
	);
	expect((await bot.exited).stdout.match(/"failed".*--groups/g)).toHaveLength(2);
	expect(logOf(cafe)).not.toContain('personal');
});
