import {execFile} from 'node:child_process';
import {existsSync, readdirSync, readFileSync, rmSync, watch, writeFileSync} from 'node:fs';
import {connect, type Socket} from 'node:net';
import {resolve} from 'node:path';
import {setTimeout as pause} from 'node:timers/promises';
import {promisify} from 'node:util';
import {describe, expect, test} from '@jest/globals';
import {verifyStorage} from '../../../source/chat/admin/backup/verify.ts';
import {chatValues} from '../../../source/chat/model/protocol/value-codec.ts';
import {ReplicatedState} from '../../../source/chat/model/state/replicated-state.ts';
import type {Request} from '../../../source/chat/model/state/types.ts';
import {replicaPath} from '../../../source/chat/storage/directory/paths.ts';
import {addMark} from '../../../source/chat/storage/log/log-marks.ts';
import {writeStateCache} from '../../../source/chat/storage/log/state-cache.ts';
import {readReplicaIdentity} from '../../../source/replication/disk/replica-identity.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {createStorage} from '../../../source/replication/journal/create-storage.ts';
import {logStart} from '../../../source/replication/journal/log-point.ts';
import type {TestProcess} from '../../cli/test-process.ts';
import {testOnLinux} from '../../support/tools.ts';
import {frequentSnapshots, InProcessCluster, until} from './test-cluster.ts';

/** Resolves when a matching file is created, renamed or removed in the directory. */
function untilFileChanges(directory: string, pattern: RegExp): Promise<void> {
	return new Promise(resolved => {
		const watcher = watch(directory, (_kind, name) => {
			if (name === null || !pattern.test(name)) return;
			watcher.close();
			resolved();
		});
	});
}

describe('replica processes that are killed', () => {
	test('keep all acknowledged messages, even if killed while taking a snapshot', async () => {
		const cluster = await InProcessCluster.create(1, {
			...frequentSnapshots,
			checkpointBytes: 16_384,
			segmentBytes: 8192,
		});
		const running = await cluster.spawnAll();
		const stop = new AbortController();
		const load = cluster.tryLoad(1_000_000, {signal: stop.signal, clients: 60, sessionsPerConnection: 20});
		let interrupted = 0;
		for (let round = 0; round < 6 || (interrupted === 0 && round < 18); round++) {
			const id = round % 3;
			const child = running[id]!;
			// Kill the replica while it is writing a snapshot or a journal segment, or just after.
			await (round % 2 === 0
				? untilFileChanges(cluster.filePath(id, ''), /^snapshot\.new$/)
				: untilFileChanges(cluster.filePath(id, 'journal'), /\.segment/));
			if (round > 3) await new Promise(resolved => setTimeout(resolved, 3));
			child.process.kill('SIGKILL');
			expect((await child.exited).code).toBeNull();
			const isUnfinished =
				existsSync(cluster.filePath(id, 'snapshot.new')) ||
				readdirSync(cluster.filePath(id, 'journal')).some(name => name.endsWith('.new'));
			interrupted += Number(isUnfinished);
			running[id] = await cluster.spawn(id).untilListening();
		}

		stop.abort();
		const {report} = await load;
		expect(report.acknowledged).toBeGreaterThan(500);
		await cluster.untilEqualLogs(() => running.map(({stderr}) => stderr).join('\n'));
		expect(cluster.violations()).toEqual([]);
		// At least one replica was killed in the middle of writing a file.
		expect(interrupted).toBeGreaterThan(0);

		const ends = await Promise.all(running.map(replica => replica.stop('SIGTERM')));
		expect(ends.map(({code}) => code)).toEqual([0, 0, 0]);
		for (const id of [0, 1, 2]) {
			const {ok, replicas} = await verifyStorage(cluster.dataDirectory(id));
			expect([ok, replicas[0]!.problems, replicas[0]!.journal!.tornAt]).toEqual([true, [], null]);
		}
	}, 180_000);
});

test('SIGTERM stops a busy replica and leaves valid files', async () => {
	const cluster = await InProcessCluster.create(0, frequentSnapshots);
	const child = await cluster.spawn(0).untilListening();
	const stop = new AbortController();
	const load = cluster.tryLoad(1_000_000, {signal: stop.signal, drainMs: 10});
	await until(() => cluster.operations.length > 500, 'some messages');
	const {code} = await child.stop('SIGTERM');
	expect(code).toBe(0);
	stop.abort();
	await load;
	const {ok, replicas} = await verifyStorage(cluster.dataDirectory(0));
	expect([ok, replicas[0]!.problems, replicas[0]!.journal!.tornAt]).toEqual([true, [], null]);
	expect(cluster.violations()).toEqual([]);
	expect(existsSync(cluster.filePath(0, 'snapshot.new'))).toBe(false);
});

test('a replica that cannot write exits with a one-line error, and catches up later', async () => {
	const cluster = await InProcessCluster.create(1, frequentSnapshots);
	// Limit files to 100 KiB, so that a write to chat.jsonl or to a journal segment fails, whichever gets there
	// first.
	const limited = cluster.spawn(2, 'ulimit -f 100');
	const others = [cluster.spawn(0), cluster.spawn(1)];
	await Promise.all([limited, ...others].map(child => child.untilListening()));
	await cluster.runLoad(300);
	expect((await limited.exited).code).toBe(1);
	const last = limited.stderr.trimEnd().split('\n').at(-1);
	expect(last).toMatch(/ ERROR paxos-chat: .*(?:chat\.jsonl|\.segment).*EFBIG/);
	expect(limited.stderr).not.toMatch(/\n +at |internal error/);
	expect(cluster.chatLog(2).length).toBeLessThanOrEqual(102_400);

	const again = await cluster.spawn(2).untilListening();
	await cluster.runLoad(100);
	await cluster.untilEqualLogs(() => again.stderr);
	expect(cluster.violations()).toEqual([]);
});

describe('idle replicas', () => {
	/** Starts three replicas and resolves once they have been idle for longer than `electionTimeoutMs`. */
	async function startIdle(): Promise<readonly TestProcess[]> {
		const cluster = await InProcessCluster.create(1);
		const running = await cluster.spawnAll();
		await until(
			() => running.filter(({stderr}) => stderr.includes('follows r')).length >= 2,
			() => running.map(({stderr}) => stderr).join('\n'),
		);
		await pause(2 * cluster.config.electionTimeoutMs);
		return running;
	}

	testOnLinux('/proc', test.concurrent)('wake up about ten times per second', async () => {
		const running = await startIdle();
		const wakes = () =>
			running.map(({process: {pid}}) => {
				const status = readFileSync(`/proc/${pid}/task/${pid}/status`, 'utf8');
				return Number(/^voluntary_ctxt_switches:\s*(\d+)$/m.exec(status)![1]);
			});
		// Allow several attempts: at first, a busy machine adds waits for the JIT compiler and the garbage
		// collector.
		let perSecond = Number.POSITIVE_INFINITY;
		for (let window = 0; window < 5 && perSecond >= 14; window++) {
			const before = wakes();
			await pause(5000);
			perSecond = Math.max(...wakes().map((count, index) => (count - before[index]!) / 5));
		}

		expect(perSecond).toBeLessThan(14);
	});

	test.concurrent('stay in the same view after all were suspended for longer than any timeout', async () => {
		const running = await startIdle();
		const outputs = () => running.map(({stderr}) => stderr);
		const before = outputs();
		for (const {process} of running) process.kill('SIGSTOP');
		await pause(12_000);
		for (const {process} of running) process.kill('SIGCONT');
		await pause(2000);
		expect(outputs()).toEqual(before);
	});
});

describe('the open file limit', () => {
	test('leaves descriptors for storage while unauthenticated connections keep reconnecting', async () => {
		const cluster = await InProcessCluster.create(1, {
			...frequentSnapshots,
			checkpointBytes: 16_384,
			segmentBytes: 8192,
		});
		const limited = cluster.spawn(0, 'ulimit -n 160');
		await Promise.all([limited, cluster.spawn(1), cluster.spawn(2)].map(child => child.untilListening()));
		expect(limited.stderr).toContain(
			'the open file limit is 160: accepting 36 connections instead of 1500; ',
		);
		let closedCount = 0;
		const sockets = new Set<Socket>();
		const stop = new AbortController();
		const open = () => {
			if (stop.signal.aborted) return;
			const socket = connect(cluster.config.replicas[0]!.port, '127.0.0.1');
			sockets.add(socket);
			socket.on('error', () => {});
			socket.on('close', () => {
				closedCount++;
				sockets.delete(socket);
				open();
			});
		};
		for (let count = 0; count < 200; count++) open();
		try {
			await until(
				() => closedCount > 1000,
				() => `${closedCount} closed connections`,
			);
			const before = closedCount;
			await cluster.runLoad(750);
			// The leader can still open files for its snapshots.
			await until(
				() => closedCount > before + 1000 && existsSync(cluster.filePath(0, 'snapshot')),
				() => `${closedCount} closed connections; ${limited.stderr}`,
			);
		} finally {
			stop.abort();
			for (const socket of sockets) socket.destroy();
		}

		expect(limited.process.exitCode).toBeNull();
		expect(cluster.violations()).toEqual([]);
	});

	test('causes a one-line error if it is too low', async () => {
		const cluster = await InProcessCluster.create(0);
		const limited = cluster.spawn(0, 'ulimit -n 100');
		expect((await limited.exited).code).toBe(2);
		expect(limited.stderr).toMatch(
			/^paxos-chat: a replica needs 128 open files, but the limit is 100: raise the limit/m,
		);
	});
});

describe('starting with a long chat log', () => {
	/** Creates the files of a single replica after `messages` messages, a hundred per slot, with a snapshot. */
	async function createFiles(messages: number): Promise<InProcessCluster> {
		const cluster = await InProcessCluster.create(0);
		const chat = new ReplicatedState({sessions: cluster.config.sessions});
		const marks = [logStart];
		const client = 'ab'.repeat(16);
		const opening = {type: 'openSession', client, nonce: '', nick: 'a'} as const;
		let text = chat.apply(1, {at: 0, requests: [opening]}).logText;
		for (let sequence = 0; sequence < messages; ) {
			const requests = Array.from({length: 100}, (): Request => {
				sequence++;
				return {
					type: 'message',
					client,
					session: 1,
					sequence,
					nick: 'a',
					text: `message ${sequence} ${'x'.repeat(60)}`,
				};
			});
			const {logText} = chat.apply(chat.appliedSlot + 1, {at: sequence, requests});
			text += logText;
			addMark(marks, Buffer.from(logText), chat.end);
		}

		// The journal begins at the end of this log.
		const storage = replicaPath(cluster.dataDirectory(0), 0);
		const identity = await readReplicaIdentity(storage, systemDisk);
		rmSync(storage, {recursive: true});
		await createStorage(systemDisk, chatValues, storage, identity, {start: chat.end, entries: []});
		writeFileSync(cluster.filePath(0, 'chat.jsonl'), text);
		await writeStateCache(cluster.filePath(0, 'snapshot'), {state: chat.state(), marks}, systemDisk);
		return cluster;
	}

	const run = promisify(execFile);
	async function costOf(messages: number): Promise<{ms: number; bytes: number; appliedSlot: number}> {
		const cluster = await createFiles(messages);
		const script = resolve('test/chat/server/start-cost.ts');
		const flags = ['--expose-gc', '--disable-warning=ExperimentalWarning'];
		const args = [...flags, script, cluster.configPath, cluster.dataDirectory(0)];
		const {stdout} = await run(process.execPath, args, {env: {...process.env, NODE_OPTIONS: ''}});
		return JSON.parse(stdout) as {ms: number; bytes: number; appliedSlot: number};
	}

	test('is fast, and needs no more memory than with a short log', async () => {
		const few = await costOf(2000);
		const many = await costOf(200_000);
		expect([few.appliedSlot, many.appliedSlot]).toEqual([21, 2001]);
		expect(many.ms).toBeLessThan(few.ms + 500);
		expect(many.bytes).toBeLessThan(few.bytes + 1_000_000);
	});
});
