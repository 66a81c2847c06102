import {existsSync} from 'node:fs';
import {join} from 'node:path';
import {logStart} from '../chat/state/log-walk.ts';
import {UserError} from '../common/errors.ts';
import {lockDirectory} from '../replication/disk/directory-lock.ts';
import {takeLease} from '../replication/disk/lease.ts';
import {ensureDataDirectory} from '../replication/disk/private-files.ts';
import {
	newStorageId,
	type ReplicaIdentity,
	readReplicaIdentity,
} from '../replication/disk/replica-identity.ts';
import {createStorage} from '../replication/journal/create-storage.ts';
import {nodeValues} from './requests.ts';

/** The directory of a node, which no other process uses. */
export type NodeDirectory = {
	/** With the journal and the snapshots. */
	readonly path: string;
	readonly unlock: () => Promise<void>;
	/** Rejects if another machine begins to use the directory. */
	readonly lost: Promise<never>;
};

export async function lockNodeDirectory(
	directory: string,
	log: (line: string) => void,
): Promise<NodeDirectory> {
	await ensureDataDirectory(directory);
	const unlock = await lockDirectory(directory);
	if (!unlock) throw new UserError(`${directory} is in use by another process`);
	const lease = await takeLease(directory, log);
	if (!lease) {
		await unlock();
		throw new UserError(`${directory} is in use by another machine`);
	}

	return {
		path: join(directory, 'node'),
		unlock: () => lease.release().finally(unlock),
		lost: lease.lost,
	};
}

/** Undefined if the node has never run here. */
export const readIdentity = async (path: string): Promise<ReplicaIdentity | undefined> =>
	existsSync(path) ? readReplicaIdentity(path) : undefined;

/** Founds a cluster with one voter. It is in the first slot of the log, and so is its address. */
export async function foundCluster(path: string, address: string): Promise<ReplicaIdentity> {
	const identity = {cluster: newStorageId(), id: 0, storageId: newStorageId()};
	const {id, storageId} = identity;
	const founder = {node: id, run: 0, sequence: 1, answered: 0, change: {join: {address, storageId}}};
	const value = {at: 0, requests: [founder], next: {epoch: 0, voters: [{id, storageId}]}};
	await createStorage(nodeValues, path, identity, {
		start: logStart,
		entries: [{type: 'decided', slot: 1, value}],
	});
	return identity;
}
