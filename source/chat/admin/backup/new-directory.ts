import {lstat, readdir, rm, stat} from 'node:fs/promises';
import {join, resolve} from 'node:path';
import {UsageError, UserError} from '../../../common/errors.ts';
import {lockName, waitForLock} from '../../../common/files/directory-lock.ts';
import {isPresent} from '../../../common/files/regular-file.ts';
import {codeOf} from '../../../common/system-errors.ts';
import {createPrivateDirectory, lostAndFound} from '../../../replication/index.ts';
import {secretPath} from '../../model/configuration/cluster-secret.ts';
import {
	createDataDirectory,
	gitIgnoreName,
	moveClusterInto,
	restoringName,
} from '../../storage/directory/founding.ts';

/**
 * Fills an empty or missing data directory with a cluster, which `create` writes into a staging directory.
 * The data directory itself is never replaced, because it may be a mount point or a symlink, or have a
 * read-only parent. The secret is moved in last, so after a crash no replica can start there and the call can
 * be repeated.
 *
 * Rejects with the result of `inUse` if the directory has other contents, and with a UserError if it is
 * another user's.
 */
export async function fillNewDirectory<Result>(
	data: string,
	inUse: () => UserError,
	create: (unfinished: string) => Promise<Result>,
): Promise<Result> {
	if (isPresent(data)) {
		await refuseOtherOwner(data);
		if (!(await findLeftovers(data))) throw inUse();
	}

	const didExist = !(await createDataDirectory(data));
	// Somebody may have made it in the meantime. A new one is not checked, because NFS may give it another
	// owner.
	if (didExist) await refuseOtherOwner(data);
	const unlock = await waitForLock(data);
	if (!unlock) throw new UserError(`${data} is being restored by another process`);
	try {
		const leftovers = await findLeftovers(data);
		if (!leftovers) throw inUse();
		for (const name of leftovers) await rm(join(data, name), {recursive: true});
		const unfinished = join(data, restoringName);
		await createPrivateDirectory(unfinished);
		const result = await create(unfinished).catch(async (error: unknown) => {
			await rm(didExist ? unfinished : data, {recursive: true, force: true});
			throw error;
		});
		await moveClusterInto(data, unfinished);
		return result;
	} finally {
		await unlock();
	}
}

/** Lists an interrupted restore's leftovers in removal order; undefined if there is anything else. */
async function findLeftovers(data: string): Promise<readonly string[] | undefined> {
	const all = await readdir(data).catch((error: unknown) => {
		if (codeOf(error) !== 'ENOTDIR') throw error;
	});
	const names = all?.filter(name => ![lostAndFound, lockName, gitIgnoreName].includes(name));
	const wasMoving = isPresent(secretPath({data: join(data, restoringName)}));
	// A failed attempt to start replicas in the meantime may have left its lock and log file.
	const isLeftover = (name: string) =>
		[restoringName, 'starting', 'replicas.log'].includes(name) ||
		(wasMoving && /^(?:cluster\.json|replicas|restored-from|replica-\d+)$/.test(name));
	return names?.every(isLeftover) ? names.sort().reverse() : undefined;
}

/**
 * Rejects with a UserError if another user, who could read or swap the files, owns the directory or the link
 * to it.
 */
export async function refuseOtherOwner(data: string): Promise<void> {
	for (const {uid} of [await lstat(resolve(data)), await stat(data)])
		if (uid !== 0 && uid !== process.getuid?.())
			throw new UsageError(
				`${data} belongs to user ${uid}, who would control the chat's files: run this as that user, or name a directory that does not exist yet`,
			);
}
