import {once} from 'node:events';
import {
	cpSync,
	existsSync,
	mkdirSync,
	readdirSync,
	readFileSync,
	renameSync,
	rmSync,
	writeFileSync,
} from 'node:fs';
import {createServer} from 'node:net';
import {dirname, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {verifyStorage} from '../../../source/chat/admin/backup/verify.ts';
import {Monitor} from '../../../source/chat/admin/monitor/monitor.ts';
import {confirmedLength} from '../../../source/chat/admin/monitor/monitor-report.ts';
import {explainError} from '../../../source/chat/model/advice.ts';
import {chatValues} from '../../../source/chat/model/protocol/value-codec.ts';
import {readStateCache, writeStateCache} from '../../../source/chat/storage/log/state-cache.ts';
import {UserError} from '../../../source/common/errors.ts';
import type {FileOperations} from '../../../source/replication/disk/disk.ts';
import {readReplicaIdentity} from '../../../source/replication/disk/replica-identity.ts';
import type {LogPoint} from '../../../source/replication/index.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {recoverJournal} from '../../../source/replication/journal/recovery.ts';
import {closeAfterTest} from '../../support/cleanup.ts';
import {testWithProc} from '../../support/tools.ts';
import {frequentSnapshots, InProcessCluster, startCluster, until} from './test-cluster.ts';

describe('Server in a cluster of three', () => {
	test('catches up a replica that is far behind, under load', async () => {
		const cluster = await startCluster(1, frequentSnapshots);
		await cluster.runLoad(50);
		await cluster.untilCaughtUp();
		await cluster.stop(2);
		await cluster.runLoad(750, {clients: 100});

		// A client of the lagging replica reads all messages and submits one.
		const lines: number[] = [];
		const load = cluster.runLoad(380, {via: 0});
		await cluster.start(2);
		const client = cluster.connect({
			via: 2,
			subscribeFrom: {after: 0},
			onMessages: page => lines.push(...page.map(({position}) => position)),
			requestTimeoutMs: 60_000,
		});
		client.subscribeToLoads();
		const submitted = client.session('alice').submit('while you are behind');
		await cluster.untilLogged(2, 'resumes from the fetched chat log');
		await load;
		expect((await submitted).status).toBe('ok');
		await cluster.untilCaughtUp();
		const count = cluster.messages(0).length;
		await until(
			() => lines.length >= count,
			() => `${lines.length} of ${count} lines`,
		);
		expect(lines).toEqual(Array.from({length: count}, (_, index) => index + 1));
		client.close();

		expect(cluster.chatLog(2).equals(cluster.chatLog(0))).toBe(true);
		// Replica 2 can restart from the fetched log, and its vote is now needed for a majority.
		await cluster.stop(2);
		await cluster.stop(0);
		await cluster.start(2);
		await cluster.runLoad(120);
		await cluster.untilCaughtUp();
		expect(cluster.chatLog(2).equals(cluster.chatLog(1))).toBe(true);
		// The journal was truncated.
		const segments = readdirSync(cluster.filePath(1, 'journal')).length;
		expect(segments * frequentSnapshots.segmentBytes).toBeLessThan(cluster.chatLog(1).length);
		const {ok, replicas} = await verifyStorage(cluster.dataDirectory(1));
		expect([ok, replicas[0]!.problems]).toEqual([true, []]);
		expect([...cluster.fatalErrors]).toEqual([]);
	});

	test('accepts no new requests while it shuts down', async () => {
		const cluster = await InProcessCluster.create(0);
		const server = await cluster.start(0);
		await cluster.runLoad(10, {clients: 1});
		server.quiesce();
		const client = cluster.connect();
		let isAnswered = false;
		void client
			.session('late')
			.submit('too late')
			.then(() => {
				isAnswered = true;
			});
		await until(() => client.store.getSnapshot().connection.state === 'online', 'the client');
		const {appliedSlot} = server;
		await cluster.stop(0);
		expect([isAnswered, server.appliedSlot]).toEqual([false, appliedSlot]);
	});
});

test('a client finds all replicas of a cluster that has more than its cluster.json lists', async () => {
	const cluster = await InProcessCluster.create(2);
	const listed = cluster.config.replicas.slice(0, 3);
	// Simulate `--replicas 5` with a cluster.json that lists three.
	Object.assign(cluster.config, {listed});
	await cluster.startAll();
	const monitor = new Monitor({cluster: {...cluster.config, f: 1, replicas: listed}});
	await until(() => monitor.cluster.replicas.length === 5, 'the monitor to know five replicas');
	monitor.close();
});

test('a monitor gets a confirmation that includes acknowledged messages, but none without a majority', async () => {
	const cluster = await startCluster(1);
	const monitor = closeAfterTest(new Monitor({cluster: cluster.config}));
	await cluster.runLoad(10);
	expect(confirmedLength(await monitor.once())).toBe(10);
	// The monitor reaches all three replicas, but they drop every message from each other.
	for (const id of [0, 1, 2]) await cluster.stop(id);
	for (const id of [0, 1, 2]) await cluster.start(id, {loss: 1});
	await until(
		() => monitor.store.getSnapshot().replicas.every(({state}) => state !== 'down'),
		'all replicas',
	);
	expect((await monitor.once()).freshThrough).toBeNull();
});

describe('Server with lost storage', () => {
	test('votes with new storage once it has caught up and been given a vote, and never again with the old', async () => {
		const cluster = await startCluster(1, frequentSnapshots);
		await cluster.runLoad(120);
		await cluster.untilCaughtUp();
		// Wait until the peers truncate their journals, so replica 2 has to fetch the chat log rather than slots.
		await Promise.all([0, 1].map(id => cluster.untilSnapshot(id)));
		await cluster.stop(2);
		const dataDirectory = cluster.dataDirectory(2);
		const oldStorage = join(cluster.path, 'lost');
		renameSync(dataDirectory, oldStorage);
		await cluster.shareSecret(2);

		await cluster.start(2);
		await cluster.untilLogged(2, 'has no vote because different storage holds the vote of r2');
		await cluster.runLoad(50);
		// Replica 2 has no vote, so nothing is decided until r1 is back.
		await cluster.stop(1);
		expect((await cluster.tryLoad(10, {clients: 1, timeoutMs: 1500})).report.acknowledged).toBe(0);
		await cluster.start(1);
		await cluster.giveVote(2);
		await cluster.untilCaughtUp();
		const hasVote =
			/resumes from the fetched chat log[\s\S]* enters view 0 of epoch 1: the voters are now r\d r\d r\d/;
		await cluster.untilLogged(2, hasVote);
		await cluster.stop(0);
		// Without r0, the vote of the new storage is needed.
		await cluster.runLoad(150);
		await cluster.start(0);
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);

		await cluster.stop(2);
		rmSync(dataDirectory, {recursive: true});
		renameSync(oldStorage, dataDirectory);
		cluster.logLines.delete(2);
		await cluster.start(2);
		await cluster.runLoad(100);
		await cluster.untilCaughtUp();
		await cluster.untilLogged(2, 'has no vote because different storage holds the vote of r2');
		expect([...cluster.fatalErrors]).toEqual([]);
		expect(cluster.violations()).toEqual([]);
	});

	test('is refused by its peers if an older copy of its files was restored', async () => {
		const cluster = await startCluster(1);
		await cluster.runLoad(100);
		await cluster.untilCaughtUp();
		await cluster.stop(2);
		const backup = join(dirname(cluster.dataDirectory(2)), 'backup');
		cpSync(join(cluster.dataDirectory(2), 'replica-2'), backup, {recursive: true});
		await cluster.start(2);
		const {storageId} = await readReplicaIdentity(join(cluster.dataDirectory(2), 'replica-2'), systemDisk);
		const durableRecordsOf = (file: string): number =>
			existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')).journals[storageId] ?? 0) : 0;
		// Write more journal records than the replica will add when it restarts from the backup.
		const {lastRecord} = await recoverJournal(systemDisk, chatValues, join(backup, 'journal'));
		while (durableRecordsOf(cluster.filePath(0, 'peers')) < lastRecord.number + 10)
			await cluster.runLoad(100);
		await cluster.stop(2);
		rmSync(join(cluster.dataDirectory(2), 'replica-2'), {recursive: true});
		cpSync(backup, join(cluster.dataDirectory(2), 'replica-2'), {recursive: true});
		// Restart a peer to show that it has persisted the length of replica 2's journal.
		await cluster.stop(0);
		await cluster.start(0);
		await cluster.start(2);
		await cluster.untilFatal(2);
		expect(explainError(cluster.fatalErrors.get(2)!)).toMatch(
			/replica-2 is an older copy: replica \d has seen replica 2 with a longer journal: /,
		);
		await cluster.runLoad(100);
		expect(cluster.violations([0, 1])).toEqual([]);
	});
});

describe('startServer refuses', () => {
	testWithProc('a port that is in use, and closes all files', async () => {
		const cluster = await InProcessCluster.create(0);
		const otherServer = createServer().listen(cluster.config.replicas[0]!.port, '127.0.0.1');
		await once(otherServer, 'listening');
		const address = `127.0.0.1:${cluster.config.replicas[0]!.port}`;
		const error = await cluster.start(0).catch(error => error);
		expect(error).toBeInstanceOf(UserError);
		expect(error.message).toBe(
			`r0 cannot listen on ${address}: another program is using the port; stop it and restart r0, or change cluster.json`,
		);
		await new Promise(closed => otherServer.close(closed));
		// The directory is unlocked, and all files are closed.
		const before = readdirSync('/proc/self/fd').length;
		await cluster.start(0);
		await cluster.stop(0);
		expect(readdirSync('/proc/self/fd').length).toBeLessThanOrEqual(before);
		await cluster.start(0);
		await cluster.runLoad(10);
	});
});

describe('chat log verification', () => {
	test("stops the replica on a flipped bit, and a copy of a peer's log repairs it", async () => {
		const cluster = await startCluster(1, {...frequentSnapshots, scrubMs: 1});
		await cluster.runLoad(120);
		await cluster.untilCaughtUp();
		const {length} = cluster.chatLog(2);
		for (const at of [0, length >> 1, length - 10]) {
			const content = cluster.chatLog(2);
			content[at]! ^= 1;
			writeFileSync(cluster.filePath(2, 'chat.jsonl'), content);
			await cluster.untilFatal(2);
			expect(cluster.fatalErrors.get(2)).toBeInstanceOf(UserError);
			expect(cluster.fatalErrors.get(2)!.message).toMatch(
				/^\S+chat\.jsonl is damaged [^\n]*; overwrite the file with the chat log of another replica[^\n]*$/,
			);
			await cluster.stop(2);
			const [found] = (await verifyStorage(cluster.dataDirectory(2))).replicas;
			expect(found!.problems).toEqual([expect.stringContaining('chat.jsonl')]);
			cluster.fatalErrors.clear();
			writeFileSync(cluster.filePath(2, 'chat.jsonl'), cluster.chatLog(0));
			await cluster.start(2);
			await cluster.runLoad(100);
			await cluster.untilCaughtUp();
		}

		expect(cluster.violations()).toEqual([]);
		expect([...cluster.fatalErrors]).toEqual([]);
	});

	test('runs before messages are sent to readers', async () => {
		const cluster = await startCluster(0, {...frequentSnapshots, scrubMs: 0});
		// Damage the second section of a snapshot. A start checks the first and the last, and rewrites the rest.
		let marks: readonly LogPoint[] = [];
		while (marks.length < 3) {
			await cluster.runLoad(100);
			marks = (await readStateCache(cluster.filePath(0, 'snapshot'), systemDisk))?.marks ?? [];
		}

		await cluster.stop(0);
		const {bytes, position} = marks[1]!;
		const content = cluster.chatLog(0);
		content[content.indexOf('"text":"', bytes) + 20]! ^= 1;
		writeFileSync(cluster.filePath(0, 'chat.jsonl'), content);
		await cluster.start(0);
		const lines: unknown[] = [];
		const onMessages = (page: readonly unknown[]) => lines.push(...page);
		const client = cluster.connect({subscribeFrom: {after: position}, onMessages});
		await cluster.untilFatal(0);
		client.close();
		expect(cluster.fatalErrors.get(0)!.message).toContain('chat.jsonl is damaged');
		expect(lines).toEqual([]);
	});
});

test('a replica whose state has diverged stops when the hashes differ, and the others continue', async () => {
	// The peers must retain their slots. If replica 2 fetched their chat log instead, it would copy the correct
	// lines without applying the requests, and would not diverge.
	const cluster = await startCluster(1, {...frequentSnapshots, retainBytes: 4_194_304});
	const client = cluster.connect();
	const session = client.session('ada');
	await session.submit('0');
	await cluster.runLoad(250);
	await cluster.untilCaughtUp();
	expect([0, 1, 2].map(id => cluster.logText(id)).join()).not.toMatch(/differs from that of/);
	await cluster.untilSnapshot(2);
	await cluster.stop(2);
	const path = cluster.filePath(2, 'snapshot');
	const {state, marks} = (await readStateCache(path, systemDisk))!;
	// Corrupt the snapshot's state while keeping its checksum and the chat log valid.
	const sessions = state.sessions.map(each =>
		each.nick === 'ada' ? {...each, sequence: each.sequence + 1} : each,
	);
	await writeStateCache(path, {state: {...state, sessions}, marks}, systemDisk);

	await cluster.start(2);
	// Replica 2 now mistakes this message for a duplicate.
	await session.submit('1');
	await cluster.untilFatal(2);
	expect(cluster.fatalErrors.get(2)).toBeInstanceOf(UserError);
	expect(cluster.fatalErrors.get(2)!.message).toMatch(
		/^replica 2 diverged after slot \d+ from r0 and r1, which agree: [^\n]* the others continue without it$/,
	);
	client.close();
	await cluster.stop(2);
	await expect(cluster.start(2)).rejects.toThrow(/diverged after slot .* replace 2/);
	await cluster.runLoad(100);
	await cluster.untilCaughtUp();
	expect(cluster.chatLog(0).equals(cluster.chatLog(1))).toBe(true);
	expect([...cluster.fatalErrors.keys()]).toEqual([2]);
});

describe('Server with a failing disk', () => {
	const ioError = (call: string) => Object.assign(new Error(`EIO: i/o error, ${call}`), {code: 'EIO'});

	test('stops the replica with a one-line error, and the others continue', async () => {
		const cluster = await InProcessCluster.create(1, frequentSnapshots);
		let isBroken = false;
		const fdatasync: FileOperations['fdatasync'] = (fd, done) =>
			isBroken ? setImmediate(done, ioError('fdatasync')) : systemDisk.fdatasync(fd, done);
		await Promise.all([
			cluster.start(0),
			cluster.start(1),
			cluster.start(2, {disk: {...systemDisk, fdatasync}}),
		]);
		await cluster.runLoad(120);
		const load = cluster.runLoad(750);
		isBroken = true;
		await cluster.untilFatal(2);
		const {appliedSlot} = cluster.server(2);
		expect(cluster.fatalErrors.get(2)!.message).toMatch(
			/^\S+: EIO: i\/o error, \w+; check the disk, then start again$/,
		);
		expect(cluster.fatalErrors.get(2)).toBeInstanceOf(UserError);
		await cluster.stop(2);
		await load;
		expect(cluster.server(0).appliedSlot).toBeGreaterThan(appliedSlot);

		// The failed replica's files are still valid, so it can restart.
		cluster.fatalErrors.clear();
		await cluster.start(2);
		await cluster.runLoad(120);
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);
		expect([...cluster.fatalErrors]).toEqual([]);
	});

	test('refuses to start with a one-line error', async () => {
		const cluster = await InProcessCluster.create(0);
		// The first segment is created during startup, the next one in the background.
		let segments = 0;
		const create: FileOperations['create'] = async path => {
			if (path.endsWith('.segment.new') && ++segments > 1) throw ioError('open');
			return await systemDisk.create(path);
		};
		const start = cluster.start(0, {disk: {...systemDisk, create}});
		await expect(start).rejects.toThrow(
			/\.segment: EIO: i\/o error, open; check the disk, then start again$/,
		);
		await cluster.start(0);
		await cluster.runLoad(10);
		expect(cluster.violations()).toEqual([]);
	});

	test('stops the replica with a one-line error if a snapshot cannot be written', async () => {
		const cluster = await startCluster(0, frequentSnapshots);
		await cluster.runLoad(10);
		// A directory with this name prevents the file from being created.
		mkdirSync(cluster.filePath(0, 'snapshot.new'));
		await cluster.tryLoad(500, {timeoutMs: 1000});
		const error = await cluster.untilFatal(0);
		expect(error.message).toMatch(/replica-0\/snapshot\.new is a directory/);
		expect(error).toBeInstanceOf(UserError);
		await cluster.stop(0);
		rmSync(cluster.filePath(0, 'snapshot.new'), {recursive: true});
		cluster.fatalErrors.clear();
		await cluster.start(0);
		await cluster.runLoad(120);
		expect(cluster.violations()).toEqual([]);
	});
});
