import {existsSync} from 'node:fs';
import {lchown, readdir, rm, stat} from 'node:fs/promises';
import {dirname, join, resolve} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {codeOf} from '../../common/system-errors.ts';
import {
	createPrivateDirectory,
	ensureDataDirectory,
	lockName,
	lostAndFound,
	systemDisk,
	waitForLock,
} from '../../replication/index.ts';
import {secretPath} from '../directory/cluster-secret.ts';
import {moveClusterInto, restoringName} from '../directory/founding.ts';

/**
 * Fills an empty or missing DATA with the cluster that `create` writes into the directory that it is given. DATA itself is
 * never replaced, because it may be a mount point or a link, or have a parent that this user cannot write to. The secret
 * arrives last, so after a crash no replica starts there, and this can be called again.
 *
 * Rejects with the result of `inUse` if DATA has other content.
 */
export async function fillNewDirectory<Result>(
	data: string,
	inUse: () => UserError,
	create: (unfinished: string) => Promise<Result>,
): Promise<Result> {
	const didExist = existsSync(data);
	if (didExist && !(await findLeftovers(data))) throw inUse();
	await ensureDataDirectory(data);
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
		await keepOwner(data);
		await moveClusterInto(data, unfinished);
		if (!didExist) await systemDisk.syncDirectory(dirname(resolve(data)));
		return result;
	} finally {
		await unlock();
	}
}

/** Resolves with what an interrupted restore has left, in the order of removal; undefined if DATA holds anything else. */
async function findLeftovers(data: string): Promise<readonly string[] | undefined> {
	const all = await readdir(data).catch((error: unknown) => {
		if (codeOf(error) !== 'ENOTDIR') throw error;
	});
	const names = all?.filter(name => name !== lostAndFound && name !== lockName);
	const wasMoving = existsSync(secretPath({data: join(data, restoringName)}));
	// A start that was refused meanwhile has left its lock and its log.
	const isLeftover = (name: string) =>
		[restoringName, 'starting', 'replicas.log'].includes(name) ||
		(wasMoving && /^replica(?:s|-\d+)$/.test(name));
	return names?.every(isLeftover) ? names.sort().reverse() : undefined;
}

/** If root fills the directory of another user, such as that of a service, the files belong to that user. */
async function keepOwner(data: string): Promise<void> {
	const {uid, gid} = await stat(data);
	if (process.getuid?.() !== 0 || uid === 0) return;
	for (const name of await readdir(data, {recursive: true}))
		if (!name.startsWith(lostAndFound)) await lchown(join(data, name), uid, gid);
}
