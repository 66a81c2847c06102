import {X509Certificate} from 'node:crypto';
import {once} from 'node:events';
import {
	chmodSync,
	existsSync,
	mkdirSync,
	readFileSync,
	renameSync,
	rmSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {createServer} from 'node:net';
import {join, resolve} from 'node:path';
import {connect} from 'node:tls';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {ownCertificate} from '../../source/chat/device/own-certificate.ts';
import {isAlive, runningReplicas} from '../../source/chat/storage/directory/process-file.ts';
import {closeAfterTest, onCleanup} from '../support/cleanup.ts';
import {temporaryDirectory} from '../support/temporary-directory.ts';
import {TestTerminal} from '../support/terminal.ts';
import {TestDirectory, TestProcess, waitUntil} from './test-process.ts';

let directory: TestDirectory;
beforeEach(async () => {
	directory = await TestDirectory.create(0);
});

const pathOf = (...names: readonly string[]) => join(directory.path, ...names);
const textOf = (name: string) => (existsSync(pathOf(name)) ? readFileSync(pathOf(name), 'utf8') : '');

/** Ctrl+S and Ctrl+Q. */
const pauseOutput = '\u0013';
const resumeOutput = '\u0011';

describe('a service', () => {
	test.each([
		['replica 0', / is listening on /],
		['cluster', /Ctrl\+C stops them/],
		['irc --listen 127.0.0.1:0', /IRC clients connect to /],
		['web --listen 127.0.0.1:0', /only this machine can open it/],
		['record class.jsonl', /recording until Ctrl\+C/],
	])('survives SIGHUP and SIGUSR1, and logs why it stops: %s', async (command, started) => {
		const service = directory.start(command.split(' '));
		await service.waitForLog(started);
		service.process.kill('SIGUSR1');
		service.process.kill('SIGHUP');
		await service.waitForLog(
			/ INFO {2}(?:r0 )?received SIGHUP: ignored, because the output is not a terminal$/m,
		);
		const {code, stderr} = await service.stop('SIGTERM');
		expect(code).toBe(0);
		expect(stderr).toMatch(/ INFO {2}(?:r0 )?received SIGTERM: stopping$/m);
		expect(stderr).not.toMatch(/debugger|inspector/i);
	});

	test('outlives its terminal if its output is redirected', async () => {
		const script = '"$@" > cluster.log 2>&1; true';
		const program = ['/bin/sh', '-c', script, 'sh', process.execPath, resolve('cli/bin.js')] as const;
		const terminal = new TestTerminal(['cluster'], {cwd: directory.path, program});
		await waitUntil(() => textOf('cluster.log').includes('Ctrl+C stops them'), 'the cluster to start');
		const owner = (await runningReplicas(pathOf('data')))[0]!.owner!;
		onCleanup(() => void (isAlive(owner) && process.kill(owner, 'SIGKILL')));
		await terminal.dispose();
		await waitUntil(() => textOf('cluster.log').includes('received SIGHUP: ignored'), 'the hang-up');
		expect(await directory.run(['--nick', 'ann'], 'hello\n')).toMatchObject({stdout: '#1 ann: hello\n'});

		await directory.run(['stop']);
		await waitUntil(() => !isAlive(owner), 'the cluster to stop');
		expect(textOf('cluster.log')).toMatch(/ INFO {2}all replicas have stopped: exiting$/m);
	});

	test.each(['cluster', 'replica 0'])('keeps working while its terminal is paused: %s', async command => {
		const terminal = new TestTerminal(command.split(' '), {cwd: directory.path});
		await terminal.waitUntil(/ is listening on /);
		await terminal.type(pauseOutput);
		// The signal makes the replica log a line.
		process.kill((await runningReplicas(pathOf('data')))[0]!.pid, 'SIGUSR1');
		expect(await directory.run(['--nick', 'ann'], 'hello\n')).toMatchObject({stdout: '#1 ann: hello\n'});
		expect(terminal.text).not.toContain('SIGUSR1');
		await terminal.type(resumeOutput);
		await terminal.waitUntil(/r0 received SIGUSR1/);

		await terminal.type(pauseOutput);
		process.kill(terminal.pid, 'SIGTERM');
		expect(await terminal.exited).toBe(0);
	});

	test('stops on SIGHUP if its output is a terminal', async () => {
		const terminal = new TestTerminal(['cluster'], {cwd: directory.path});
		await terminal.waitUntil(/Ctrl\+C stops them/);
		process.kill(terminal.pid, 'SIGHUP');
		expect(await terminal.exited).toBe(129);
		expect(await directory.hasReplicas()).toBe(false);
	});
});

test('a replica logs that it stops because the chat that started it was killed', async () => {
	const chat = directory.start(['--nick', 'ann']);
	await waitUntil(() => textOf('data/replicas.log').includes('is listening on'), 'the replica to start');
	await chat.stop('SIGKILL');
	await waitUntil(async () => (await runningReplicas(pathOf('data'))).length === 0, 'the replica to stop');
	expect(textOf('data/replicas.log')).toMatch(
		/ r0 is stopping, because the command that started it has ended$/m,
	);
});

test('the IRC gateway follows a linked certificate, reloads it, and keeps it if the new one is unusable', async () => {
	const newPem = async (name: string) => (await ownCertificate(pathOf(name))).cert;
	const [first, second] = [await newPem('first'), await newPem('second')];
	const fingerprintOf = (pem: string) => new X509Certificate(pem).fingerprint256;
	const replaceWith = (text: string, mode = 0o600) => {
		writeFileSync(pathOf('next.pem'), text);
		chmodSync(pathOf('next.pem'), mode);
		renameSync(pathOf('next.pem'), pathOf('live.pem'));
	};
	replaceWith(first);
	mkdirSync(pathOf('paxos-chat'), {mode: 0o700});
	symlinkSync(pathOf('live.pem'), pathOf('paxos-chat', 'irc.pem'));
	const options = {cwd: directory.path, environment: {XDG_DATA_HOME: directory.path}};
	const gateway = new TestProcess(['irc', '--listen', '0.0.0.0:0'], options);
	onCleanup(async () => void (await gateway.stop('SIGKILL')));
	await gateway.waitForLog(/certificate fingerprint: /);
	const port = Number(/, port (\d+),/.exec(gateway.stderr)![1]);
	const served = () =>
		new Promise<string>((done, fail) => {
			const socket = connect({host: '127.0.0.1', port, rejectUnauthorized: false}, () => {
				done(socket.getPeerCertificate().fingerprint256);
				socket.destroy();
			}).on('error', fail);
		});
	expect(await served()).toBe(fingerprintOf(first));

	replaceWith(second.slice(0, -100));
	await gateway.waitForLog(
		/ WARN {2}keeping the previous certificate: .* does not contain a private key and/,
	);
	replaceWith(second, 0o644);
	await gateway.waitForLog(/ WARN {2}keeping the previous certificate: .* can be read by other users/);
	expect(await served()).toBe(fingerprintOf(first));

	chmodSync(pathOf('live.pem'), 0o600);
	await gateway.waitForLog(new RegExp(`certificate fingerprint: ${fingerprintOf(second)}`));
	expect(await served()).toBe(fingerprintOf(second));
	expect(gateway.stderr.match(/keeping the previous certificate/g)).toHaveLength(2);
});

test('the IRC gateway reloads a certificate that was renewed while it waited for the cluster', async () => {
	const home = temporaryDirectory();
	const pemOf = (name: string) => join(home, name, 'irc.pem');
	await ownCertificate(join(home, 'paxos-chat'));
	const renewed = new X509Certificate((await ownCertificate(join(home, 'renewed'))).cert);
	// The gateway asks a replica whose nick it has, which this listener delays.
	const chat = await TestDirectory.create(0, {open: false});
	const replica = closeAfterTest(createServer().listen(chat.ports[0], '127.0.0.1'));
	const options = {cwd: chat.path, environment: {XDG_DATA_HOME: home}};
	const gateway = new TestProcess(['irc', '--listen', '0.0.0.0:0', '--nick', 'other'], options);
	onCleanup(async () => void (await gateway.stop('SIGKILL')));
	const [socket] = await once(replica, 'connection');
	renameSync(pemOf('renewed'), pemOf('paxos-chat'));
	replica.close();
	socket.destroy();
	await gateway.waitForLog(new RegExp(`reloaded; certificate fingerprint: ${renewed.fingerprint256}`));
});

test('the TUI leaves Ctrl+C to an editor, and says when the editor has changed nothing', async () => {
	const terminal = new TestTerminal(['--read-only'], {
		cwd: directory.path,
		environment: {VISUAL: 'sh editor'},
	});
	await terminal.waitUntil(/read-only>/);
	for (const [script, outcome] of [
		['', /exit code 130; the draft is unchanged/],
		[`trap 'echo saved > "$1"; exit 0' INT`, /read-only> saved/],
		["trap 'exit 0' INT", /--wait/],
	] as const) {
		writeFileSync(pathOf('editor'), `${script}\n: > started; while :; do sleep 1; done`);
		terminal.write('\u0018');
		await waitUntil(() => existsSync(pathOf('started')), 'the editor');
		rmSync(pathOf('started'));
		terminal.write('\u0003');
		await terminal.waitUntil(outcome);
	}
});
