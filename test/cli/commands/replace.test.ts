import {existsSync, rmSync} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, expect, test} from '@jest/globals';
import {TestTerminal} from '../../support/terminal.ts';
import {success} from '../results.ts';
import {TestDirectory, type TestProcess} from '../test-process.ts';

const directory = new TestDirectory();
let cluster: TestProcess;
beforeAll(async () => {
	await directory.writeConfig(1);
	cluster = directory.start(['cluster']);
	// Wait for the cluster, or the client might start the replicas itself and stop them when it exits.
	await cluster.waitForLog(/Ctrl\+C stops them$/m);
	await say('one');
});

const pathOf = (name: string) => join(directory.path, 'data', name);

async function say(text: string): Promise<void> {
	expect(await directory.run(['--nick', 'ann'], `${text}\n`)).toMatchObject({code: 0});
}

test('rejects an unknown or missing replica id', async () => {
	const refused = [['replace', '7'], ['replace']].map(args => directory.run(args));
	expect(await Promise.all(refused)).toMatchObject([{code: 2}, {code: 2}]);
});

test('restores the vote of a replica with new storage, while the chat stays available', async () => {
	expect(await directory.run(['kill', '2'])).toMatchObject({code: 0});
	rmSync(pathOf('replica-2'), {recursive: true});
	const {code, stderr} = await directory.run(['restart', '2']);
	expect([code, stderr]).toEqual([6, expect.stringContaining('replica-2 is missing (is its disk mounted?)')]);
	await say('two');
	expect(await directory.run(['replace', '2'])).toMatchObject({
		code: 0,
		stdout: 'r2 now votes with its new storage\n',
		stderr: expect.stringContaining('r2 has new storage'),
	});
	// With replica 1 down, the majority needs the vote of replica 2.
	expect(await directory.run(['kill', '1'])).toMatchObject({code: 0});
	await say('three');
	expect(await directory.run(['replace', '2'])).toEqual(success('r2 is already running and voting\n'));
	expect(existsSync(pathOf('replica-2.lost-1'))).toBe(false);
});

test('suggests a working restore command if a majority has lost its storage', async () => {
	// Replica 1 was killed in the previous test.
	rmSync(pathOf('replica-1'), {recursive: true});
	expect(await directory.run(['kill', '2'])).toMatchObject({code: 0});
	// Without a majority, replica 2's storage must stay in place, because a restore may need it.
	expect(await directory.run(['replace', '2', '--timeout', '3'])).toMatchObject({code: 4});
	expect(existsSync(pathOf('replica-2.lost-1'))).toBe(false);
	rmSync(pathOf('replica-2'), {recursive: true});
	const {code, stderr} = await directory.run(['replace', '1', '2', '--timeout', '3']);
	expect(code).toBe(4);
	expect(stderr).toContain(
		'start a new cluster from the messages in this one: stop the replicas on every machine (this one last), and run: npx paxos-chat restore data --replace',
	);
	// At a terminal, the command does not give up, so the advice cannot wait for its end.
	const terminal = new TestTerminal(['replace', '1', '2'], {cwd: directory.path});
	await terminal.waitUntil(/If a majority has lost its/);
	await terminal.dispose();
	expect((await cluster.stop('SIGTERM')).code).toBe(0);
	expect(await directory.run(['replace', '1', '2'])).toMatchObject({
		code: 3,
		stderr: expect.stringContaining('restore data --replace'),
	});
	expect(await directory.run(['restore', 'data', '--replace'])).toMatchObject({code: 0});
	expect(await directory.run(['--nick', 'ann'], 'four\n')).toEqual(success('#4 ann: four\n'));
});
