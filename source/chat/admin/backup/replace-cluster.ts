/**
 * Puts a new cluster in the place of the one in a data directory. The new one passes through three names in
 * the staging directory. It is built as `building`, which changes nothing else. From `complete` on, no
 * replica starts, and an interrupted replacement is finished instead of repeated. It becomes `moving` once
 * the old cluster is set aside.
 */

import {mkdir, realpath, rename, rm} from 'node:fs/promises';
import {dirname, join} from 'node:path';
import {UserError} from '../../../common/errors.ts';
import {isLocked, withLock} from '../../../common/files/directory-lock.ts';
import {isPresent, pathExists} from '../../../common/files/regular-file.ts';
import {isSystemError, unlessMissing} from '../../../common/system-errors.ts';
import {createPrivateDirectory, systemDisk} from '../../../replication/index.ts';
import {
	readSecretFile,
	type SecretLocation,
	secretPath,
	writeSecretFile,
} from '../../model/configuration/cluster-secret.ts';
import {
	createDataDirectory,
	isHalfReplaced,
	moveClusterInto,
	replacementPaths,
	restoringName,
} from '../../storage/directory/founding.ts';
import {refuseOtherUser} from '../../storage/directory/local-storage.ts';
import {replicaIds, replicaPath} from '../../storage/directory/paths.ts';
import {replicasInUse} from '../../storage/directory/process-file.ts';
import {refuseOtherOwner} from './new-directory.ts';
import {clusterIn, isSettingAside, setAside} from './set-aside.ts';

/** The files of the cluster that is replaced. `config` is the path of its cluster.json. */
type Target = SecretLocation & {readonly config: string};

/**
 * Replaces the stopped cluster in the data directory, if any, with the one that `create` writes into an empty
 * directory. If `create` rejects, the old cluster stays as it is. Rejects with a UserError if one of its
 * replicas is running.
 */
export const replaceCluster = <Result>(
	target: Target,
	create: (directory: string) => Promise<Result>,
): Promise<Result> =>
	whileStopped(target.data, async () => {
		const {data} = target;
		const staging = join(data, restoringName);
		const {building, complete} = replacementPaths(data);
		// This clears the staging directory of an interrupted call.
		await takeOver(target);
		await createPrivateDirectory(building);
		const result = await create(building).catch(async (error: unknown) => {
			await rm(staging, {recursive: true, force: true});
			throw error;
		});
		await advance(building, complete, data);
		await takeOver(target);
		return result;
	});

/**
 * Finishes a replacement that was interrupted after its new cluster was complete. Resolves with whether there
 * was one.
 */
export async function finishReplacement(target: Target): Promise<boolean> {
	if (!isHalfReplaced(target.data)) return false;
	await whileStopped(target.data, () => takeOver(target));
	return true;
}

/** Runs `change` under the lock of the data directory, which keeps replicas from starting. */
async function whileStopped<Result>(data: string, change: () => Promise<Result>): Promise<Result> {
	const stillRunning = (id: number) =>
		new UserError(`r${id} is still running from ${data}: stop the replicas on every machine, and try again`);
	if (isPresent(data)) await refuseOtherOwner(data);
	await refuseOtherUser(data);
	await createDataDirectory(data);
	const [running] = await replicasInUse(data);
	if (running !== undefined) throw stillRunning(running);
	return withLock(data, async () => {
		for (const id of await replicaIds(systemDisk, data))
			if (await isLocked(replicaPath(data, id)).catch(() => false)) throw stillRunning(id);
		return change();
	});
}

/** Moves a complete cluster into place, if there is one, and removes the staging directory. */
async function takeOver(target: Target): Promise<void> {
	const {data, config} = target;
	const staging = join(data, restoringName);
	const {complete, moving} = replacementPaths(data);
	if (!(await systemDisk.isPrivateDirectory(staging))) return;
	if (await systemDisk.isPrivateDirectory(complete)) {
		const hasStorage = (await replicaIds(systemDisk, data, '.used')).length > 0;
		if (hasStorage || isSettingAside(data) || pathExists(secretPath(target)))
			await setAside(target, config, await clusterIn(complete));
		await advance(complete, moving, data);
	}

	if ((await systemDisk.isPrivateDirectory(moving)) && pathExists(secretPath({data: moving}))) {
		await installSecret(moving, target);
		await moveClusterInto(data, moving);
	}

	await rm(staging, {recursive: true});
	await systemDisk.syncDirectory(data);
}

async function advance(from: string, to: string, data: string): Promise<void> {
	await rename(from, to);
	await systemDisk.syncDirectory(join(data, restoringName));
}

/**
 * Writes the new secret to a separate secret file. If that is read-only, as a mounted one is, it stays as it
 * is.
 */
async function installSecret(staged: string, {data, secretFile}: SecretLocation): Promise<void> {
	if (secretFile === undefined) return;
	const secret = (await readSecretFile({data: staged}))!;
	const path = (await unlessMissing(realpath(secretFile))) ?? secretFile;
	await mkdir(dirname(path), {recursive: true, mode: 0o700})
		.then(() => writeSecretFile({data, secretFile: path}, secret))
		.catch((error: unknown) => {
			if (!isSystemError(error)) throw error;
		});
}
