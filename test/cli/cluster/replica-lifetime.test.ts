import {once} from 'node:events';
import {copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync} from 'node:fs';
import {createServer} from 'node:net';
import {join} from 'node:path';
import {beforeEach, expect, test} from '@jest/globals';
import {isAlive, runningReplicas} from '../../../source/chat/storage/directory/process-file.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {testWithProc} from '../../support/tools.ts';
import {failure, success} from '../results.ts';
import {runCommand, TestDirectory, type TestProcess, waitUntil} from '../test-process.ts';

let directory: TestDirectory;
beforeEach(async () => {
	directory = await TestDirectory.create(1);
});

async function openScreen(args: readonly string[]): Promise<TestTerminal> {
	const screen = new TestTerminal(args, {cwd: directory.path, columns: 80, rows: 24});
	await screen.waitUntil(/up 3\/3/);
	return screen;
}

/**
 * Waits until the TUI offers /kill. Replicas show as up before they report that their startup is complete.
 */
async function untilStarted(screen: TestTerminal): Promise<void> {
	const isOffered = (text: string) => /\/kill \[replicas\] +kill replicas/.test(text);
	await screen.waitUntil(/leader r\d/);
	screen.write('\u0007kill');
	await screen.waitUntil(isOffered);
	screen.write('\u001b');
	await screen.waitUntil(text => !isOffered(text));
}

/**
 * Waits until Ctrl+C no longer threatens to stop the replicas. The TUI learns of a new owner asynchronously.
 */
async function untilDisowned(screen: TestTerminal): Promise<void> {
	await waitUntil(async () => {
		screen.write('\u0003');
		const warning = await screen.waitUntil(/Ctrl\+C again quits/);
		await screen.waitUntil(text => !text.includes('Ctrl+C again quits'));
		return !warning.includes('stops the replicas');
	}, 'the TUI to notice the new owner');
}

async function startCluster(): Promise<TestProcess> {
	const cluster = directory.start(['cluster']);
	await cluster.waitForLog(/Ctrl\+C stops them$/m);
	return cluster;
}

const untilStopped = () => waitUntil(async () => !(await directory.hasReplicas()), 'all replicas to exit');
const untilRunning = (count: number) =>
	waitUntil(
		async () => (await runningReplicas(join(directory.path, 'data'))).length === count,
		`${count} replicas to run`,
	);

/**
 * Waits until process `pid` has spawned `count` replicas, usually well before they listen. Resolves with
 * their pids.
 */
async function untilStarting(pid: number, count: number): Promise<readonly number[]> {
	let replicas: readonly number[] = [];
	await waitUntil(() => {
		const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').match(/\d+/g) ?? [];
		const isReplica = (child: number) =>
			/replica[\0 ]\d/.test(readFileSync(`/proc/${child}/cmdline`, 'utf8'));
		replicas = children.map(Number).filter(isReplica);
		return replicas.length === count;
	}, `process ${pid} to start ${count} replicas`);
	return replicas;
}

test.each<[how: string, end: (screen: TestTerminal) => void]>([
	['is killed', screen => screen.kill('SIGKILL')],
	['loses its terminal', screen => screen.hangUp()],
])('replicas stop when the TUI that started them %s', async (_how, end) => {
	const screen = await openScreen(['--nick', 'alice']);
	expect(await directory.hasReplicas()).toBe(true);
	end(screen);
	await untilStopped();
});

test('replicas can be left running at /quit, and another user can restart and stop them', async () => {
	const alice = await openScreen(['--nick', 'alice']);
	const bob = await openScreen(['--nick', 'bob']);
	expect(await directory.run(['restart', '0'])).toMatchObject({code: 0});
	await alice.type('/quit\r');
	await alice.waitUntil(/\[ Cancel \] +\[ stop them \] +\[ leave running \]/);
	await alice.confirm(/▸\[ leave running \]/);
	expect(await alice.waitForExit()).toBe(0);
	expect(alice.text).toContain('the replicas are still running; to stop them: npx paxos-chat stop');
	const running = await runningReplicas(join(directory.path, 'data'));
	expect(running.map(({owner}) => owner)).toEqual([null, null, null]);
	await bob.type('still here\r');
	await bob.waitUntil(/bob ✓ still here/);

	expect(await directory.run(['stop'])).toEqual(success('stopped: r0 r1 r2\n'));
	expect(await directory.hasReplicas()).toBe(false);
	expect(await directory.run(['stop'])).toEqual(
		failure(1, 'no replica is running from data; is it the right --data?'),
	);
	await bob.waitUntil(/up 0\/3/);
	await bob.waitUntil(/\/restart[\s│]+starts[\s│]+them[\s│]+again/);
	await bob.type('/restart\r');
	await bob.waitUntil(() => bob.rawOutput.includes('restarted: r0 r1 r2'));
	await bob.type('and again\r');
	await bob.waitUntil(/bob ✓ and again/);
	expect(await directory.run(['kill', 'all'])).toEqual(
		success('r0 was killed\nr1 was killed\nr2 was killed\n'),
	);
	const {stderr} = await directory.run(['monitor', '--once']);
	const [, advice = ''] = /; start one: npx paxos-chat (.*)\n/.exec(stderr) ?? [];
	const cluster = directory.start([...advice.split(' '), '1']);
	await cluster.waitForLog(/ r1 running: Ctrl\+C stops them$/m);
	// The cluster command now owns the replicas, although they have no quorum yet.
	await untilDisowned(bob);
	expect(await directory.run(advice.split(' '))).toMatchObject({
		code: 0,
		stderr: 'started r0 r2 (the others were already running); to stop them: npx paxos-chat stop\n',
	});
	await bob.waitUntil(/up 3\/3/);
	await bob.type('once more\r');
	await bob.waitUntil(/bob ✓ once more/);
	bob.write('\u0003');
	expect(await bob.waitUntil(/Ctrl\+C again quits/)).not.toContain('stops the replicas');
	bob.write('\u0003');
	expect(await bob.waitForExit()).toBe(0);
	expect(bob.text).not.toContain('stopping the replicas');
	expect((await cluster.stop('SIGINT')).code).toBe(130);
	expect(await directory.hasReplicas()).toBe(false);
});

test('replicas restarted by a command stop with the TUI that first started them', async () => {
	const alice = await openScreen(['--nick', 'alice']);
	await untilStarted(alice);
	// Do this first, while the leader is stable: if the confirmation text changes, the selection resets to
	// Cancel.
	await alice.type('/restart r1\r');
	await alice.waitUntil(/\[ restart r1 \]/);
	await alice.confirm(/▸\[ restart r1 \]/);
	await alice.waitUntil(() => alice.rawOutput.includes('restarted: r1'));
	expect(await directory.run(['restart', '0'])).toMatchObject({code: 0});
	expect(await directory.run(['restart', 'all'])).toMatchObject({code: 0});
	alice.write('\u0003');
	await alice.waitUntil(/Ctrl\+C again quits and stops the replicas/);
	alice.write('\u0003');
	expect(await alice.waitForExit()).toBe(0);
	expect(await directory.hasReplicas()).toBe(false);
});

test('replicas restarted by a command stop even if the TUI that first started them is killed', async () => {
	const alice = await openScreen(['--nick', 'alice']);
	expect(await directory.run(['kill', 'all'])).toMatchObject({code: 0});
	expect(await directory.run(['restart', 'all'])).toMatchObject({code: 0});
	expect(await directory.run(['restart', 'all'])).toMatchObject({code: 0});
	alice.kill('SIGKILL');
	await untilStopped();
});

test('restart gives up if the TUI that owns the replicas exits in the meantime', async () => {
	const alice = await openScreen(['--nick', 'alice']);
	const restart = directory.start(['restart', 'all']);
	await waitUntil(() => restart.stdout.startsWith('r0 is running'), 'the restart of r0');
	alice.kill('SIGKILL');
	expect(await restart.exited).toMatchObject({code: 1, stderr: expect.stringContaining('has exited')});
	await untilStopped();
});

testWithProc('replicas stop if their TUI is killed before they listen', async () => {
	const screen = new TestTerminal(['--nick', 'alice'], {cwd: directory.path});
	const pids = await untilStarting(screen.pid, 3);
	screen.kill('SIGKILL');
	await waitUntil(() => !pids.some(isAlive), 'all replicas to exit');
});

testWithProc(
	'a replica survives if the restart command is killed midway, and later stops with the others',
	async () => {
		const alice = await openScreen(['--nick', 'alice']);
		const restart = directory.start(['restart', '1']);
		await untilStarting(restart.process.pid!, 1);
		await restart.stop('SIGKILL');
		await untilRunning(3);
		expect(await directory.run(['kill', '0'])).toMatchObject({code: 0});
		expect(await directory.run(['--nick', 'bob'], 'hello\n')).toMatchObject({code: 0});
		alice.kill('SIGKILL');
		await untilStopped();
	},
);

test('replicas added by a command stop with those that the TUI started', async () => {
	const alice = await openScreen(['--nick', 'alice']);
	await untilStarted(alice);
	const addresses = (await freePorts(2)).map(port => `127.0.0.1:${port}`);
	expect(await directory.run(['add', ...addresses])).toMatchObject({code: 0});
	await alice.waitUntil(/up 5\/5/);
	await untilRunning(5);
	alice.kill('SIGKILL');
	await untilRunning(0);
});

test('replicas restarted by a command stop with the cluster command', async () => {
	const cluster = await startCluster();
	expect(await directory.run(['restart', 'all'])).toMatchObject({code: 0});
	expect(await directory.run(['--nick', 'ann'], 'hello\n')).toMatchObject({code: 0});
	expect((await cluster.stop('SIGINT')).code).toBe(130);
	expect(await directory.hasReplicas()).toBe(false);
});

test('the cluster command logs no error for a rolling restart', async () => {
	const cluster = await startCluster();
	expect(await directory.run(['roll'])).toMatchObject({code: 0});
	const {stderr} = await cluster.stop('SIGTERM');
	expect(stderr).not.toContain('ERROR');
	expect(stderr.match(/r\d is being restarted by another command/g)).toHaveLength(3);
});

test('the cluster command runs until stop, even if other commands restarted its replicas', async () => {
	const cluster = await startCluster();
	expect(await directory.run(['restart', '0', '1'])).toMatchObject({code: 0});
	const [, , lastChild] = await runningReplicas(join(directory.path, 'data'));
	process.kill(lastChild!.pid, 'SIGTERM');
	await cluster.waitForLog(/ r2 (has stopped|exited)/m);
	expect(await directory.run(['--nick', 'ann'], 'hello\n')).toMatchObject({code: 0});
	expect(await directory.run(['stop'])).toMatchObject({code: 0, stdout: 'stopped: r0 r1\n'});
	expect((await cluster.exited).code).toBe(0);
});

test('stop also ends a cluster command whose replicas were all killed', async () => {
	const cluster = await startCluster();
	for (const {pid} of await runningReplicas(join(directory.path, 'data'))) process.kill(pid, 'SIGKILL');
	await cluster.waitForLog(/(exited \(SIGKILL\).*){3}/s);
	expect(await directory.run(['stop'])).toMatchObject({code: 0, stdout: 'all replicas were already down\n'});
	expect((await cluster.exited).code).toBe(0);
});

testWithProc(
	'--leave-running survives a TUI that is killed during startup, and restart works with no replica running',
	async () => {
		const screen = new TestTerminal(['--nick', 'alice', '--leave-running'], {cwd: directory.path});
		const pids = await untilStarting(screen.pid, 3);
		screen.kill('SIGKILL');
		await screen.exited;
		await untilRunning(3);
		expect(await directory.run(['--nick', 'bob'], 'hello\n')).toEqual(success('#1 bob: hello\n'));
		// The original replicas are still alive, so bob did not start his own.
		expect(pids.filter(isAlive)).toEqual(pids);
		await directory.run(['stop']);
		for (const ids of [['2'], ['0', '1']]) {
			const {code, stdout} = await directory.run(['restart', ...ids]);
			// Replicas that start in parallel are printed in the order they become ready.
			expect({code, lines: stdout.trim().split('\n').sort()}).toEqual({
				code: 0,
				lines: ids.map(id => expect.stringMatching(`^r${id} is running as process \\d+$`)),
			});
		}

		expect(await directory.run(['--nick', 'bob'], 'again\n')).toEqual(success('#2 bob: again\n'));
	},
);

test('two TUIs opened together share the replicas, and never show as offline', async () => {
	const both = await Promise.all(['ann', 'ben'].map(nick => openScreen(['--nick', nick])));
	for (const screen of both) expect(screen.text).not.toContain('offline');
});

test('a TUI opened before slow replicas listen never shows as offline', async () => {
	const preload = join(directory.path, 'slow-start.mjs');
	writeFileSync(
		preload,
		`import {Server} from 'node:net';
		const {listen} = Server.prototype;
		Server.prototype.listen = function (...args) { setTimeout(() => listen.apply(this, args), 2000); };`,
	);
	const environment = {NODE_OPTIONS: `--import ${preload}`};
	new TestTerminal(['--nick', 'ann'], {cwd: directory.path, environment});
	await untilRunning(3);
	const ben = await openScreen(['--nick', 'ben']);
	expect(ben.rawOutput).not.toContain('offline');
});

test('refuses to chat in a different cluster that runs at the same addresses', async () => {
	expect(await directory.run(['--nick', 'bob'], 'mine\n')).toMatchObject({code: 0});
	await directory.start(['cluster', '--data', 'other']).waitForLog(/Ctrl\+C stops them$/m);
	expect(await directory.run(['--nick', 'bob'], 'again\n')).toEqual(
		failure(
			1,
			`the cluster at these addresses is not the one in data: use a cluster.json with other ports, or stop it: npx paxos-chat stop --data ${join(directory.path, 'other')}`,
		),
	);
	expect(await directory.run(['restart', '0'])).toMatchObject({
		code: 1,
		// The error is the only line: no replica is left running.
		stderr: expect.stringMatching(
			/^paxos-chat: r0 did not start: .* another program is using the port; .*\n$/,
		),
	});
	expect(await directory.run(['--data', 'new'], 'hello\n')).toEqual(failure(1, /is not the one in new/));
	for (const command of [['members'], ['revoke', 'bob']])
		expect(await directory.run(command)).toEqual(failure(1, /are running, but .* with --data/));
});

test('founds no cluster while a silent program holds one of its ports', async () => {
	const silent = closeAfterTest(createServer(socket => socket.resume().on('error', () => {})));
	await once(silent.listen(directory.ports[2], '127.0.0.1'), 'listening');
	for (const result of await Promise.all([directory.run([], 'hello\n'), directory.run(['cluster'])]))
		expect(result).toMatchObject({code: 3, stderr: expect.stringContaining('does not answer')});
	expect(readdirSync(directory.path)).not.toContain('data');
});

test('joining from another directory says where the replicas are controlled', async () => {
	const cwd = join(directory.path, 'elsewhere');
	const data = join(directory.path, 'data');
	mkdirSync(cwd);
	copyFileSync(join(directory.path, 'cluster.json'), join(cwd, 'cluster.json'));
	const alice = await openScreen(['--nick', 'alice']);
	const bob = new TestTerminal(['--nick', 'bob'], {cwd, columns: 200, rows: 30});
	await bob.waitUntil(new RegExp(`joined the chat running on this machine; .* --data ${data} `, 's'));
	await bob.waitUntil(/up 3\/3/);
	const advice: ReadonlyArray<readonly [args: readonly string[], advice: string]> = [
		[['cluster'], `stop --data ${data}`],
		[['restart', '1'], `where they were started, with --data ${data}`],
		[['kill', '1'], `where they were started, with --data ${data}`],
	];
	for (const [args, text] of advice)
		expect(await runCommand(args, {cwd})).toMatchObject({stdout: '', stderr: expect.stringContaining(text)});
	expect(readdirSync(cwd)).not.toContain('data');
	await alice.type('hello\r');
	await bob.waitUntil(/alice . hello/);
});

test('restart names the machine of a remote replica, and refuses to start one without storage', async () => {
	expect(await directory.run(['restart', '0'])).toEqual(
		failure(
			1,
			'r0 has no storage in data; start the replicas, or pass their directory with --data and their cluster.json with --config',
		),
	);
	const hosts = ['ant.invalid', '127.0.0.1', '127.0.0.1'];
	const replicas = hosts.map((host, id) => ({id, host, port: directory.ports[id]}));
	writeFileSync(join(directory.path, 'other.json'), JSON.stringify({f: 1, replicas}));
	// Connections between machines need a certificate.
	expect(await directory.run(['secret', '--config', 'other.json'])).toMatchObject({code: 0});
	expect(await directory.run(['restart', '0', '--config', 'other.json', '--data', 'its own'])).toEqual(
		failure(
			1,
			"r0 is on ant.invalid; run this there: npx paxos-chat restart 0 --config other.json --data 'its own'",
		),
	);
});
