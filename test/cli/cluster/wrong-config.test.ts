import {globSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {parseConfig} from '../../../source/chat/model/configuration/config.ts';
import {failure, success} from '../results.ts';
import {TestDirectory} from '../test-process.ts';

const waysOn = /--config; to resize the chat, run `.* add` .*another --data/;
const filesIn = ({path}: TestDirectory) => globSync('data/*', {cwd: path}).sort();

/** Creates a stopped chat with one message. `restore` puts its cluster.json back. */
async function createChat(f: number, more = {}, flags: string[] = []) {
	const chat = await TestDirectory.create(f, more);
	if ('tls' in more) await chat.run(['secret']);
	expect(await chat.run(flags, 'one\n')).toEqual(success(/one/));
	const path = join(chat.path, 'cluster.json');
	const text = readFileSync(path, 'utf8');
	const forget = () => {
		for (const file of globSync('data/*/setup', {cwd: chat.path})) rmSync(join(chat.path, file));
	};
	return {chat, forget, restore: () => writeFileSync(path, text)};
}

describe('a cluster.json that the stored chat never had', () => {
	test.each([
		[0, 1, 'with'],

		[1, 0, 'with'],
		[0, 1, 'without'],
		[1, 0, 'without'],
	])('changes nothing if f was %d and is %d, %s a record of the setup', async (before, after, record) => {
		const {chat, forget, restore} = await createChat(before);
		if (record === 'without') forget();
		const files = filesIn(chat);
		await chat.writeConfig(after);
		for (const args of [[], ['cluster'], ['replica', '0']]) {
			const {code, stderr} = await chat.run(args, 'lost\n');
			expect([code, stderr]).toEqual([2, expect.stringMatching(waysOn)]);
		}

		expect(filesIn(chat)).toEqual(files);
		restore();
		expect(await chat.run([], 'two\n')).toEqual(success(/#2 .*two/));
	});

	test('is refused by a chat that has no message yet', async () => {
		const chat = await TestDirectory.create(0);
		await (await chat.start(['replica']).untilListening()).stop('SIGTERM');
		await chat.writeConfig(1);
		expect(await chat.run(['cluster'])).toEqual(failure(2, /lists r0 r1 r2, but the chat in data has r0:/));
	});

	test('is refused if it lacks TLS', async () => {
		const {chat} = await createChat(0, {tls: true});
		await chat.writeConfig(0);
		for (const args of [[], ['cluster'], ['replace', '0'], ['backup', 'copy']])
			expect(await chat.run(args)).toEqual(failure(2, /has no TLS, but the chat in data is encrypted/));
	});
});

describe('a cluster.json is accepted', () => {
	test('with other addresses', async () => {
		const {chat} = await createChat(1);
		await chat.writeConfig(1);
		expect(await chat.run([], 'two\n')).toEqual(success(/#2 .*two/));
	});

	test('beside a chat that --replicas made, until it is edited', async () => {
		const {chat, forget} = await createChat(1, {}, ['--replicas', '1']);
		expect(await chat.run(['--replicas', '1'], 'two\n')).toEqual(success(/#2 .*two/));
		forget();
		expect(await chat.run([], 'three\n')).toEqual(success(/#3 .*three/));
		await chat.writeConfig(2);
		expect(await chat.run([])).toEqual(failure(2, /but the chat in data has r0:/));
	});

	test('with the same --replicas after the list that it saved is lost', async () => {
		const {chat} = await createChat(1, {}, ['--replicas', '1']);
		rmSync(join(chat.path, 'data/replicas'));
		expect(await chat.run(['--replicas', '3'])).toEqual(failure(2, /has 1 replica/));
		expect(await chat.run(['--replicas', '1'], 'two\n')).toEqual(success(/#2 .*two/));
		expect(filesIn(chat)).not.toContain('data/replica-1');
	});
});

test('the monitor lists the voters that its own cluster.json omits', async () => {
	const chat = await TestDirectory.create(1);
	await chat.start(['cluster']).waitForLog(/running/);
	const {replicas} = JSON.parse(readFileSync(join(chat.path, 'cluster.json'), 'utf8'));
	writeFileSync(join(chat.path, 'small.json'), JSON.stringify({f: 0, replicas: replicas.slice(0, 1)}));
	const {stdout} = await chat.run(['monitor', '--once', '--json', '--config', 'small.json']);
	expect(JSON.parse(stdout).replicas).toMatchObject([{id: 0}, {id: 1}, {id: 2}]);
});

test('host names compare without case', () => {
	const {replicas} = parseConfig('{"f": 0, "replicas": [{"id": 0, "host": "Localhost", "port": 1}]}', '');
	expect(replicas).toEqual([{id: 0, host: 'localhost', port: 1, bind: 'localhost'}]);
});
