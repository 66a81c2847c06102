import {join} from 'node:path';
import type {LockOptions} from '../common/files/directory-lock.ts';
import type {Logger} from '../common/logger.ts';
import type {Disk, Host, LockedDirectory, ReplicaIdentity} from '../replication/index.ts';
import {createStorage, randomId} from '../replication/index.ts';
import {refusal} from './node-errors.ts';
import type {NodeOptions} from './options.ts';
import {nodeCodecs} from './requests.ts';
import {SnapshotFiles} from './snapshots/snapshot-files.ts';
import {NodeState} from './state/node-state.ts';
import {versionsOf} from './versions.ts';

/** Returns the subdirectory of the application's directory that holds the journal and the snapshots. */
export const storagePath = (directory: string): string => join(directory, 'node');

/** Locks and leases the application's directory. The `path` of the result is its `storagePath`. */
export async function lockNodeDirectory(
	disk: Disk,
	directory: string,
	log: Logger,
	options?: LockOptions,
): Promise<LockedDirectory> {
	await disk.ensurePrivateDirectory(directory);
	const unlock = await disk.lock(directory, options);
	if (!unlock) throw refusal('DIRECTORY_IN_USE', `${directory} is in use by another process`);
	const lease = await disk.lease(directory, log).catch(async (error: unknown) => {
		await unlock();
		throw error;
	});
	if (!lease) {
		await unlock();
		throw refusal('DIRECTORY_IN_USE', `${directory} is in use by another machine`);
	}

	// A failed start may unlock twice, and by then the lease may belong to the next process.
	let unlocking: Promise<void> | undefined;
	return {
		path: storagePath(directory),
		unlock() {
			unlocking ??= lease.release().finally(unlock);
			return unlocking;
		},
		lost: lease.lost,
	};
}

/** Creates a new cluster's storage, whose first slot makes this node the only member and voter. */
export async function foundCluster(
	host: Host,
	path: string,
	application: NodeOptions<unknown, unknown, unknown>,
): Promise<ReplicaIdentity> {
	const identity = {cluster: randomId(host), id: 0, storageId: randomId(host)};
	const {id, storageId} = identity;
	const {latest: version} = versionsOf(application);
	const change = {join: {address: application.address, storageId, nextId: id, version}};
	const founder = {node: id, run: 0, sequence: 1, answered: 0, change};
	const state = new NodeState(application);
	state.apply(1, {at: 0, requests: [founder], next: {epoch: 0, voters: [{id, storageId}]}});
	await createFounderStorage(host, path, identity, state);
	return identity;
}

/**
 * Creates storage whose log starts after a snapshot of `state`. Every node therefore calls `restore` before
 * `apply`, which makes the application's initial in-memory state irrelevant.
 */
export function createFounderStorage(
	host: Host,
	path: string,
	identity: ReplicaIdentity,
	state: NodeState,
): Promise<void> {
	return createStorage(host.disk, nodeCodecs.values, path, identity, async directory => ({
		start: await new SnapshotFiles(host, directory).write(state.appliedSlot, state.encode()),
		entries: [],
	}));
}
