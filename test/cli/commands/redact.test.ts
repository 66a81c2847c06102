import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, expect, test} from '@jest/globals';
import {filesWith} from '../../support/files-with.ts';
import {failure, success} from '../results.ts';
import {TestDirectory, type TestProcess, waitUntil} from '../test-process.ts';

const ids = [0, 1, 2];
let directory: TestDirectory;
let replicas: TestProcess[];
beforeEach(async () => {
	directory = await TestDirectory.create(1);
	await startReplicas();
});

/** Starts the replicas and waits until they listen, so that a client does not start its own. */
async function startReplicas(): Promise<void> {
	replicas = ids.map(id => directory.start(['replica', `${id}`]));
	await Promise.all(replicas.map(replica => replica.waitForLog(/ is listening on /)));
}

const found = () => filesWith(directory.path, 'hunter2');
const chatLog = (id: number) => readFileSync(join(directory.path, `data/replica-${id}/chat.jsonl`));
test('erases a password from every file, even if all replicas are killed right afterwards', async () => {
	expect(await directory.run(['--nick', 'ann'], 'hello\nhunter2\nbye\n')).toMatchObject({code: 0});
	await waitUntil(() => chatLog(0).includes('"logVersion"'), 'the version of the log');
	const bot = directory.start(['--json', '--nick', 'bot']);
	await waitUntil(() => bot.stdout.includes('"people"'), 'the bot');
	const redact = (...args: readonly string[]) => directory.run(['redact', ...args]);
	expect(await redact('#2', '--nick', 'root')).toEqual(success('the text of #2 was erased from this chat\n'));
	for (const replica of replicas) await replica.stop('SIGKILL');
	const verify = () => directory.run(['verify']);
	expect(await verify()).toMatchObject({code: 0});
	await startReplicas();
	await waitUntil(() => found().length === 0, `nothing in ${found()}`);
	const event = '{"type":"redacted","position":2,"by":"root"}\n';
	await waitUntil(() => bot.stdout.includes(event), 'the event of the bot');
	expect((await directory.run(['export'])).stdout).toMatch(
		/ann: hello\n[^\n]*ann: \(removed\)\n[^\n]*ann: bye\n$/,
	);
	expect((await redact('2')).stderr).toBe('paxos-chat: this message has already been removed\n');
	expect((await redact('4')).stderr).toBe('paxos-chat: there is no message with this number\n');
	expect(await redact('two')).toEqual(failure(2, /^[^\n]*POSITION[^\n]*\n$/));
	expect(await redact('1', '--data', 'other')).toEqual(failure(2, /^[^\n]*secret[^\n]*\n$/));

	expect(await directory.run(['backup', 'copy'])).toMatchObject({code: 0});
	for (const id of [1, 2]) await replicas[id]!.stop('SIGTERM');
	expect(await redact('1', '--timeout', '1')).toEqual(failure(4, /^[^\n]*the outcome is unknown[^\n]*\n$/));
	await replicas[0]!.stop('SIGTERM');
	expect(await verify()).toMatchObject({code: 0});
	expect(chatLog(1).equals(chatLog(2))).toBe(true);
	expect(await directory.run(['verify', '--data', 'copy'])).toMatchObject({
		code: 0,
		stdout: expect.stringContaining(' 1 entry after slot '),
	});
	expect(await directory.run(['restore', 'data', '--data', 'restored'])).toMatchObject({code: 0});
	expect(await directory.run(['verify', '--data', 'restored'])).toMatchObject({code: 0});
	expect(found()).toEqual([]);
});
