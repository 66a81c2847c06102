import {existsSync} from 'node:fs';
import {rename, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {stateLost, UserError} from '../../common/errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {lockDirectory, type Unlock, whileLocked} from '../../replication/disk/directory-lock.ts';
import {writeAtomically} from '../../replication/disk/file-system.ts';
import {takeLease} from '../../replication/disk/lease.ts';
import {isPrivateDirectory} from '../../replication/disk/private-files.ts';
import {
	checkReplicaIdentity,
	newStorageId,
	type ReplicaIdentity,
	readReplicaIdentity,
} from '../../replication/disk/replica-identity.ts';
import {createStorage} from '../../replication/journal/create-storage.ts';
import {clusterIdOf} from '../../replication/wire/authentication.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {type ClusterSecret, readSecret, secretPath} from './cluster-secret.ts';
import {replicaIds, replicaPath, writeProcessFile} from './process-file.ts';

/** DATA/replica-ID, locked by this process. */
export type ReplicaDirectory = {
	readonly secret: ClusterSecret;
	readonly clusterId: string;
	readonly storageId: string;
	readonly path: string;
	readonly unlock: Unlock;
	/** Rejects with a UserError if another machine begins to use the directory. */
	readonly lost: Promise<never>;
} & ReplicaPaths;

/** The files in a replica directory, except `meta`. */
export type ReplicaPaths = {
	readonly journal: string;
	/** A cache of the state: see `writeStateCache`. The file may not exist. */
	readonly snapshot: string;
	readonly chatLog: string;
	/** See `writeRedactions`. The file may not exist. */
	readonly redactions: string;
	readonly journalLengths: string;
	/** The file may not exist. */
	readonly readMarks: string;
};

type ReplicaDirectoryOptions = {
	readonly dataDirectory: string;
	readonly id: ReplicaId;
	readonly log?: (line: string) => void;
};

/** An empty file beside the directory, from its first use on. */
export const markerPath = (data: string, id: ReplicaId): string => `${replicaPath(data, id)}.used`;

export const replicaPaths = (directory: string): ReplicaPaths => ({
	journal: join(directory, 'journal'),
	snapshot: join(directory, 'snapshot'),
	chatLog: join(directory, 'chat.log'),
	redactions: join(directory, 'redactions'),
	journalLengths: join(directory, 'peers'),
	readMarks: join(directory, 'read-marks'),
});

/**
 * Opens and locks the storage of a replica. If the replica has never run on this machine, creates storage without a
 * vote. Rejects with a UserError if the storage is lost, is in use, or belongs to another replica or cluster.
 */
export async function openReplicaDirectory(options: ReplicaDirectoryOptions): Promise<ReplicaDirectory> {
	const {dataDirectory, id, log = () => {}} = options;
	const {secret, expected} = await readExpectedIdentity(options);
	const path = replicaPath(dataDirectory, id);
	const directory = await whileLocked(dataDirectory, async () => {
		const marker = markerPath(dataDirectory, id);
		if (!(await isPrivateDirectory(path))) {
			if (existsSync(marker)) throw stateLost(`${path} is gone (is its disk mounted?)`);
			await refuseOtherCluster(dataDirectory, expected);
			await createStorage(chatValues, path, {...expected, storageId: newStorageId()});
		}

		const unlock = await lockDirectory(path);
		if (!unlock) throw new UserError(`${path} is in use by another process: replica ${id} runs already`);
		try {
			const identity = await readReplicaIdentity(path);
			checkReplicaIdentity(path, identity, expected);
			const paths = replicaPaths(path);
			if (!existsSync(paths.journal)) throw stateLost(`${paths.journal} is gone`);
			if (!existsSync(marker)) await writeAtomically(marker, '');
			await writeProcessFile(path);
			return {secret, clusterId: expected.cluster, storageId: identity.storageId, path, ...paths, unlock};
		} catch (error) {
			await unlock();
			throw error;
		}
	});
	// The other replicas of this machine do not wait for this.
	const lease = await takeLease(path, log).catch(async (error: unknown) => {
		await directory.unlock();
		throw error;
	});
	if (!lease) {
		await directory.unlock();
		throw new UserError(`${path} is in use by another machine: replica ${id} runs there already`);
	}

	const release = () => lease.release().finally(directory.unlock);
	return {...directory, lost: lease.lost, unlock: release};
}

/**
 * Sets the storage of a replica aside, and creates another without a vote. Storage that has never been used stays, and so
 * does that of a replica that is running. `setAside`: the new path of the old storage, if there was any.
 */
export async function replaceStorage(
	options: ReplicaDirectoryOptions,
): Promise<{readonly setAside: string | undefined} | 'inUse'> {
	const {dataDirectory, id, log = () => {}} = options;
	const {expected} = await readExpectedIdentity(options);
	return whileLocked(dataDirectory, async () => {
		const path = replicaPath(dataDirectory, id);
		const isUnused = !existsSync(markerPath(dataDirectory, id)) && existsSync(join(path, 'meta'));
		if (isUnused) return {setAside: undefined};
		let setAside: string | undefined;
		if (await isPrivateDirectory(path)) {
			const unlock = await lockDirectory(path);
			const lease = unlock && (await takeLease(path, log));
			await lease?.release();
			if (lease) {
				setAside = unusedPath(`${path}.lost`);
				await rename(path, setAside);
			}

			await unlock?.();
			if (!lease) return 'inUse';
		}

		await createStorage(chatValues, path, {...expected, storageId: newStorageId()});
		await rm(markerPath(dataDirectory, id), {force: true});
		return {setAside};
	});
}

type ExpectedIdentity = Omit<ReplicaIdentity, 'storageId'>;

async function readExpectedIdentity({dataDirectory, id}: ReplicaDirectoryOptions) {
	const secret = await readSecret(dataDirectory);
	if (!secret)
		throw new UserError(
			`there is no ${secretPath(dataDirectory)}: name the directory of the replicas with --data, or put the secret of the cluster there first`,
			2,
		);
	const expected: ExpectedIdentity = {cluster: clusterIdOf(secret), id};
	return {secret, expected};
}

/** Before anything is created for another cluster.json. */
async function refuseOtherCluster(data: string, expected: ExpectedIdentity): Promise<void> {
	for (const id of await replicaIds(data)) {
		const path = replicaPath(data, id);
		const identity = await readReplicaIdentity(path).catch(() => undefined);
		if (identity) checkReplicaIdentity(path, identity, {...expected, id: identity.id});
	}
}

function unusedPath(base: string): string {
	let number = 1;
	while (existsSync(`${base}-${number}`)) number++;
	return `${base}-${number}`;
}
