import {
	chmodSync,
	cpSync,
	existsSync,
	globSync,
	readdirSync,
	readFileSync,
	rmSync,
	statSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, beforeEach, describe, expect, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {untilNextSecond} from '../../support/wait.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

let directory: TestDirectory;
const pathOf = (path: string) => join(directory.path, path);
const read = (path: string) => readFileSync(pathOf(path), 'utf8');
const textsIn = (data: string) => read(`${data}/replica-0/chat.jsonl`).match(/(?<="text":")\w+/g) ?? [];
const formers = () => globSync('data/former-*', {cwd: directory.path}).sort();
const run = (line: string, input = '') => directory.run(line.split(' '), input);

async function succeed(line: string, input = ''): Promise<string> {
	const result = await run(line, input);
	expect([line, result]).toMatchObject([line, {code: 0}]);
	expect(result.stdout + result.stderr).not.toMatch(/\brm\b/);
	return result.stdout;
}

const uncounted = (former: string | undefined) =>
	`${former}, with any erased or dropped texts, and perhaps messages that the new chat lacks\n`;

const say = (text: string, flags = '') => succeed(`--nick ann${flags}`, `${text}\n`);

let template: TestDirectory;
beforeAll(async () => {
	directory = await TestDirectory.create(0);
	await say('january');
	await succeed('backup monday');
	template = directory;
});
beforeEach(() => {
	directory = template.copy();
});

describe('restore --replace', () => {
	test('sets the old chat aside once, unless it is forced, and can bring it back', async () => {
		await say('june');
		writeFileSync(pathOf('data/replicas'), 'of the old chat');
		const output = await succeed('restore monday --replace');
		const [former] = formers();
		expect(output).toMatch(/with 1 of the 1 message of monday, from \S+ to \S+, up to message 1\n/);
		expect(output).toContain(
			`${former}, with any erased or dropped texts, and at least 1 later message that the new chat lacks\n`,
		);
		expect(output).toContain('anything revoked, unlinked or redacted after monday was written is back');
		expect(globSync('data/{replicas,replica-0/setup,.unfinished}', {cwd: directory.path})).toEqual([]);
		await say('july');
		expect(await succeed('restore monday --replace')).toContain('already restored');
		expect([textsIn('data'), formers()]).toEqual([['january', 'july'], [former]]);
		await succeed('restore monday --replace --force');
		expect(['data', ...formers()].map(textsIn)).toEqual([
			['january'],
			['january', 'june'],
			['january', 'july'],
		]);
		expect(await succeed(`restore ${former} --replace`)).toContain(uncounted(formers().at(-1)));
		expect(await succeed(`restore ${formers()[1]} --replace`)).toContain('at least 1 later message');
		await succeed(`restore ${former} --replace`);
		expect(textsIn('data')).toEqual(['january', 'june']);
	});

	test('names the directory that it has just made, even if the clock reads earlier than before', async () => {
		for (const [text, TZ] of [
			['june', 'Asia/Tokyo'],
			['july', 'UTC'],
			['august', 'UTC'],
		]) {
			await say(text);
			const args = ['restore', 'monday', '--replace', '--force'];
			const {stdout} = await runCommand(args, {cwd: directory.path, environment: {TZ}});
			expect(textsIn(/the former chat is in (\S+),/.exec(stdout)![1]!)).toEqual(['january', text]);
		}
	});

	test.each(['replica-*', '{replica-*,secret}'])(
		'does not describe the chat of an earlier restore once %s is lost',
		async lost => {
			await say('june');
			await succeed('restore monday --replace');
			for (const path of globSync(`data/${lost}`, {cwd: directory.path}))
				rmSync(pathOf(path), {recursive: true});
			expect(await succeed('restore monday --replace')).not.toContain('former chat');
			expect(await succeed('restore monday --replace')).not.toContain('former chat');
		},
	);

	test('does not describe an earlier directory once the user has deleted the latest', async () => {
		await say('june');
		await succeed('restore monday --replace');
		await say('july');
		const latest = /former chat is in (\S+),/.exec(await succeed('restore data --replace --last 1'))![1]!;
		rmSync(pathOf(latest), {recursive: true});
		expect(await succeed('restore data --replace --last 1')).not.toContain('former');
		expect(await run('restore data --replace --last 2')).toMatchObject({
			code: 2,
			stderr: expect.not.stringContaining('former'),
		});
	});

	test('does not vouch for a former chat that has its messages only in its journal', async () => {
		await say('june');
		rmSync(pathOf('data/replica-0/chat.jsonl'));
		expect(await succeed('restore monday --replace')).toContain(uncounted(formers()[0]));
	});

	test('changes nothing while a replica runs, even at an address that cluster.json no longer has', async () => {
		await say('june', ' --leave-running');
		const refusal = (words: string) => ({
			code: 1,
			stderr: expect.stringContaining(`r0 is still running ${words}`),
		});
		expect(await run('restore monday --replace --force')).toMatchObject(refusal('at 127.0.0.1'));
		await directory.writeConfig(0);
		expect(await run('restore monday --replace --force')).toMatchObject(refusal('from data'));
		expect(formers()).toEqual([]);
	});

	test('takes a damaged backup only with --force', async () => {
		await say('june');
		await succeed('backup friday');
		const log = 'friday/replica-0/chat.jsonl';
		writeFileSync(pathOf(log), read(log).replace('june', 'juin'));
		const before = readdirSync(pathOf('data'));
		expect(await run('restore friday --replace')).toMatchObject({code: 6, stdout: ''});
		expect(readdirSync(pathOf('data'))).toEqual(before);
		expect(await run('restore friday --replace --force')).toMatchObject({code: 6});
		expect(formers()).toHaveLength(1);
	});

	test('renews a separate secret file, and keeps the old secret with the old chat', async () => {
		cpSync(pathOf('data/secret'), pathOf('key'));
		rmSync(pathOf('data/secret'));
		const old = read('key');
		await succeed('restore data --replace --secret-file key');
		expect(read(`${formers()[0]}/secret`)).toBe(old);
		expect(await say('june', ' --secret-file key')).toContain('#2 ann: june');
	});
});

test('restore --replace creates the folder of a secret file', async () => {
	await succeed('restore monday --replace --data data-1 --secret-file lost/secret');
	expect(read('lost/secret')).toBe(read('data-1/secret'));
	expect(await succeed('restore monday --data data-2 --secret-file gone/secret')).toContain(
		'mkdir -p -m 700 gone\n',
	);
});

test.each(['verify --data monday', 'restore monday --data new'])(
	'%s makes an open backup private',
	async line => {
		for (const path of ['monday', 'monday/replica-0']) chmodSync(pathOf(path), 0o755);
		expect(await run(line)).toMatchObject({code: 0, stderr: expect.stringContaining('is now private')});
		expect(statSync(pathOf('monday')).mode & 0o777).toBe(0o700);
	},
);

test('a chat that has tried TLS gets back without it as its refusal says', async () => {
	const plain = read('cluster.json');
	writeFileSync(pathOf('cluster.json'), JSON.stringify({...JSON.parse(plain), tls: true}));
	await succeed('secret');
	await say('june');
	writeFileSync(pathOf('cluster.json'), plain);
	const [, line] = /after `.*paxos-chat (restore [^`]*)`/.exec((await run('cluster')).stderr)!;
	await succeed(line!);
	expect(await say('july')).toContain('#3 ann: july');
});

test('restore gives the other machines its own --data and --secret-file', async () => {
	const replicas = ['ant', 'bee', 'cat'].map((host, id) => ({id, host, port: 7100}));
	writeFileSync(pathOf('three.json'), JSON.stringify({f: 1, replicas}));
	const flags = '--config three.json --data new --secret-file key';
	const {stdout} = await run(`restore data --as-configured ${flags}`);
	expect(stdout).toMatch(/^1\. before .*:\n +cp -p new\/secret key$/m);
	expect(stdout).toMatch(
		new RegExp(`^4\\. on bee, .*:\n.* enroll --id 1 ${flags} && .* cluster 1 ${flags}$`, 'm'),
	);
});

describe('restore --since', () => {
	test('keeps the messages from a local time on', async () => {
		await untilNextSecond();
		const inTokyo = new Date(Date.now() + 9 * 3_600_000).toISOString().slice(0, 19);
		await say('june');
		const environment = {TZ: 'Asia/Tokyo'};
		for (const [since, texts] of [
			['2020-02-29', ['january', 'june']],
			[inTokyo, ['june']],
			['2999-01-01 00:00', []],
		] as const) {
			const args = ['restore', 'data', '--replace', '--force', '--since', since];
			expect(await runCommand(args, {cwd: directory.path, environment})).toMatchObject({code: 0});
			expect(textsIn('data')).toEqual(texts);
		}

		expect(await say('july')).toContain('#3 ann: july');
	});

	test('drops every message only if it is forced, and takes no other date for a repeat', async () => {
		const refusal = (words: string) => ({code: 2, stderr: expect.stringContaining(words)});
		expect(await run('restore data --replace --since 2999-01-01')).toMatchObject(
			refusal('drop all 1 message'),
		);
		expect(await run('restore monday --data new --since 2999-01-01')).toMatchObject(refusal('add --force'));
		expect([formers(), existsSync(pathOf('new'))]).toEqual([[], false]);
		await succeed('restore data --replace --since 2999-01-01 --force');
		const [former] = formers();
		expect(await run('restore data --replace --since 2020-01-01')).toMatchObject(
			refusal(`restore ${former} with`),
		);
		expect(await run(`restore ${former} --replace --since 2020-01-01`)).toMatchObject(refusal('add --force'));
		await succeed(`restore ${former} --replace --since 2020-01-01 --force`);
		expect(textsIn('data')).toEqual(['january']);
	});

	test('shows the form of a date that it cannot read', async () => {
		for (const since of ['31.3.2026', '2026-02-30', '2026-13-01', '2026-03-31T25:00', '2026-03-31T10:00Z'])
			expect(await run(`restore monday --data new --since ${since}`)).toMatchObject({
				code: 2,
				stderr: expect.stringContaining('--since: must be a date such as 2026-03-31 or 2026-03-31T14:30'),
			});
		expect(existsSync(pathOf('new'))).toBe(false);
	});
});

test("a thief's restored copy of the chat gets a member's device only with --force, even in an outage", async () => {
	const chat = await TestDirectory.create(0, {tls: true, open: false});
	await chat.run(['secret']);
	await chat.run(['--leave-running'], 'genuine\n');
	const cwd = temporaryDirectory();
	const asMember = (args: readonly string[], input = '') =>
		runCommand(args, {cwd, input, environment: {XDG_DATA_HOME: join(cwd, 'share')}});
	await asMember(['join'], (await chat.run(['invite', 'bob'])).stdout);
	await chat.run(['backup', 'stolen']);
	const thief = await TestDirectory.create(0, {tls: true, open: false});
	await thief.run(['restore', join(chat.path, 'stolen'), '--as-configured']);
	await thief.run(['--leave-running', '--nick', 'thief'], 'copy\n');
	const lure = async (flag: string) => (await thief.run(['invite', 'bob', flag])).stdout;
	const advice = /has kept its own addresses; if the servers have moved, .* join --force`\n$/;

	expect((await asMember(['join'], await lure('--read-only'))).stdout).toMatch(advice);
	const recovery = await lure('--recover');
	const {stdout, stderr} = await asMember(['join'], recovery);
	expect(stdout + stderr).toMatch(advice);
	expect((await asMember(['export'])).stdout).toMatch(/genuine\n$/);

	await chat.run(['stop']);
	for (const args of [['join'], ['join', '--chat', 'bot']])
		expect(await asMember(args, recovery)).toMatchObject({
			code: 3,
			stderr: expect.stringMatching(/has kept its own addresses; .* join --force( --chat bot)?`\n$/),
		});

	// A genuine move looks the same, so the advice must work.
	expect(await asMember(['join', '--force'], recovery)).toMatchObject({code: 0});
	expect((await asMember(['export'])).stdout).toMatch(/copy\n$/);
});
