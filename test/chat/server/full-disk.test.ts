import {rmSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {MountedDisk, testOnMountedDisk} from '../../support/mounted-disk.ts';
import {frequentSnapshots, InProcessCluster, until} from './test-cluster.ts';

const createClusterWith = (reserveBytes: number) =>
	InProcessCluster.create(1, {...frequentSnapshots, reserveBytes});

/** Mounts a small disk as the data directory of a replica. */
async function mount(cluster: InProcessCluster, id: ReplicaId, kilobytes: number): Promise<MountedDisk> {
	const disk = await MountedDisk.mount(cluster.dataDirectory(id), kilobytes);
	onCleanup(() => disk.unmount());
	return disk;
}

describe('replica processes on a real full disk', () => {
	testOnMountedDisk(
		'one of three replicas exits with a one-line ENOSPC error, and catches up once there is space',
		async () => {
			const cluster = await createClusterWith(0);
			const limited = 2;
			const disk = await mount(cluster, limited, 700);
			await cluster.shareSecret(limited);
			const replica = cluster.spawn(limited);
			const others = [cluster.spawn(0), cluster.spawn(1)];
			await Promise.all([replica, ...others].map(child => child.untilListening()));
			await cluster.runLoad(1000);
			expect((await replica.exited).code).toBe(1);
			const last = replica.stderr.trimEnd().split('\n').at(-1);
			expect(last).toMatch(
				/ ERROR paxos-chat: .*ENOSPC: .*free some space or inodes on the disk, then start again$/,
			);
			expect(replica.stderr).not.toMatch(/^\s+at |internal error/m);

			// A restart fails with the same error while the disk is still full.
			const stillFull = cluster.spawn(limited);
			expect((await stillFull.exited).code).toBe(1);
			expect(stillFull.stderr).toMatch(
				/ENOSPC: .*free some space or inodes on the disk, then start again\n$/,
			);

			await disk.resize(16_384);
			const again = await cluster.spawn(limited).untilListening();
			await cluster.runLoad(100);
			await cluster.untilEqualLogs(() => again.stderr);
			expect(cluster.violations()).toEqual([]);
		},
	);

	testOnMountedDisk(
		'three replicas with full disks refuse messages and serve readers until there is space',
		async () => {
			const cluster = await createClusterWith(1_048_576);
			const ids = [0, 1, 2];
			const fillers: string[] = [];
			for (const id of ids) {
				const disk = await mount(cluster, id, 4096);
				fillers.push(join(disk.path, 'filler'));
			}

			// Create the cluster's files again, since the mounts hide the original ones.
			await cluster.found();
			for (const filler of fillers) writeFileSync(filler, Buffer.alloc(2_621_440));

			const replicas = await cluster.spawnAll();
			// The first election may take longer than the timeout below.
			await cluster.runLoad(1, {clients: 1});
			// Keep the load light, so the disk space reserve lasts until all replicas know that space is low.
			const {report, description} = await cluster.tryLoad(100_000, {
				clients: 1,
				messageBytes: 100,
				timeoutMs: 1500,
			});
			expect(report.acknowledged).toBeGreaterThan(100);
			expect(description).toMatch(
				/^no space: the disks of (?:r\d, )?r\d and r\d are nearly full; free some space or inodes there/,
			);

			let lines = 0;
			const client = cluster.connect({
				via: 1,
				subscribeFrom: {after: 0},
				onMessages: page => {
					lines += page.length;
				},
			});
			client.subscribeToLoads();
			await until(
				() => lines >= report.acknowledged,
				() => `${lines} of ${report.acknowledged} lines`,
			);
			const waiting = cluster.runLoad(50, {clients: 10});
			expect(client.store.getSnapshot().connection.description).toMatch(/^no space: /);
			expect(replicas.map(({process}) => process.exitCode)).toEqual([null, null, null]);
			for (const path of fillers) rmSync(path);
			await waiting;

			await cluster.untilEqualLogs(() => replicas.map(({stderr}) => stderr).join('\n'));
			expect(cluster.violations()).toEqual([]);
			const logText = replicas.map(({stderr}) => stderr).join('\n');
			expect(logText).toMatch(
				/its disk has \d+ bytes left, less than reserveBytes \(1048576\): free some space there/,
			);
			expect(logText).toMatch(/its disk has enough space again: \d+ bytes/);
			expect(logText).not.toMatch(/ENOSPC/);
		},
	);
});
