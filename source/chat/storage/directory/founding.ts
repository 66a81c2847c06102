import {readdir, rename, rm, writeFile} from 'node:fs/promises';
import {join, resolve} from 'node:path';
import {UsageError, UserError} from '../../../common/errors.ts';
import {lockName, withLock} from '../../../common/files/directory-lock.ts';
import {isPresent, isSymbolicLink, pathExists} from '../../../common/files/regular-file.ts';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {programName} from '../../../program/program-name.ts';
import {
	createPrivateDirectory,
	ensureDataDirectory,
	systemDisk,
	systemHost,
} from '../../../replication/index.ts';
import type {ClusterConfig} from '../../model/configuration/cluster.ts';
import {
	type ClusterSecret,
	lostSecretAdvice,
	readSecret,
	type SecretLocation,
	secretPath,
} from '../../model/configuration/cluster-secret.ts';
import {createCluster} from './create-cluster.ts';

/** Name of the staging directory in which `restore` builds a cluster, inside the data directory. */
export const restoringName = '.unfinished';

/** Returns the successive paths of the cluster that `restore --replace` creates; see `replaceCluster`. */
export const replacementPaths = (data: string) => ({
	building: join(data, restoringName, 'building'),
	complete: join(data, restoringName, 'complete'),
	moving: join(data, restoringName, 'moving'),
});

/** Whether an interrupted `restore --replace` may have left a mix of two clusters in the data directory. */
export function isHalfReplaced(data: string): boolean {
	const {complete, moving} = replacementPaths(data);
	return [complete, moving].some(isPresent);
}

/** Throws a UserError if the data directory `isHalfReplaced`. */
export function refuseHalfReplaced(data: string): void {
	if (isHalfReplaced(data))
		throw new UsageError(`a restore into ${data} has not finished: run it again, with --replace`);
}

/** The file that keeps git from offering to commit a data directory, with its secret and all messages. */
export const gitIgnoreName = '.gitignore';

/** Like `ensureDataDirectory`, and hides a new directory from git. */
export async function createDataDirectory(data: string): Promise<boolean> {
	const isNew = await ensureDataDirectory(data);
	// A replica does not need the file.
	if (isNew) await writeFile(join(data, gitIgnoreName), '*\n', {flag: 'wx', mode: 0o600}).catch(() => {});
	return isNew;
}

/** Tells the user that a chat is new, since another working directory means another data directory. */
export const describeNewChat = (data: string): string => `created a new chat in ${resolve(data)}`;

type Cluster = Pick<ClusterConfig, 'replicas'>;

/**
 * Reads the cluster secret. If the data directory has none and all replicas have loopback addresses,
 * bootstraps the cluster first, which is safe because no other machine can have done so. Other clusters must
 * be bootstrapped explicitly, so the call rejects with a UserError. `log` is told of a new cluster.
 */
export async function ensureFounded(
	location: SecretLocation,
	cluster: Cluster,
	log: (line: string) => void = () => {},
): Promise<ClusterSecret> {
	const {data, secretFile} = location;
	refuseHalfReplaced(data);
	const existing = await readSecret(location);
	if (existing) return existing;
	const staging = join(data, restoringName);
	if (pathExists(staging))
		throw new UsageError(`a restore into ${data} has not finished: run it again, or delete ${staging}`);
	if (secretFile !== undefined)
		throw new UsageError(
			`there is no ${secretFile}: check the path, or, for a new cluster, create it with \`${programName} secret\` and the same --secret-file`,
		);
	if (!cluster.replicas.every(({host}) => isLoopback(host)))
		throw new UsageError(
			`there is no ${secretPath(location)}: run \`${programName} enroll --id ID\` with a ticket from another machine of the cluster; if none has the secret, run \`${programName} restore BACKUP\` on one of them, or \`${programName} secret\` for a new, empty chat`,
		);
	const voters = cluster.replicas.map(({id}) => id);
	if (await found(data, voters)) log(describeNewChat(data));
	const created = await readSecret({data});
	if (!created)
		throw new UserError(`${secretPath({data})} was removed while it was being created; start again`);
	return created;
}

/**
 * Bootstraps a cluster by creating its secret and the storage of its initial voters, the only storage that
 * starts out with a vote (rule R12). The secret is moved into place last, so after a crash the next call
 * resumes or starts over. Resolves with false if a secret already exists.
 */
export async function found(data: string, voters: readonly ReplicaId[]): Promise<boolean> {
	const unfinished = join(data, 'founding');
	if (isSymbolicLink(unfinished))
		throw new UsageError(
			`${unfinished} is a symbolic link, which could lead to another chat's files: remove it, or choose another --data`,
		);
	await createDataDirectory(data);
	return withLock(data, async () => {
		if (await readSecret({data})) return false;
		if (!(await readSecret({data: unfinished}))) {
			if ((await readdir(data)).some(name => /^replica-\d/.test(name)))
				throw new UsageError(
					`${secretPath({data})} is missing, but replicas here were started with it: ${lostSecretAdvice}`,
				);
			await rm(unfinished, {recursive: true, force: true});
			await createPrivateDirectory(unfinished);
			await createCluster(systemHost, unfinished, voters);
		}

		await moveClusterInto(data, unfinished);
		return true;
	});
}

/**
 * Moves a complete cluster from the staging directory `unfinished` into the data directory. The secret is
 * moved last, because no replica starts without it, so the call can be repeated after a crash.
 */
export async function moveClusterInto(data: string, unfinished: string): Promise<void> {
	const names = (await readdir(unfinished)).filter(name => name !== 'secret' && name !== lockName);
	for (const name of names.sort().reverse()) await rename(join(unfinished, name), join(data, name));
	await systemDisk.syncDirectory(data);
	await rename(secretPath({data: unfinished}), secretPath({data}));
	await systemDisk.syncDirectory(data);
	await rm(unfinished, {recursive: true});
}
