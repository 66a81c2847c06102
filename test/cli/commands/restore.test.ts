import {cpSync, existsSync, globSync, readdirSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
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
	return result.stdout;
}

const say = (text: string, flags = '') => succeed(`--nick ann${flags}`, `${text}\n`);

beforeEach(async () => {
	directory = await TestDirectory.create(0);
	await say('january');
	await succeed('backup monday');
});

describe('restore --replace', () => {
	test('sets the old chat aside once, unless it is forced, and can bring it back', async () => {
		await say('june');
		writeFileSync(pathOf('data/replicas'), 'of the old chat');
		const output = await succeed('restore monday --replace');
		const [former] = formers();
		expect(output).toContain(`to delete it: rm -r ${former}\n`);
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
		await succeed(`restore ${former} --replace`);
		expect(textsIn('data')).toEqual(['january', 'june']);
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

test('restore gives the other machines its own --data and --secret-file', async () => {
	const replicas = ['ant', 'bee', 'cat'].map((host, id) => ({id, host, port: 7100}));
	writeFileSync(pathOf('three.json'), JSON.stringify({f: 1, replicas}));
	const flags = '--config three.json --data new --secret-file key';
	const {stdout} = await run(`restore data --as-configured ${flags}`);
	expect(stdout).toMatch(new RegExp(`^on bee, .* enroll --id 1 ${flags} && .* cluster 1 ${flags}$`, 'm'));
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
			const args = ['restore', 'data', '--replace', '--since', since];
			expect(await runCommand(args, {cwd: directory.path, environment})).toMatchObject({code: 0});
			expect(textsIn('data')).toEqual(texts);
		}

		expect(await say('july')).toContain('#3 ann: july');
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
