import {readdir, rename, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {isLocal} from '../../common/local-address.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {whileLocked} from '../../replication/disk/directory-lock.ts';
import {syncDirectory} from '../../replication/disk/file-system.ts';
import {createPrivateDirectory, ensureDataDirectory} from '../../replication/disk/private-files.ts';
import {newStorageId} from '../../replication/disk/replica-identity.ts';
import {createStorage} from '../../replication/journal/create-storage.ts';
import {clusterIdOf} from '../../replication/wire/authentication.ts';
import type {ClusterConfig} from '../cluster.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {createVersionRequest} from '../state/log-version.ts';
import {type LogPoint, logStart} from '../state/log-walk.ts';
import type {JournalEntry} from '../state/types.ts';
import {type ClusterSecret, newSecret, readSecret, secretPath, writeSecret} from './cluster-secret.ts';
import {replicaPath} from './process-file.ts';

type Cluster = Pick<ClusterConfig, 'replicas'>;

/** Reads the secret. If there is none, and all replicas run on this machine, founds the cluster with all of them. */
export async function ensureFounded(data: string, cluster: Cluster): Promise<ClusterSecret> {
	const existing = await readSecret(data);
	if (existing) return existing;
	for (const {host} of cluster.replicas) {
		if (!(await isLocal(host)))
			throw new UserError(
				`no secret: run \`paxos-chat secret\` on one machine and copy ${secretPath(data)} to the others`,
				2,
			);
	}

	const voters = cluster.replicas.map(({id}) => id);
	await found(data, voters);
	const created = await readSecret(data);
	if (!created)
		throw new UserError(`${secretPath(data)} was removed while it was being created; start again`);
	return created;
}

/**
 * Founds a cluster: creates its secret, and the storage of its first voters, the only one that ever has a vote from the
 * start (rule R12). The secret is moved to its place last. So after a crash the next call goes on, or begins anew.
 * Resolves with false if there is a secret already.
 */
export async function found(data: string, voters: readonly ReplicaId[]): Promise<boolean> {
	await ensureDataDirectory(data);
	return whileLocked(data, async () => {
		if (await readSecret(data)) return false;
		const unfinished = join(data, 'founding');
		if (!(await readSecret(unfinished))) {
			if ((await readdir(data)).some(name => /^replica-\d/.test(name)))
				throw new UserError(
					`${secretPath(data)} is gone, but replicas here were started with it: put it back, from another machine of the cluster or a backup; if there is no copy, start a new cluster with another --data`,
					2,
				);
			await rm(unfinished, {recursive: true, force: true});
			await createPrivateDirectory(unfinished);
			await createCluster(unfinished, voters);
		}

		const names = await readdir(unfinished);
		for (const name of names
			.sort()
			.reverse()
			.filter(each => each !== 'secret'))
			await rename(join(unfinished, name), join(data, name));
		await syncDirectory(data);
		await rename(secretPath(unfinished), secretPath(data));
		await syncDirectory(data);
		await rm(unfinished, {recursive: true});
		return true;
	});
}

/**
 * Creates a secret, and the storage of its first voters. They are in the slot that follows `start` in their log, with its
 * version.
 */
export async function createCluster(
	data: string,
	ids: readonly ReplicaId[],
	start: LogPoint = logStart,
): Promise<void> {
	const secret = newSecret();
	const voters = ids.map(id => ({id, storageId: newStorageId()}));
	const first: JournalEntry = {
		type: 'decided',
		slot: start.slot + 1,
		value: {at: 0, requests: [createVersionRequest()], next: {epoch: 0, voters}},
	};
	const cluster = clusterIdOf(secret);
	await Promise.all(
		voters.map(voter =>
			createStorage(chatValues, replicaPath(data, voter.id), {...voter, cluster}, {start, entries: [first]}),
		),
	);
	await writeSecret(data, secret);
}
