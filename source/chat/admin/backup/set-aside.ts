/** Makes room for another cluster in a data directory, without deleting anything. */

import {readdir, rename} from 'node:fs/promises';
import {basename, dirname, join} from 'node:path';
import {isPresent} from '../../../common/files/regular-file.ts';
import {countOf} from '../../../common/text/count-of.ts';
import {localTime} from '../../../common/text/local-time.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {
	createPrivateDirectory,
	readMountedFile,
	readReplicaIdentity,
	systemDisk,
	writeAtomically,
} from '../../../replication/index.ts';
import {type SecretLocation, secretPath} from '../../model/configuration/cluster-secret.ts';
import {knownReplicasPath} from '../../model/configuration/known-replicas.ts';
import {findChatLog, replicaIds, replicaPath} from '../../storage/directory/paths.ts';
import {extentOf, type MessageStamp, messagesNear} from '../../storage/log/log-ends.ts';
import {originPath, readOrigin} from './origin.ts';

/** The directory that collects the files. It gets its dated name when it is complete. */
const collectorPath = (data: string): string => join(data, 'former.unfinished');

/** The file in a former directory that has the id of the cluster which replaced it. */
const successorPath = (former: string): string => join(former, 'replaced-by');

/** Whether a call of `setAside` was interrupted, so that it must be repeated even if no storage is left. */
export const isSettingAside = (data: string): boolean => isPresent(collectorPath(data));

/**
 * Moves a stopped cluster's files into a new directory `former-DATE` inside the data directory, which may be
 * a mount point, and resolves with its path. That directory also gets copies of the secret and of the file
 * `config`, so it can be restored like a backup. The caller holds the data directory's lock, and replaces the
 * two originals afterwards.
 *
 * `successor` is the id of the cluster that takes its place. With `ids`, only the storage of these replicas
 * is moved. After a crash, another call continues in the same directory.
 */
export async function setAside(
	location: SecretLocation,
	config: string,
	successor: string,
	ids?: readonly ReplicaId[],
): Promise<string> {
	const {data} = location;
	const collector = collectorPath(data);
	const names = await listFiles(data, ids);
	// A replica that was started after an interruption has made new files, which must not replace the collected
	// ones.
	if (names.some(name => isPresent(join(collector, name)))) await complete(data);
	if (!(await systemDisk.isPrivateDirectory(collector))) await createPrivateDirectory(collector);
	await systemDisk.syncDirectory(data);
	await writeAtomically(successorPath(collector), successor, systemDisk);
	await copyOnce(secretPath(location), secretPath({data: collector}));
	await copyOnce(config, join(collector, 'cluster.json'));
	for (const name of names) await rename(join(data, name), join(collector, name));
	return complete(data);
}

async function listSetAside(data: string): Promise<readonly string[]> {
	const names = (await readdir(data).catch(() => [])).filter(name => /^former-\d/.test(name));
	return names.sort().map(name => join(data, name));
}

/** Resolves with the paths of the directories into which `setAside` has moved storage. */
export async function listFormer(data: string): Promise<readonly string[]> {
	const paths = await listSetAside(data);
	const ids = await Promise.all(paths.map(path => replicaIds(systemDisk, path).catch(() => [])));
	return paths.filter((_, index) => ids[index]!.length > 0);
}

/** Resolves with the paths of the directories that `setAside` has made for the cluster with this id. */
export async function listReplacedBy(data: string, successor: string): Promise<readonly string[]> {
	const paths = await listSetAside(data);
	const ids = await Promise.all(
		paths.map(path => readMountedFile(successorPath(path)).catch(() => undefined)),
	);
	return paths.filter((_, index) => ids[index] === successor);
}

/**
 * Resolves with the id of the cluster that has storage in a data directory. Rejects if there is no readable
 * storage.
 */
export async function clusterIn(data: string): Promise<string> {
	const [id = 0] = await replicaIds(systemDisk, data);
	return (await readReplicaIdentity(replicaPath(data, id), systemDisk)).cluster;
}

/**
 * Resolves with the directory that has the storage which the chat in `data` has replaced, if there is one.
 */
export async function findReplaced(data: string): Promise<string | undefined> {
	const replaced = await clusterIn(data).then(
		cluster => listReplacedBy(data, cluster),
		(): readonly string[] => [],
	);
	return (await listFormer(data)).findLast(path => replaced.includes(path));
}

/**
 * Resolves with the last messages in the longest log of these replicas, and with the number of all its
 * messages.
 */
async function tailOf(data: string, ids?: readonly ReplicaId[]) {
	let longest = {tail: [] as readonly MessageStamp[], end: 0, count: 0};
	for (const id of ids ?? (await replicaIds(systemDisk, data)))
		try {
			const path = await findChatLog(replicaPath(data, id));
			const {last, count} = await extentOf(path);
			if (last && last.position > longest.end)
				longest = {tail: await messagesNear('last', path), end: last.position, count};
		} catch {
			// A log that cannot be read has nothing to count.
		}

	return longest;
}

/** Resolves with the position of the last message that one of these stopped replicas has, or with 0. */
export const lastPositionIn = async (data: string, ids: readonly ReplicaId[]): Promise<number> =>
	(await tailOf(data, ids)).end;

/**
 * Tells the user where `setAside` has put the files. It never says that they can be deleted: a machine that
 * has missed a restore may have the only copy of a message, at a position that the new chat has used again.
 */
export async function describeFormer(former: string): Promise<string> {
	const data = dirname(former);
	if (!(await listFormer(data)).includes(former))
		return `the former secret and cluster.json are in ${former}`;
	const later = await countLater(former, data);
	const lacking = later > 0 ? `at least ${countOf(later, 'later message')}` : 'perhaps messages';
	return `the former chat is in ${former}, with any erased or dropped texts, and ${lacking} that the new chat lacks`;
}

/** Counts the messages in `former` that evidently came after the source of the chat in `data`. */
async function countLater(former: string, data: string): Promise<number> {
	const [{tail, end, count}, restored, {last}] = await Promise.all([
		tailOf(former),
		tailOf(data),
		readOrigin(data),
	]);
	if (!last) return 0;
	// After an earlier restore, the same position may hold another message, which its time gives away.
	const times = new Map(restored.tail.map(({position, at}) => [position, at]));
	const isLater = ({position, at}: MessageStamp) =>
		times.has(position) ? times.get(position) !== at : at > last.at;
	return Math.max(Math.min(count, end - last.position), tail.filter(isLater).length);
}

/**
 * Lists the files to move. A replica's directory precedes its marker, which keeps it from starting in
 * between.
 */
async function listFiles(data: string, ids: readonly ReplicaId[] | undefined): Promise<readonly string[]> {
	const shared = ids ? [] : [knownReplicasPath(data), originPath(data)].map(path => basename(path));
	const belongs = (name: string) => {
		const id = /^replica-(\d+)(?:\.|$)/.exec(name)?.[1];
		return id === undefined ? shared.includes(name) : (ids?.includes(Number(id)) ?? true);
	};
	return (await readdir(data)).filter(belongs).sort();
}

async function copyOnce(from: string, to: string): Promise<void> {
	const text = isPresent(to) ? undefined : await readMountedFile(from);
	if (text !== undefined) await writeAtomically(to, text, systemDisk);
}

/** Gives the collected files their final name, with the local date and time. */
async function complete(data: string): Promise<string> {
	const base = join(data, `former-${localTime(Date.now()).replace('T', '-').replaceAll(':', '')}`);
	let former = base;
	for (let number = 2; isPresent(former); number++) former = `${base}-${number}`;
	await systemDisk.syncDirectory(collectorPath(data));
	await rename(collectorPath(data), former);
	await systemDisk.syncDirectory(data);
	return former;
}
