import {describe, expect, test} from '@jest/globals';
import {Monitor} from '../../../source/chat/admin/monitor/monitor.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {MountedDisk, testOnMountedDisk} from '../../support/mounted-disk.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {pollUntil, waitTimeoutMs} from '../../support/wait.ts';
import {connectClient, createOpenRequest, createRequest, type TestClient} from './endpoint/fixtures.ts';
import {InProcessCluster, until, untilDescribed} from './test-cluster.ts';

/** Starts three replicas whose free disk space is controlled through `freeBytes`. */
async function startWithDisks() {
	const cluster = await InProcessCluster.create(1, {reserveBytes: 1000});
	const freeBytes = [5000, 5000, 5000];
	const start = (id: ReplicaId) =>
		cluster.start(id, {disk: {...systemDisk, freeBytes: async () => freeBytes[id]!}});
	await Promise.all([0, 1, 2].map(start));
	return {cluster, freeBytes, start};
}

const connect = (cluster: InProcessCluster, via: ReplicaId) =>
	cluster.connect({via, subscribeFrom: {after: 0}});

async function untilReported(monitor: Monitor, why: string): Promise<void> {
	for (const end = performance.now() + waitTimeoutMs; ; ) {
		const report = await monitor.once();
		if (report.why === why) return;
		if (performance.now() > end) throw new Error(`"${why}" instead of "${report.why}"`);
	}
}

/** Opens a session on a raw connection, so that the test sees every result. */
async function openSession(
	cluster: InProcessCluster,
	via: ReplicaId,
): Promise<{connection: TestClient; session: number}> {
	const connection = await connectClient(cluster.config.replicas[via]!.port);
	connection.attachSessions('dave');
	connection.submit(createOpenRequest('dave'));
	const [opened] = await connection.next('results');
	return {connection, session: opened!.session};
}

describe('a cluster with nearly full disks', () => {
	test('refuses new messages while two of three disks are full, and applies them once there is space', async () => {
		const {cluster, freeBytes} = await startWithDisks();
		await cluster.untilLogHasVersion();
		const bob = connect(cluster, 1);
		expect(await bob.session('bob').submit('before')).toMatchObject({status: 'ok'});
		const {connection, session} = await openSession(cluster, 1);
		const applied = {...createRequest('dave', 1), session};
		connection.submit(applied);
		const [result] = await connection.next('results');
		expect(result).toMatchObject({status: 'ok', sequence: 1});

		const monitor = closeAfterTest(new Monitor({cluster: cluster.config}));
		freeBytes[0] = 999;
		await cluster.untilLogged(0, 'its disk has 999 bytes left');
		await untilReported(monitor, 'messages are accepted, but the disk of r0 is nearly full');
		freeBytes[2] = 10;
		const reason = 'the disks of r0 and r2 are nearly full; free some space or inodes there';
		await untilDescribed(bob, text => text === `no space: ${reason}; messages are queued`);
		await untilReported(monitor, `no space: ${reason}`);
		connection.submit({...createRequest('dave', 2), session});
		expect(await connection.next('results')).toMatchObject([{status: 'busy', sequence: 2, reason}]);
		connection.submit(applied);
		expect(await connection.next('results')).toEqual([result]);
		let isApplied = false;
		const waiting = bob.session('bob').submit('when there is room');
		void waiting.then(() => {
			isApplied = true;
		});
		// A new client can still read, and is told immediately why messages are refused.
		const reader = connect(cluster, 2);
		await untilDescribed(reader, text => text === `no space: ${reason}; messages are queued`);
		await until(() => reader.store.getSnapshot().messages.length === 2, 'both messages');
		const slot = cluster.server(1).appliedSlot;
		await until(
			() => bob.retries >= 3,
			() => `${bob.retries} retries`,
		);
		expect([isApplied, cluster.server(1).appliedSlot, cluster.server(0).appliedSlot]).toEqual([
			false,
			slot,
			slot,
		]);
		for (const id of [0, 1, 2]) expect(cluster.logText(id)).toContain(`accepts no new messages: ${reason}`);
		expect(cluster.logText(2)).toContain('its disk has 10 bytes left, less than reserveBytes (1000)');
		expect(cluster.logText(1)).not.toContain('its disk');

		freeBytes[2] = 5000;
		expect(await waiting).toMatchObject({status: 'ok'});
		// The result may arrive before the new service state.
		await untilDescribed(bob, text => text.startsWith('online via '));
		await cluster.untilLogged(0, 'accepts new messages again');
		await cluster.untilLogged(2, 'its disk has enough space again');
		expect(cluster.logText(0)).not.toContain('enough space again');
		await cluster.untilCaughtUp();
		const texts = cluster
			.chatLog(0)
			.toString()
			.match(/before|"你好"|when there is room/g);
		expect(texts).toEqual(['before', '"你好"', 'when there is room']);

		// The second disk space reserve is only for members and holders of the cluster secret.
		freeBytes.fill(1999);
		await cluster.untilLogged(1, 'accepts new messages only from members and holders');
		connection.submit({...createRequest('dave', 2), session});
		expect(await connection.next('results')).toMatchObject([
			{status: 'busy', sequence: 2, reason: expect.stringContaining('until then only members')},
		]);
		await cluster.runLoad(10);
		expect([...cluster.fatalErrors]).toEqual([]);
	});

	test('accepts messages with one full disk while both other replicas are up', async () => {
		const {cluster, freeBytes, start} = await startWithDisks();
		freeBytes[2] = 0;
		await cluster.untilLogged(2, 'its disk has 0 bytes left');
		await cluster.runLoad(200);

		await cluster.stop(1);
		const reason =
			'the disk of r2 is nearly full and too few others are connected; free some space or inodes there';
		const bob = connect(cluster, 0);
		await untilDescribed(bob, text => text === `no space: ${reason}; messages are queued`);
		const waiting = cluster.runLoad(20);
		await start(1);
		await waiting;
		await cluster.untilCaughtUp();
		expect(cluster.violations()).toEqual([]);
	});

	test('refuses the first message after a start with full disks', async () => {
		const {cluster, freeBytes, start} = await startWithDisks();
		await cluster.runLoad(10);
		await Promise.all([0, 1, 2].map(id => cluster.stop(id)));
		freeBytes.fill(0);
		await Promise.all([0, 1, 2].map(start));
		const {report, description} = await cluster.tryLoad(10, {timeoutMs: 1000});
		expect([report.acknowledged, description]).toEqual([
			0,
			'no space: the disks of r0, r1 and r2 are nearly full; free some space or inodes there; messages are queued',
		]);
		freeBytes.fill(1000);
		await cluster.runLoad(10);
		expect(cluster.violations()).toEqual([]);
	});
});

testOnMountedDisk('a replica warns and holds messages back before its disk runs out of inodes', async () => {
	const disk = await MountedDisk.mount(temporaryDirectory(), 1024);
	onCleanup(() => disk.unmount());
	await disk.limitInodes(10);
	const cluster = await InProcessCluster.create(0, {reserveBytes: 1000});
	await cluster.start(0, {disk: {...systemDisk, freeInodes: () => systemDisk.freeInodes(disk.path)}});
	await pollUntil(() => cluster.logText(0).includes('running out of inodes (9 left)'), 'the warning');
	const client = connect(cluster, 0);
	await untilDescribed(
		client,
		text =>
			text ===
			'no space: the disk of r0 is nearly full; free some space or inodes there; messages are queued',
	);
	await disk.limitInodes(1000);
	await untilDescribed(client, text => text === 'online via r0');
});
