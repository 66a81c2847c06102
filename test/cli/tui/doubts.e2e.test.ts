import {readFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, expect, test} from '@jest/globals';
import {parseLog} from '../../../source/load/history-checker.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, waitUntil} from '../test-process.ts';

let directory: TestDirectory;
beforeEach(async () => {
	directory = await TestDirectory.create(0);
	await directory.start(['replica', '0']).untilListening();
	expect(await directory.run(['--nick', 'ann'], 'hello\n')).toMatchObject({code: 0});
});

const open = () => new TestTerminal(['--nick', 'bob'], {cwd: directory.path});

/** Resolves with the messages in the log, once it has the text `last`. */
async function loggedThrough(last: string): Promise<readonly string[]> {
	const bytes = () => readFileSync(join(directory.path, 'data/replica-0/chat.jsonl'));
	await waitUntil(() => bytes().includes(last), last);
	const {messages} = parseLog({replica: 0, bytes: bytes()});
	return messages.map(({target, text}) => `${target?.room ?? '#main'} ${text}`);
}

test('a private line that the terminal reports with Alt+1 in it does not reach the room', async () => {
	const screen = open();
	await screen.waitUntil(/hello/);
	screen.write('/msg ann first\r');
	await loggedThrough('first');
	screen.write('\u001b1234 is the code\r');
	await screen.waitUntil(/Send to #main\?[\s\S]*You left @ann/);
	screen.write('\r\u0015/msg ann last\r');
	expect(await loggedThrough('"last"')).toEqual(['#main hello', '@ann first', '@ann last']);
});

test('a /msg that is typed during the start does not join the saved draft', async () => {
	const first = open();
	await first.waitUntil(/hello/);
	first.write('unfinished thought: ');
	await first.waitUntil(/unfinished thought:/);
	first.kill('SIGHUP');
	await first.waitForExit();

	const second = open();
	second.write('/msg ann the code\r');
	expect(await loggedThrough('the code')).toEqual(['#main hello', '@ann the code']);
	second.write('/join #main\r\u001b[A\u001b[A');
	await second.waitUntil(/unfinished thought:/);
});

test('a paste without marks is not sent without its end', async () => {
	const screen = open();
	await screen.waitUntil(/hello/);
	screen.write(`${'word '.repeat(4400)}\r`);
	await screen.waitUntil(/The end may be missing/);
});
