import {join} from 'node:path';
import {StorageError, storageLostError, UsageError, UserError} from '../../../common/errors.ts';
import type {Unlock} from '../../../common/files/directory-lock.ts';
import type {Logger} from '../../../common/logger.ts';
import {isDiskError, isInaccessible} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import type {Disk, Host} from '../../../replication/index.ts';
import {
	checkReplicaIdentity,
	createStorage,
	randomId,
	readReplicaIdentity,
	systemDisk,
	systemHost,
	writeAtomically,
} from '../../../replication/index.ts';
import {
	type ClusterSecret,
	enrollAdvice,
	readSecret,
	secretPath,
} from '../../model/configuration/cluster-secret.ts';
import {clusterIdOf} from '../../model/protocol/authentication.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import type {ReplicaPaths} from './paths.ts';
import {markerPath, migrateChatLog, newChatLogPath, replicaIds, replicaPath, replicaPaths} from './paths.ts';

/** A replica's storage directory (DATA/replica-ID), locked by this process. */
export type ReplicaDirectory = {
	readonly secret: ClusterSecret;
	readonly clusterId: string;
	readonly storageId: string;
	readonly path: string;
	readonly unlock: Unlock;
	/** Rejects with a UserError if another machine takes over the directory's lease. */
	readonly lost: Promise<never>;
} & ReplicaPaths;

type ReplicaDirectoryOptions = {
	readonly dataDirectory: string;
	/** See `SecretLocation`. */
	readonly secretFile?: string | undefined;
	readonly id: ReplicaId;
	readonly log?: Logger;
	/** The source of disk access and randomness. Default: the real system. */
	readonly host?: Host;
};

/**
 * Opens and locks a replica's storage, creating non-voting storage if the replica has never run here. Rejects
 * with a UserError if the storage is lost, is in use, or belongs to another replica or cluster.
 */
export async function openReplicaDirectory(
	options: ReplicaDirectoryOptions & {
		/** Called once the replica directory is locked, while the data directory still is. */
		onLocked?(path: string): Promise<void>;
	},
): Promise<ReplicaDirectory> {
	const {dataDirectory, id, log = () => {}, host = systemHost} = options;
	const {disk} = host;
	const {secret, expected} = await readExpectedIdentity(disk, options);
	const path = replicaPath(dataDirectory, id);
	const directory = await disk.withLock(dataDirectory, async () => {
		const marker = markerPath(dataDirectory, id);
		if (!(await disk.isPrivateDirectory(path))) {
			if (await disk.exists(marker)) throw storageLostError(`${path} is missing (is its disk mounted?)`);
			await checkStorageCluster(disk, dataDirectory, expected.cluster);
			await createStorage(disk, chatValues, path, {...expected, storageId: randomId(host)});
		}

		const unlock = await disk.lock(path);
		if (!unlock)
			throw new UserError(`${path} is in use by another process: replica ${id} is already running`);
		try {
			const identity = await readReplicaIdentity(path, disk);
			checkReplicaIdentity(path, identity, expected);
			const paths = {...replicaPaths(path), chatLog: newChatLogPath(path)};
			if (!(await disk.exists(paths.journal))) throw storageLostError(`${paths.journal} is missing`);
			// An earlier start may have crashed before the data directory was fsynced.
			if (await disk.exists(marker)) await disk.syncDirectory(dataDirectory);
			else await writeAtomically(marker, '', disk);
			await options.onLocked?.(path);
			return {secret, clusterId: expected.cluster, storageId: identity.storageId, path, ...paths, unlock};
		} catch (error) {
			await unlock();
			throw error;
		}
	});
	// Acquire the lease outside the data directory's lock, so that a wait does not block other local replicas.
	const lease = await disk.lease(path, log).catch(async (error: unknown) => {
		await directory.unlock();
		throw error;
	});
	if (!lease) {
		await directory.unlock();
		throw new UserError(`${path} is in use by another machine: replica ${id} is already running there`);
	}

	const release = () => lease.release().finally(directory.unlock);
	await migrateChatLog(path, disk).catch(async (error: unknown) => {
		await release();
		throw error;
	});
	return {...directory, lost: lease.lost, unlock: release};
}

/**
 * Moves a replica's storage aside and creates new, non-voting storage. Storage that was never used is kept.
 * Resolves with the old storage's new path in `setAside`, or with 'inUse' if the replica is running.
 */
export async function replaceStorage(
	options: ReplicaDirectoryOptions,
): Promise<{readonly setAside: string | undefined} | 'inUse'> {
	const {dataDirectory, id, log = () => {}, host = systemHost} = options;
	const {disk} = host;
	const {expected} = await readExpectedIdentity(disk, options);
	return disk.withLock(dataDirectory, async () => {
		const path = replicaPath(dataDirectory, id);
		if (await isUnused(disk, dataDirectory, id)) return {setAside: undefined};
		let setAside: string | undefined;
		if (await disk.isPrivateDirectory(path)) {
			const unlock = await disk.lock(path).catch(skipUnreadableLock);
			const lease = unlock && (await disk.lease(path, log));
			await lease?.release();
			if (lease) {
				setAside = await unusedPath(disk, `${path}.lost`);
				await disk.rename(path, setAside);
			}

			await unlock?.();
			if (!lease) return 'inUse';
		}

		await createStorage(disk, chatValues, path, {...expected, storageId: randomId(host)});
		await disk.removeAll(markerPath(dataDirectory, id));
		return {setAside};
	});
}

/** Whether a replica has storage with which it has never started. */
const isUnused = async (disk: Disk, data: string, id: ReplicaId): Promise<boolean> =>
	!(await disk.exists(markerPath(data, id))) &&
	(await disk.exists(join(replicaPath(data, id), 'meta')).catch(() => false));

/**
 * Lets a directory be set aside although its lock cannot be opened. A replica that still runs there stops
 * when it notices the move, but until then it may write files such as `peers` into the new storage.
 */
function skipUnreadableLock(error: unknown): Unlock {
	if (!isDiskError(error) && !isInaccessible(error)) throw error;
	return async () => {};
}

/** Throws a StorageError if any storage has another format. Other problems are left to their replica. */
export async function refuseOtherVersion(data: string): Promise<void> {
	for (const id of await replicaIds(systemDisk, data).catch(() => []))
		await refuseOtherFormat(replicaPath(data, id));
}

/** Like `refuseOtherVersion`, for the directory of one replica. */
export async function refuseOtherFormat(directory: string): Promise<void> {
	await readReplicaIdentity(directory, systemDisk).catch((error: unknown) => {
		if (error instanceof StorageError && error.kind === 'otherVersion') throw error;
	});
}

async function readExpectedIdentity(disk: Disk, {dataDirectory, secretFile, id}: ReplicaDirectoryOptions) {
	const location = {data: dataDirectory, secretFile};
	const secret = await readSecret(location, disk);
	if (!secret)
		throw new UsageError(
			`there is no ${secretPath(location)}: specify the replicas' directory with --data and their cluster.json with --config, or ${enrollAdvice}`,
		);
	return {secret, expected: {cluster: clusterIdOf(secret), id}};
}

/** Rejects with a StorageError if the data directory holds storage of a different cluster. */
export async function checkStorageCluster(disk: Disk, data: string, cluster: string): Promise<void> {
	for (const id of await replicaIds(disk, data)) {
		const path = replicaPath(data, id);
		const identity = await readReplicaIdentity(path, disk).catch(() => undefined);
		if (identity) checkReplicaIdentity(path, identity, {cluster, id: identity.id});
	}
}

async function unusedPath(disk: Disk, base: string): Promise<string> {
	let number = 1;
	while (await disk.exists(`${base}-${number}`)) number++;
	return `${base}-${number}`;
}
