import {globSync, readFileSync, truncateSync, writeFileSync} from 'node:fs';
import {dirname, join, resolve} from 'node:path';
import {expect, test} from '@jest/globals';
import {Client} from '../../../source/chat/client/client.ts';
import {maxDeviceFileBytes} from '../../../source/chat/device/device-file.ts';
import {readStoredIdentity} from '../../../source/chat/device/identity-file.ts';
import {readConfig} from '../../../source/chat/model/configuration/config.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {runCommand, TestDirectory, TestProcess, waitUntil} from '../test-process.ts';

function newMachine() {
	const cwd = temporaryDirectory();
	return {cwd, environment: {XDG_CONFIG_HOME: cwd, XDG_DATA_HOME: cwd}};
}

test('notify calls its program for what would ring, after a stop and a restore too, and stays unseen', async () => {
	const directory = await TestDirectory.create(0, {open: false, tls: true});
	await directory.run(['secret']);
	let cluster = directory.start(['cluster']);
	await cluster.waitForLog(/leads from slot 2/);
	const invite = async (nick: string) => (await directory.run(['invite', '--', nick])).stdout.trim();
	const [ann, other] = [newMachine(), newMachine()];
	await runCommand(['join'], {...ann, input: await invite('ann')});
	await runCommand(['join'], {...other, input: await invite('-o')});
	const send = async (room: string, text: string) =>
		expect(await runCommand(['send', '--create', room, '--', text], other)).toMatchObject({code: 0});
	const window = new TestTerminal(['--plain'], ann);
	window.write('/join ops\r/quit\r');
	await window.waitForExit();

	writeFileSync(join(ann.cwd, 'calls'), '');
	const calls = () => readFileSync(join(ann.cwd, 'calls'), 'utf8').split('\n').slice(0, -1);
	const start = async () => {
		const program = new TestProcess(
			['notify', 'sh', '-c', 'echo "$1 $2: $(cat)" >> calls', 'sh', '--json'],
			ann,
		);
		onCleanup(() => program.stop('SIGKILL'));
		await program.waitForLog(/calling sh/);
		return program;
	};
	const first = await start();
	for (const text of ['@anna', '> @all', '@all $(reboot)']) await send('ops', text);
	await send('elsewhere', '@all');
	await first.stop('SIGKILL');
	await send('@ann', 'while it was stopped');
	const second = await start();
	await directory.run(['backup', 'monday']);
	await send('main', 'a message that the restore loses');
	await waitUntil(() => calls().length === 2, 'two calls');

	const identity = await readStoredIdentity(join(ann.cwd, 'paxos-chat/chats/local'));
	const options = {cluster: readConfig(join(directory.path, 'cluster.json')), subscribeFrom: 'now'} as const;
	const observer = closeAfterTest(new Client({...options, credentials: {identity}}));
	observer.setPresence([{nick: 'ann', rooms: ['#observer'], away: null}]);
	await waitUntil(() => Boolean(observer.store.getSnapshot().people?.length), 'the list of people');
	expect(observer.store.getSnapshot()).toMatchObject({
		people: [{rooms: ['#observer']}],
		readMarks: [['#ops', 0, 1]],
	});

	await cluster.stop('SIGTERM');
	await directory.run(['restore', 'monday', '--replace']);
	cluster = directory.start(['cluster']);
	await send('@ann', 'at the position of the lost one');
	await waitUntil(
		() => calls().length === 3,
		() => second.stderr,
	);
	expect(calls()).toEqual([
		'--json Message from -o in #ops: @all $(reboot)',
		'--json Private message from -o: while it was stopped',
		'--json Private message from -o: at the position of the lost one',
	]);
}, 180_000);

test('notify passes on no redacted text, and logs an outage and an unusable state.json truthfully', async () => {
	const directory = await TestDirectory.create(0, {open: false, tls: true});
	await directory.run(['secret']);
	const cluster = directory.start(['cluster']);
	await cluster.waitForLog(/leads from slot 2/);
	const [ann, bob] = [newMachine(), newMachine()];
	for (const [nick, machine] of Object.entries({ann, bob}))
		await runCommand(['join'], {...machine, input: (await directory.run(['invite', nick])).stdout.trim()});
	const calls = join(ann.cwd, 'calls');
	writeFileSync(calls, '');
	const program = new TestProcess(['notify', 'sh', '-c', 'cat >> calls'], ann);
	onCleanup(() => program.stop('SIGKILL'));
	await program.waitForLog(/calling sh/);
	const [position = ''] = globSync(join(ann.cwd, '**/position.json'));
	const state = join(dirname(position), '../state.json');
	writeFileSync(state, '');
	truncateSync(state, maxDeviceFileBytes + 1);

	await runCommand(['send', '@ann', 'hunter2'], bob);
	await waitUntil(() => readFileSync(position, 'utf8').includes('"pending":[1]'), 'a due message');
	await directory.run(['redact', '1']);
	await runCommand(['send', '@ann', 'never mind'], bob);
	await waitUntil(() => readFileSync(calls, 'utf8').includes('never mind'), 'the call');
	expect(readFileSync(calls, 'utf8')).toBe('never mind\n');

	await cluster.stop('SIGTERM');
	await program.waitForLog(/the chat is unavailable/);
	expect(program.stderr).not.toMatch(/queued|when you quit/);
	expect(program.stderr).toMatch(/state\.json .*longer than/);
}, 180_000);

test('notify calls about a long outage and its end, and ends at a denial without a call', async () => {
	const directory = await TestDirectory.create(0, {open: false, tls: true});
	await directory.run(['secret']);
	const cluster = directory.start(['cluster']);
	await cluster.waitForLog(/leads from slot 2/);
	const ann = newMachine();
	await runCommand(['join'], {...ann, input: (await directory.run(['invite', 'ann'])).stdout});
	writeFileSync(join(ann.cwd, 'calls'), '');
	const calls = () => readFileSync(join(ann.cwd, 'calls'), 'utf8').split('\n').slice(0, -1);
	const script = resolve('test/cli/commands/notify-process.ts');
	const program = new TestProcess(['sh', '-c', 'echo "$0" >> calls'], {...ann, script});
	onCleanup(() => program.stop('SIGKILL'));
	const passTimeUntilCall = (count: number) =>
		waitUntil(
			() => calls().length >= count || !program.process.stdin!.write('\n'),
			() => program.stderr,
		);
	await program.waitForLog(/calling sh/);

	await cluster.stop('SIGTERM');
	await passTimeUntilCall(1);
	expect(calls()).toEqual(['This machine cannot reach the chat']);
	directory.start(['cluster']);
	await passTimeUntilCall(2);

	program.process.stdin!.end();
	await directory.run(['revoke', 'ann']);
	expect(await program.exited).toMatchObject({code: 1});
	expect(calls()).toEqual(['This machine cannot reach the chat', 'This machine can reach the chat again']);
}, 180_000);

test('notify refuses a program that does not exist', async () => {
	expect(await runCommand(['notify', 'no such program'], newMachine())).toMatchObject({
		code: 2,
		stderr: expect.stringContaining('was not found'),
	});
});
