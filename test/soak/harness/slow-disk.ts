import {existsSync, renameSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {TestCluster} from '../../../source/demo/harness/test-cluster.ts';

/**
 * The signal that makes a replica reload its sync delay. A process without a terminal never receives it
 * otherwise.
 */
export const syncDelaySignal = 'SIGWINCH';
/** Returns the path of the file that holds a process's sync delay, in milliseconds. */
export const syncDelayPath = (pid: number): string => join(tmpdir(), `paxos-chat-sync-delay-${pid}`);

/**
 * Environment variables that enable sync delays through a preload, so that the product needs no test switch.
 */
export const slowDiskEnvironment = {
	NODE_OPTIONS: `--import=${new URL('./slow-disk-preload.ts', import.meta.url)}`,
};

/** Delays each sync of a replica until the returned function is called. */
export async function slowDownDisk(
	cluster: TestCluster,
	id: ReplicaId,
	delayMs: number,
): Promise<() => Promise<void>> {
	cluster.log(`every sync of replica ${id} takes ${delayMs} ms longer`);
	await setSyncDelay(cluster, id, delayMs);
	return () => setSyncDelay(cluster, id, 0);
}

async function setSyncDelay(cluster: TestCluster, id: ReplicaId, delayMs: number): Promise<void> {
	const pid = cluster.pidOf(id);
	const path = syncDelayPath(pid);
	// Write and rename, so that the file appears atomically.
	writeFileSync(`${path}.new`, String(delayMs));
	renameSync(`${path}.new`, path);
	process.kill(pid, syncDelaySignal);
	await cluster.waitUntil(`replica ${id} has read the delay of its syncs`, () => !existsSync(path));
}
