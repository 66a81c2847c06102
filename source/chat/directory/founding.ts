import {readdir, rename, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {isLocal} from '../../common/local-address.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {
	createPrivateDirectory,
	ensureDataDirectory,
	systemDisk,
	systemHost,
	withLock,
} from '../../replication/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import {type ClusterSecret, readSecret, secretPath} from './cluster-secret.ts';
import {createCluster} from './create-cluster.ts';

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
	return withLock(data, async () => {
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
			await createCluster(systemHost, unfinished, voters);
		}

		const names = await readdir(unfinished);
		for (const name of names
			.sort()
			.reverse()
			.filter(each => each !== 'secret'))
			await rename(join(unfinished, name), join(data, name));
		await systemDisk.syncDirectory(data);
		await rename(secretPath(unfinished), secretPath(data));
		await systemDisk.syncDirectory(data);
		await rm(unfinished, {recursive: true});
		return true;
	});
}
