import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory} from '../test-process.ts';

describe('paxos-chat export via an isolated, lagging replica', () => {
	const directory = new TestDirectory();
	const run = async (args: readonly string[], input?: string) =>
		expect(await directory.run(args, input)).toMatchObject({code: 0});
	const exportTexts = async () => {
		const {code, stdout, stderr} = await directory.run(['export', '--via', '0']);
		return {code, stderr, texts: stdout.match(/\w+$/gm)};
	};

	beforeAll(async () => {
		await directory.writeConfig(1);
		await directory.start(['cluster']).waitForLog(/ running: /);
		await run([], 'one\ntwo\n');
		await run(['isolate', '0']);
		await run(['--via', '1'], 'three\nfour\n');
	});

	test('prints every acknowledged message while a majority is up', async () => {
		expect(await exportTexts()).toMatchObject({code: 0, texts: ['one', 'two', 'three', 'four']});
	});

	test.each([
		['Asia/Kolkata', '+05:30'],
		['Pacific/Marquesas', '-09:30'],
	])('prints the local time in %s with its offset', async (TZ, offset) => {
		const {stdout} = await runCommand(['export', '--via', '1'], {cwd: directory.path, environment: {TZ}});
		const [day, time, printedOffset] = stdout.split(' ');
		const chatLog = readFileSync(join(directory.path, 'data/replica-1/chat.jsonl'), 'utf8');
		const at = Number(/"text":"one","at":(\d+)/.exec(chatLog)?.[1]);
		expect(printedOffset).toBe(offset);
		expect(Date.parse(`${day}T${time}${offset}`)).toBe(at - (at % 60_000));
	});

	test('prints the available messages, warns and exits with 4 without a majority', async () => {
		await run(['kill', '1', '2']);
		expect(await exportTexts()).toEqual({
			code: 4,
			texts: ['one', 'two'],
			stderr: expect.stringMatching(/^paxos-chat: #main: 2 messages, but newer ones may be missing: .*\n$/),
		});
	});
});

test('paxos-chat export prints all of a message that its tabs make long', async () => {
	const directory = await TestDirectory.create(0);
	await directory.start(['cluster']).waitForLog(/leads from slot/);
	const text = `${'row\ta\tb\tc\td\te\n'.repeat(280)}total`;
	expect(await directory.run(['--json'], JSON.stringify({text}))).toMatchObject({code: 0});
	const {stdout} = await directory.run(['export']);
	expect(stdout).toContain(` #1 tester: ${text.replaceAll('\n', '\n\t')}\n`);
});

describe('paxos-chat export with filters', () => {
	const directory = new TestDirectory();
	async function exported(nick: string, ...args: readonly string[]) {
		const {code, stdout} = await directory.run(['export', '--json', '--nick', nick, ...args]);
		expect(code).toBe(0);
		return (stdout.match(/.+/g) ?? []).map(line => JSON.parse(line) as {text: string; at: number});
	}

	beforeAll(async () => {
		await directory.writeConfig(0);
		await directory.start(['cluster']).waitForLog(/leads from slot/);
		for (const [nick, room] of [
			['ann', '#ops'],
			['bob', '@ann'],
			['ann', '@bob'],
			['eve', '@ann'],
		] as const) {
			const line = JSON.stringify({room, text: `${nick} to ${room}`});
			expect(await directory.run(['--json', '--nick', nick], line)).toMatchObject({code: 0});
		}
	});

	test('prints the objects of a read in --json', async () => {
		const {stdout} = await directory.run(['--json', '--nick', 'ann'], '{"read":{"room":"@bob"}}');
		const {messages} = JSON.parse(/^{"type":"history".*/m.exec(stdout)![0]);
		expect(messages).toMatchObject([{text: 'bob to @ann', room: '@bob'}, {text: 'ann to @bob'}]);
		expect(await exported('ann', '@Bob')).toEqual(messages);
	});

	test("prints only the user's own conversations, even to an operator", async () => {
		expect(await exported('eve', '@ann')).toMatchObject([{text: 'eve to @ann'}]);
		expect(await exported('eve', '@bob')).toEqual([]);
	});

	test('ends before a local time', async () => {
		const {at} = (await exported('ann', 'ops'))[0]!;
		const [before = '', after = ''] = [at, at + 1000].map(time => new Date(time).toISOString().slice(0, 19));
		const exportWith = (...args: readonly string[]) =>
			runCommand(['export', 'ops', ...args], {cwd: directory.path, environment: {TZ: 'UTC'}});
		expect(await exportWith('--since', before, '--until', after)).toEqual(success(/ann to #ops/));
		expect(await exportWith('--until', before)).toEqual({
			code: 0,
			stdout: '',
			stderr: 'no messages in #ops in that period\n',
		});
		expect(await exportWith('--since', before, '--until', before)).toEqual(failure(2, /later than --since/));
	});

	test.each([
		['opps', 'no messages in #opps; did you mean ops?'],
		['@bbo', 'no messages in @bbo; did you mean @bob?'],
		['@bob', 'no messages in @bob'],
	])('suggests a similar name for %s only if it is unknown', async (name, line) => {
		expect(await directory.run(['export', name, '--nick', 'eve'])).toEqual({
			code: 0,
			stdout: '',
			stderr: `${line}\n`,
		});
	});

	test('starts at a local time', async () => {
		const {at} = (await exported('ann', 'ops'))[0]!;
		const since = new Date(at).toISOString().slice(0, 19);
		const exportIn = async (TZ: string) =>
			(await runCommand(['export', 'ops', '--since', since], {cwd: directory.path, environment: {TZ}}))
				.stdout;
		expect(await exportIn('UTC')).toContain('ann to #ops');
		expect(await exportIn('Pacific/Marquesas')).toBe('');
		expect(await directory.run(['export', '--since', '31.03.2026'])).toMatchObject({
			code: 2,
			stderr: expect.stringContaining('a date such as 2026-03-31'),
		});
	});
});
