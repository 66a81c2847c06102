import {spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {cpSync, existsSync, globSync, openSync, readFileSync, writeFileSync} from 'node:fs';
import {createServer} from 'node:net';
import {join, resolve} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {readConfig} from '../../source/chat/model/configuration/config.ts';
import {describeEvent} from '../../source/chat/model/protocol/event-text.ts';
import {closeAfterTest} from '../support/cleanup.ts';
import {failure, success} from './results.ts';
import {isListening, runCommand, TestDirectory, type TestProcess, waitUntil} from './test-process.ts';

const logOf = (directory: TestDirectory, id: number) =>
	readFileSync(join(directory.path, `data/replica-${id}/chat.jsonl`), 'utf8');
const messagesOf = (directory: TestDirectory) => logOf(directory, 0).match(/"text":/g)!.length;

describe('line mode', () => {
	const directory = new TestDirectory();
	beforeAll(() => directory.writeConfig(1));

	test('starts the replicas, and stops them when all other clients have disconnected', async () => {
		const host = directory.start(['--nick', 'host']);
		host.process.stdin!.write('welcome\n\n');
		await waitUntil(() => host.stdout === '#1 host: welcome\n', 'the first line');
		expect(host.stderr).toMatch(/^starting replicas r0 r1 r2; their output goes to data\/replicas\.log\n/);
		expect(host.stderr).toMatch(/^created a new chat in \/.*\/data$/m);
		const guest = directory.start(['--nick', 'guest']);
		guest.process.stdin!.write('thanks\n');
		await waitUntil(() => host.stdout.endsWith('#2 guest: thanks\n'), 'the guest');
		host.process.stdin!.end();
		await host.waitForLog(/^waiting for 1 other client to disconnect; Ctrl\+C stops the replicas now$/m);
		expect(await directory.hasReplicas()).toBe(true);
		guest.process.stdin!.end('bye\n');
		expect(await guest.exited).toMatchObject({code: 0, stdout: '#2 guest: thanks\n#3 guest: bye\n'});
		expect((await host.exited).code).toBe(0);
		expect(await directory.hasReplicas()).toBe(false);
		for (const id of [1, 2]) expect(logOf(directory, id)).toBe(logOf(directory, 0));
		expect(messagesOf(directory)).toBe(3);
	});

	test('exits with its replicas on a signal', async () => {
		const host = directory.start(['--nick', 'host']);
		host.process.stdin!.write('again\n');
		await waitUntil(() => host.stdout === '#4 host: again\n', 'the line');
		const {code} = await host.stop('SIGTERM');
		expect(code).toBe(143);
		await waitUntil(async () => !(await directory.hasReplicas()), 'the replicas to exit');
		expect(logOf(directory, 1)).toBe(logOf(directory, 0));
	});
});

test.each(['together', 'one by one'])(
	'cluster prints at most 15 lines when five founders get their votes %s',
	async way => {
		const directory = await TestDirectory.create(2, way === 'together' ? {} : {tls: true});
		if (way === 'one by one') await directory.run(['secret']);
		const cluster = directory.start(['cluster']);
		await cluster.waitForLog(/running: Ctrl\+C/);
		await waitUntil(
			async () => (await directory.run(['monitor', '--once', '--json'])).stdout.includes('"state":"ok"'),
			'five voters',
		);
		// A busy machine adds warnings about the replicas that are still starting.
		expect(cluster.stderr.match(/ INFO .*/g)!.slice(15)).toEqual([]);
		await cluster.stop('SIGINT');
	},
);

describe('paxos-chat cluster', () => {
	const directory = new TestDirectory();
	let cluster: TestProcess;
	beforeAll(async () => {
		await directory.writeConfig(1);
		cluster = directory.start(['cluster']);
		await cluster.waitForLog(/ INFO {2}r0 r1 r2 running: Ctrl\+C stops them$/m);
	});

	const readMonitor = async () => {
		const {code, stdout} = await directory.run(['monitor', '--once', '--json']);
		const report = JSON.parse(stdout) as Awaited<ReturnType<Monitor['once']>>;
		expect(code).toBe({ok: 0, degraded: 1, unavailable: 4}[report.state]);
		return report;
	};
	const findLeader = async (): Promise<number> => {
		let found: number | null = null;
		await waitUntil(async () => {
			const {replicas} = await readMonitor();
			found = replicas.find(({id, state, leader}) => state === 'up' && leader === id)?.id ?? null;
			return found !== null;
		}, 'a leader');
		return found!;
	};

	test('serves line mode, including a --read-only client that sends nothing', async () => {
		const reader = directory.start(['--read-only']);
		reader.process.stdin!.end('one\ntwo\n');
		await reader.waitForLog(/^input is ignored: --read-only sends nothing$/m);
		const {code, stdout, stderr} = await directory.run(['--nick', 'alice'], 'hello\n');
		expect({code, stdout}).toEqual({code: 0, stdout: '#1 alice: hello\n'});
		expect(stderr).not.toContain('starting');
		await waitUntil(() => reader.stdout === '#1 alice: hello\n', 'the message of another client');
		expect((await reader.stop('SIGINT')).code).toBe(130);
		for (const port of directory.ports) expect(await isListening(port)).toBe(true);
	});

	test('is shown by monitor as a table and as JSON', async () => {
		const {code, stdout} = await directory.run(['monitor', '--once']);
		expect(code).toBe(0);
		expect(stdout).toMatch(/^id +address +state +view +role/);
		for (const line of stdout.split('\n')) expect(line.length).toBeLessThanOrEqual(80);
		expect(stdout).toMatch(/^r2 +127\.0\.0\.1:\d+ +up/m);
		expect(stdout).toMatch(/^agreement identical at slot \d+ on r0 r1 r2$/m);
		const {state, agreement, replicas} = await readMonitor();
		expect([state, agreement]).toEqual(['ok', 'identical']);
		expect(replicas.map(({messages}) => messages)).toEqual([1, 1, 1]);
	});

	test('logs every line with its time and level, and the progress of each replica', async () => {
		const {hash} = (await readMonitor()).replicas[0]!;
		for (const id of [0, 1, 2])
			await cluster.waitForLog(
				new RegExp(`r${id} applied slot \\d+: 1 message, log hash ${hash!.slice(0, 8)}$`, 'm'),
			);
		for (const line of cluster.stderr.trimEnd().split('\n'))
			expect(line).toMatch(/^\d{4}-\d\d-\d\dT[\d:.]{12}Z (?:INFO |WARN ) r\d /);
		expect(cluster.stderr).not.toMatch(/empty log|applied slot 1:/);
	});

	test('exports a room as readable text', async () => {
		const line = /^\d{4}-\d\d-\d\d \d\d:\d\d [+-]\d\d:\d\d #\d+ alice: hello\n$/;
		expect(await directory.run(['export'])).toMatchObject({code: 0, stdout: expect.stringMatching(line)});
		expect(await directory.run(['export', 'ops'])).toMatchObject({code: 0, stdout: ''});
		expect(await directory.run(['export', 'on call', '--timeout', '2'])).toEqual(
			failure(2, /ROOM: a room name is # followed by 1 to 31 letters/),
		);
	});

	test('refuses to start a replica twice', async () => {
		expect(await directory.run(['cluster'])).toEqual(
			failure(1, 'already running: r0 r1 r2; to stop them: npx paxos-chat stop'),
		);
		expect(await directory.run(['replica', '1'])).toEqual(
			failure(1, 'data/replica-1 is in use by another process: replica 1 is already running'),
		);
		expect(await directory.run(['replica', '1', '--data', 'elsewhere'])).toEqual(
			failure(1, /^paxos-chat: the cluster at these addresses .* paxos-chat stop --data .*data\n$/),
		);
		expect(existsSync(join(directory.path, 'elsewhere'))).toBe(false);
	});

	test('makes a live backup with a single log, which can start as a separate cluster', async () => {
		const copy = await directory.run(['backup', 'copy']);
		expect(copy).toMatchObject({code: 0, stderr: ''});
		expect(copy.stdout).toMatch(/^copy contains the chat from data up to message \d+\n$/);
		expect(globSync('copy/*/chat.jsonl', {cwd: directory.path})).toHaveLength(1);
		const shorter = await directory.run(['restore', 'copy', '--last', '1', '--data', 'shorter']);
		expect(shorter).toMatchObject({code: 0, stderr: ''});
		expect(shorter.stdout).toMatch(/^shorter is a new cluster with 1 of the \d+ messages? of copy, /);
		const log = readFileSync(join(directory.path, 'shorter/replica-0/chat.jsonl'), 'utf8');
		expect(log.match(/"text":/g)).toHaveLength(1);
		const other = await TestDirectory.create(0);
		const args = ['--data', join(directory.path, 'copy'), '--nick', 'eve'];
		const {code, stdout} = await other.run(args, 'in the copy\n');
		const position = messagesOf(directory) + 1;
		expect({code, stdout}).toEqual({code: 0, stdout: `#${position} eve: in the copy\n`});
	});

	test('refuses a backup on a machine whose replica is behind the others', async () => {
		for (const name of ['secret', 'replica-0/meta', 'replica-0/chat.jsonl'])
			cpSync(join(directory.path, 'data', name), join(directory.path, 'behind', name));
		expect(await directory.run(['--nick', 'alice'], 'after the backup\n')).toMatchObject({code: 0});
		expect(await directory.run(['backup', 'late', '--data', 'behind'])).toEqual(
			failure(
				1,
				/^paxos-chat: behind has (\d+) messages?, and r\d on 127\.0\.0\.1 has (?!\1:)\d+: make the backup there, /,
			),
		);
		expect(existsSync(join(directory.path, 'late'))).toBe(false);
	});

	test('accepts fault commands only with the secret', async () => {
		const leader = await findLeader();
		const faults = [
			['loss', '25%', String(leader)],
			['isolate', `r${leader}`],
		];
		expect(await Promise.all(faults.map(args => directory.run(args)))).toMatchObject([
			{code: 0, stdout: `r${leader} drops 25% of the messages from its peers\n`},
			{code: 0, stdout: `r${leader} is isolated from its peers\n`},
		]);
		const [{state, replicas}, {stdout}] = await Promise.all([
			readMonitor(),
			directory.run(['monitor', '--once']),
		]);
		expect(replicas[leader]!.faults).toMatchObject({loss: 0.25, isIsolated: true});
		expect(state).toBe('degraded');
		expect(stdout).toContain(`r${leader}: is isolated from its peers\n`);
		expect(stdout).toMatch(new RegExp(`^r${leader} +\\S+ +up +\\d+ +(-|follower) `, 'm'));
		// A new leader is elected soon, and the skip command must go to it.
		expect((await directory.run(['skip'])).stderr).not.toContain(`r${leader} `);
		expect(await directory.run(['heal'])).toEqual(success(/^(r[012] .*\n){3}$/));
		expect((await readMonitor()).replicas[leader]!.faults).toMatchObject({loss: 0, isIsolated: false});
		const refused = await Promise.all(
			[['2', '--data', 'elsewhere/else'], ['2', '--read-only'], ['3']].map(args =>
				directory.run(['kill', ...args]),
			),
		);
		expect(refused).toMatchObject([
			{code: 2, stderr: expect.stringContaining('there is no elsewhere/else/secret')},
			{code: 2},
			{
				code: 2,
				stderr: 'paxos-chat: ID: must be the id of a replica of the cluster: 0, 1, 2, got "3"\n',
			},
		]);
	});

	test('prints the skipped slot, and refuses a slot that was already proposed', async () => {
		await findLeader();
		const {code, stdout} = await directory.run(['skip']);
		expect(code).toBe(0);
		const slot = Number(stdout);
		expect(slot).toBeGreaterThan(1);
		expect(await directory.run(['skip', '1'])).toEqual(
			failure(
				1,
				/^paxos-chat: slot 1 is already taken by a proposal or a skip; the next free slot is \d+\n$/,
			),
		);
	});

	test('leaves a killed replica down until restart, while the chat continues', async () => {
		const leader = await findLeader();
		const monitor = closeAfterTest(new Monitor({cluster: readConfig(join(directory.path, 'cluster.json'))}));
		const {store} = monitor;
		await waitUntil(() => store.replica(leader)!.state === 'up', 'the monitor');
		expect(await directory.run(['kill', String(leader), '--nick', 'ta'])).toEqual(
			success(`r${leader} was killed\n`),
		);
		await waitUntil(() => store.replica(leader)!.killedBy === 'ta', 'who killed it');
		await cluster.waitForLog(
			new RegExp(
				` ERROR r${leader} exited \\(SIGKILL\\); to restart it: npx paxos-chat restart ${leader}$`,
				'm',
			),
		);
		expect(await directory.run(['kill', String(leader)])).toEqual(failure(3, /refused/));
		expect((await readMonitor()).replicas[leader]!.state).toBe('down');
		const chat = await directory.run(['--nick', 'carol'], 'still here\n');
		expect(chat).toMatchObject({code: 0, stdout: '#3 carol: still here\n'});
		const {code, stdout} = await directory.run(['restart', String(leader)]);
		expect(code).toBe(0);
		expect(stdout).toMatch(new RegExp(`^r${leader} is running as process \\d+\n$`));
		await waitUntil(
			async () => (await readMonitor()).replicas[leader]!.messages === 3,
			'the restarted one to catch up',
		);
		const sentences = () =>
			store.getSnapshot().events.flatMap(event => (event.replica === leader ? [describeEvent(event)] : []));
		await waitUntil(
			() =>
				sentences().some(text =>
					/has recovered slots? 1.* from its own disk, slots? .* from the others/.test(text),
				),
			'where its log came from',
		);
	});

	test('line mode reports unsent lines, and prints no control characters', async () => {
		const input = Buffer.concat([
			Buffer.from(`\u001b[31mred\n${'x'.repeat(4097)}\n`),
			Buffer.from([0xff, 0x0a]),
			Buffer.from('last, without an end'),
		]);
		const {code, stdout, stderr} = await directory.run(['--nick', 'bob'], input);
		expect(code).toBe(1);
		expect(stdout).toMatch(/^#\d+ bob: red\n#\d+ bob: last, without an end\n$/);
		expect(stderr).toContain('line 2: is 4097 bytes long, but the limit is 4096; it was not sent\n');
		expect(stderr).toContain('line 3: is not UTF-8; it was not sent\n');
		expect(stdout + stderr).not.toContain('\u001b');
		// The chat log has the original text.
		expect(logOf(directory, 0)).toContain('"text":"\\u001b[31mred"');
	});

	test("prevents writing under a lookalike of another user's name", async () => {
		const environment = {XDG_DATA_HOME: join(directory.path, 'another-person')};
		const {code, stdout, stderr} = await runCommand(['--nick', 'аlice'], {
			cwd: directory.path,
			input: 'am I alice?\n',
			environment,
		});
		expect({code, stdout}).toEqual({code: 0, stdout: expect.stringMatching(/^#\d+ аlice2: am I alice\?\n$/)});
		expect(stderr).toContain('аlice is taken, so you are аlice2\n');
	});

	test('line mode sends all lines, even if its output is closed or cannot be written', async () => {
		const bob = directory.start(['--nick', 'bob']);
		bob.process.stdin!.end('again\n'.repeat(100));
		await waitUntil(() => bob.stdout.includes('again'), 'a line');
		bob.process.stdout!.destroy();
		expect(await bob.exited).toMatchObject({code: 0});
		expect(logOf(directory, 0).match(/"text":"again"/g)).toHaveLength(100);
		if (!existsSync('/dev/full')) return;
		const {NODE_OPTIONS: _, ...env} = process.env;
		const {status, stderr} = spawnSync(process.execPath, [resolve('cli/bin.js'), '--nick', 'bob'], {
			cwd: directory.path,
			env,
			input: 'more\n'.repeat(10),
			stdio: ['pipe', openSync('/dev/full', 'w'), 'pipe'],
		});
		expect(status).toBe(1);
		expect(stderr.toString().match(/standard output: ENOSPC/g)).toHaveLength(1);
		expect(logOf(directory, 0).match(/"text":"more"/g)).toHaveLength(10);
	});

	test('ends the monitor with code 0 when its reader closes the pipe', async () => {
		const monitor = directory.start(['monitor', '--json']);
		await waitUntil(() => monitor.stdout.includes('\n'), 'a line');
		expect(JSON.parse(monitor.stdout.split('\n')[0]!)).toMatchObject({agreement: 'identical'});
		monitor.process.stdout!.destroy();
		expect(await monitor.exited).toMatchObject({code: 0, stderr: ''});
	});

	test('reports that the logs agree after a batch', async () => {
		const {code, stdout} = await directory.run(['--batch', '50', '--clients', '2']);
		expect(code).toBe(0);
		expect(stdout).toMatch(/^logs identical on r0 r1 r2 up to slot \d+, hash [0-9a-f]{8}$/m);
		const json = await directory.run(['--batch', '1', '--json']);
		expect(JSON.parse(json.stdout)).toMatchObject({acknowledged: 1, agreement: 'identical'});
	});

	test('stops on Ctrl+C, with identical logs', async () => {
		const {length} = logOf(directory, 0);
		const batch = directory.start(['--batch', '100000', '--clients', '8', '--json']);
		await waitUntil(() => logOf(directory, 0).length > length + 10_000, 'a busy cluster');
		const {code} = await cluster.stop('SIGINT');
		expect(code).toBe(130);
		expect(logOf(directory, 1)).toBe(logOf(directory, 0));
		expect(logOf(directory, 2)).toBe(logOf(directory, 0));
		expect((await batch.stop('SIGTERM')).code).toBe(143);
		expect(await directory.run(['verify'])).toMatchObject({code: 0, stdout: expect.stringMatching(/^ok: /m)});
	});

	test('reports a replica with damaged storage, and runs the others', async () => {
		writeFileSync(join(directory.path, 'data/replica-2/meta'), 'nonsense');
		const third = directory.start(['cluster']);
		// The other replicas' log lines may be interleaved.
		await third.waitForLog(
			/ ERROR r2 did not start: .+\n(?:\S+ \w+ +r[01] .*\n)*.* r0 r1 running: Ctrl\+C stops them$/m,
		);
		expect(third.stderr).toMatch(/ ERROR r2 exited \(exit code 6\)$/m);
		expect(await directory.run(['--nick', 'dora'], 'two will do\n')).toMatchObject({code: 0});
		expect((await third.stop('SIGTERM')).code).toBe(0);
		expect((await directory.run(['verify'])).code).toBe(1);
	});

	test('exits with 6 if its only replica has damaged storage, so that systemd does not restart it', async () => {
		writeFileSync(join(directory.path, 'data/replica-2/meta'), 'nonsense');
		expect(await directory.run(['cluster', '2'])).toMatchObject({
			code: 6,
			stderr: expect.stringContaining('r2 did not start: '),
		});
	});
});

describe('without a majority', () => {
	const directory = new TestDirectory();
	beforeAll(() => directory.writeConfig(1));

	test('exits with code 3 if no replica answers', async () => {
		const [reader, monitor, batch] = await Promise.all([
			directory.run(['--read-only', '--timeout', '1']),
			directory.run(['monitor', '--once', '--json']),
			directory.run(['--batch', '1', '--timeout', '1']),
		]);
		expect([reader.code, monitor.code, batch.code, reader.stdout]).toEqual([3, 3, 3, '']);
		// A read-only client starts no replicas.
		expect(reader.stderr).toMatch(
			/^paxos-chat: no replica was reached within 1 s \(.*\); start one: npx paxos-chat cluster$/m,
		);
		expect(existsSync(join(directory.path, 'data'))).toBe(false);
	});

	test.each([[['--batch', '1']], [['export']], [['--read-only']]])(
		'%j explains how to start a replica without waiting for the timeout',
		async args => {
			const command = directory.start([...args, '--timeout', '1000']);
			await command.waitForLog(/^waiting for a replica; start one: npx paxos-chat cluster$/m);
			await command.stop('SIGKILL');
		},
	);

	test('reports a port conflict, and starts the other replicas', async () => {
		const [port] = directory.ports;
		const otherServer = closeAfterTest(createServer(socket => socket.destroy()));
		await new Promise<void>(listening => otherServer.listen(port, '127.0.0.1', listening));
		const {code, stdout, stderr} = await directory.run(['--nick', 'ann'], 'hello\n');
		expect({code, stdout}).toEqual({code: 0, stdout: '#1 ann: hello\n'});
		expect(stderr).toContain(
			`r0 did not start: r0 cannot listen on 127.0.0.1:${port}: another program is using the port; stop it and restart r0, or change cluster.json\n`,
		);
	});

	test('monitor reports another program if a web or SSH server answers at a replica address', async () => {
		const answers = ['HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n', 'SSH-2.0-OpenSSH_9.2\r\n'];
		const servers = answers.map((answer, id) =>
			createServer(socket => socket.on('error', () => {}).once('data', () => socket.end(answer))).listen(
				directory.ports[id],
				'127.0.0.1',
			),
		);
		await Promise.all(servers.map(server => once(server, 'listening')));
		const {code, stdout, stderr} = await directory.run(['monitor', '--once']);
		for (const server of servers) server.close();
		expect(code).toBe(3);
		expect(stdout + stderr).toMatch(/^r0: is a different program\n(?:.*\n)*r1: is a different program$/m);
	});

	test('exits with code 4 if one of three replicas answers', async () => {
		const replica = directory.start(['replica', '0']);
		await replica.waitForLog(/ r0 is listening on 127\.0\.0\.1:\d+$/m);
		const [chat, monitor, skip, batch, kill] = await Promise.all([
			directory.run(['--timeout', '3'], 'hello\n'),
			directory.run(['monitor', '--once']),
			directory.run(['skip', '--timeout', '3']),
			directory.run(['--batch', '5', '--clients', '2', '--timeout', '3']),
			directory.run(['kill', '0']),
		]);
		expect([chat.code, monitor.code, skip.code, batch.code, chat.stdout]).toEqual([4, 4, 4, 4, '']);
		expect(chat.stderr).toMatch(/^no quorum: /m);
		expect(chat.stderr).toMatch(
			/^paxos-chat: nothing was acknowledged for 3 s \(.*\); see npx paxos-chat monitor --once$/m,
		);
		expect(monitor.stdout).toMatch(
			/^no quorum: r\d and r\d are not running, which leaves 1 of 3 voters \(2 needed\)$/m,
		);
		expect(batch.stdout).toContain('2 failed, 3 never sent');
		expect(kill.stderr).toContain('does not accept fault commands');
		const {code: exitCode} = await replica.stop('SIGTERM');
		expect(exitCode).toBe(0);
	});
});
