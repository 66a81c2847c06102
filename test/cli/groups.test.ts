import {existsSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {Member} from './member.ts';
import {TestDirectory, type TestProcess, waitUntil} from './test-process.ts';

jest.setTimeout(180_000);

let directory: TestDirectory;
let replica: TestProcess;
let ann: Member;
let bob: Member;
let carl: Member;
const admit = async (nick: string) => new Member().join(await directory.run(['invite', nick]));
const chatLog = (data = 'data') => readFileSync(join(directory.path, data, 'replica-0/chat.jsonl'), 'utf8');

beforeEach(async () => {
	directory = await TestDirectory.create(0, {open: false});
	await directory.run(['secret']);
	replica = await directory.start(['replica', '0']).untilListening();
	[ann, bob, carl] = await Promise.all([admit('ann'), admit('bob'), admit('carl')]);
});

async function send(member: Member, room: string, text: string): Promise<void> {
	expect(await member.run(['send', room], text)).toMatchObject({code: 0, stderr: ''});
}

/** Resolves with the lines of an export, without their times. */
async function exported(member: Member, room: string): Promise<readonly string[]> {
	const result = await member.run(['export', room]);
	expect(result).toMatchObject({code: 0});
	return result.stdout.match(/(?<=[+-]\d\d:\d\d #\d+ ).*/g) ?? [];
}

describe('send and export', () => {
	test('keep a pair and overlapping groups apart, however their names are written', async () => {
		const dora = await admit('dora');
		await send(carl, '@ann', 'pair');
		await send(carl, '@Bob,ann', 'three');
		await send(ann, '@carl,ann,bob,bob', 'answer');
		await send(carl, '@ann,bob,dora', 'four');
		await send(carl, '@ann,carl', 'pair again');
		const three = ['carl: three', 'ann: answer'];
		const pair = ['carl: pair', 'carl: pair again'];
		for (const room of ['@ann,bob', '@BOB,carl,ann']) expect(await exported(carl, room)).toEqual(three);
		for (const room of ['@ann', '@ann,carl']) expect(await exported(carl, room)).toEqual(pair);
		expect(await exported(bob, '@ann,carl')).toEqual(three);
		expect(await exported(bob, '@carl')).toEqual([]);
		expect(await exported(dora, '@ann,bob,carl')).toEqual(['carl: four']);
		expect(await exported(dora, '@ann,bob')).toEqual([]);
		expect(JSON.parse((await dora.run(['export', '@carl,bob,ann', '--json'])).stdout)).toMatchObject({
			room: '@ann,bob,carl',
			private: true,
		});
	});

	test('refuse a list with a bad name, say which, and store nothing', async () => {
		await admit('dora');
		expect(await directory.run(['revoke', 'dora'])).toMatchObject({code: 0});
		for (const [args, code, reason] of [
			[['send', '@ann,', 'bob', 'secret'], 2, /a name is missing/],
			[['export', '@ann,,bob'], 2, /a name is missing/],
			[['send', '@ann,b!b', 'secret'], 2, /b!b/],
			[['send', '@a,b,c,d,e,f,g,h,i', 'secret'], 2, /\b8\b/],
			[['send', '@ann,zed,bob', 'secret'], 1, /nothing was stored: @ann,bob,zed: (?!.*(ann|bob)).*zed/],
			[['send', '@ann,dora', 'secret'], 1, /nothing was stored: @ann,dora: (?!.*ann).*dora/],
		] as const)
			expect([args, await carl.run(args)]).toMatchObject([
				args,
				{code, stderr: expect.stringMatching(reason)},
			]);
		expect(chatLog()).not.toContain('secret');
	});
});

describe('--json', () => {
	test('with --groups, answers a message to exactly its readers', async () => {
		const [bot, writer] = await Promise.all([bob.startJson('--groups'), carl.startJson('--groups')]);
		await writer.post({room: '@bob', text: 'pair'});
		await writer.post({room: '@bob,ann', text: 'question'});
		const question = await bot.untilEvent({text: 'question'});
		expect(question).toMatchObject({type: 'message', room: '@ann,carl', private: true});
		await bot.post({replyTo: question.position, text: 'by reply'});
		await bot.post({room: question.room, text: 'by room'});
		for (const room of ['@carl', '#ops'])
			expect(await bot.ask({replyTo: question.position, room, text: 'astray'})).toMatchObject({
				status: 'failed',
			});
		expect(await bot.read({room: '@carl,ann'})).toEqual(['question', 'by reply', 'by room']);
		expect(await bot.read({room: '@ann,bob,carl', text: 'reply'})).toEqual(['by reply']);
		expect(await bot.read({room: '@carl'})).toEqual(['pair']);
		expect(await bot.read({})).toEqual([]);
		expect(await exported(ann, '@bob,carl')).toHaveLength(3);
		const lines = chatLog().match(/.*"text":"(question|by reply|by room)".*/g)!;
		expect(new Set(lines.map(line => JSON.parse(line).readers.sort().join())).size).toBe(1);
	});

	test('without --groups, reads a group, but cannot address or refer to it', async () => {
		const [bot, writer] = await Promise.all([bob.startJson(), carl.startJson('--groups')]);
		const position = await writer.post({room: '@ann,bob', text: 'secret'});
		expect(await bot.read({room: '@ann,carl'})).toEqual(['secret']);
		expect(await bot.ask({room: '@ann,carl', text: 'no'})).toMatchObject({
			status: 'failed',
			reason: expect.stringContaining('--groups'),
		});
		for (const request of [
			{replyTo: position, text: 'no'},
			{react: position, emoji: '+1'},
		])
			expect(await bot.ask(request)).toMatchObject({status: 'failed'});
		expect(await bot.read({room: '@carl'})).toEqual([]);
		await bot.post({text: 'the end'});
		await bot.untilEvent({text: 'the end'});
		await bot.untilEvent({type: 'message', text: 'secret'});
		expect(chatLog().match(/"text"/g)).toHaveLength(2);
		expect(await bob.run(['--groups'])).toMatchObject({
			code: 2,
			stderr: expect.stringMatching(/requires --json/),
		});
	});
});

test("pipes, --read-only, `record` and `web` show nothing of a reader's group", async () => {
	const pipes = [[], ['--read-only']].map(flags => ann.start(flags));
	ann.start(['record', 'recording']);
	const web = directory.start(['web', '--listen', '127.0.0.1:0']);
	await waitUntil(() => web.stdout.includes('\n'), 'the link');
	const link = new URL(web.stdout.trim());
	let served = '';
	const {body} = await fetch(new URL(`events${link.search}`, link));
	const collect = new WritableStream<string>({
		write(text) {
			served += text;
		},
	});
	body!
		.pipeThrough(new TextDecoderStream())
		.pipeTo(collect)
		.catch(() => {});
	const recording = join(ann.cwd, 'recording');
	await waitUntil(() => existsSync(recording), 'the recording');
	const outputs = () => [...pipes.map(({stdout}) => stdout), served, readFileSync(recording, 'utf8')];
	const writer = await carl.startJson('--groups');
	const untilAllShow = (text: string) =>
		waitUntil(async () => {
			await writer.post({text});
			return outputs().every(output => output.includes(text));
		}, `"${text}" in every output`);

	await untilAllShow('ready');
	const position = await writer.post({room: '@ann,bob', text: 'classified'});
	await writer.post({edit: position, text: 'classified, edited'});
	await writer.post({replyTo: position, text: 'classified reply'});
	await untilAllShow('the end');
	for (const output of outputs()) expect(output).not.toMatch(/classified|@(ann|bob),/);
});

test('`redact`, `backup`, `verify` and `restore` keep the readers of a group', async () => {
	const writer = await carl.startJson('--groups');
	await writer.post({room: '@ann,bob', text: 'oldest'});
	const position = await writer.post({room: '@ann,bob', text: 'hunter2'});
	await writer.post({replyTo: position, text: 'kept'});
	await writer.running.stop('SIGTERM');
	for (const args of [
		['redact', `${position}`],
		['backup', 'copy'],
		['verify'],
		['verify', '--data', 'copy'],
	])
		expect([args, await directory.run(args)]).toMatchObject([args, {code: 0}]);
	for (const data of ['data', 'copy']) expect(chatLog(data)).not.toContain('hunter2');

	for (const [flags, texts] of [
		[[], ['oldest', '', 'kept']],
		[['--last', '1'], ['kept']],
	] as const) {
		await replica.stop('SIGTERM');
		for (const args of [['restore', 'copy', '--replace', '--force', ...flags], ['verify']])
			expect([args, await directory.run(args)]).toMatchObject([args, {code: 0}]);
		replica = await directory.start(['replica', '0']).untilListening();
		const reader = await ann.startJson('--groups');
		expect(await reader.read({room: '@bob,carl'})).toEqual(texts);
		const {messages} = await reader.ask({read: {room: '@bob,carl', limit: 1}});
		await reader.post({replyTo: messages![0]!.position, text: 'after'});
		await reader.post({room: '@bob,carl', text: 'by name'});
		await reader.running.stop('SIGTERM');
		expect(await exported(bob, '@ann,carl')).toHaveLength(texts.length + 2);
		expect(await exported(bob, '@carl')).toEqual([]);
	}
});
