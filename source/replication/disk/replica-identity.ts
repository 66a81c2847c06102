import {dirname, join} from 'node:path';
import {isCount, isRandomId} from '../../common/checks.ts';
import {StorageError, storageLostError} from '../../common/errors.ts';
import {attempt} from '../../common/system-errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {decodeChecksummed, encodeChecksummed} from './checksummed-json.ts';
import {type Disk, type FileOperations, writeAtomically} from './disk.ts';

/** The content of the file `meta`, which identifies the owner of a storage directory. */
export type ReplicaIdentity = {
	readonly cluster: string;
	readonly id: ReplicaId;
	/** The random id of this storage. The log records which storage of each replica may vote. */
	readonly storageId: string;
};

const format = 7;

export async function writeReplicaIdentity(
	directory: string,
	{cluster, id, storageId}: ReplicaIdentity,
	files: FileOperations,
): Promise<void> {
	const text = encodeChecksummed({format, cluster, id, storageId});
	await writeAtomically(join(directory, 'meta'), text, files);
}

/** Reads `meta`. Rejects with a StorageError if it is missing, damaged or in another format. */
export async function readReplicaIdentity(
	directory: string,
	disk: Pick<Disk, 'readPrivateFile'>,
): Promise<ReplicaIdentity> {
	const path = join(directory, 'meta');
	const file = await disk.readPrivateFile(path);
	if (!file) throw storageLostError(`${path} is missing, so the owner of ${directory} is unknown`);
	if (hasOtherFormat(file.text))
		throw new StorageError(
			'otherVersion',
			`${dirname(directory)} was written by another version of this program`,
		);
	const identity = decode(file.text);
	if (!identity) throw storageLostError(`${path} is damaged, or in an unknown format`);
	return identity;
}

export function checkReplicaIdentity(
	directory: string,
	found: ReplicaIdentity,
	expected: Omit<ReplicaIdentity, 'storageId'>,
): void {
	const {cluster, id} = expected;
	if (found.cluster !== cluster)
		throw new StorageError('otherCluster', `${directory} belongs to another cluster`);
	if (found.id !== id)
		throw new StorageError(
			'otherReplica',
			`${directory} is the storage of replica ${found.id}, not of replica ${id}`,
		);
}

function decode(text: string): ReplicaIdentity | undefined {
	const {format: written, cluster, id, storageId} = decodeChecksummed(text) ?? {};
	if (!isCount(written) || typeof cluster !== 'string') return undefined;
	if (!isCount(id) || !isRandomId(storageId)) return undefined;
	return {cluster, id, storageId};
}

/** Returns whether the file is intact but has another format. Early formats had no checksum. */
function hasOtherFormat(text: string): boolean {
	const found = attempt(() => JSON.parse(text)) ?? {};
	const isIntact = found.checksum === undefined || decodeChecksummed(text) !== undefined;
	return isIntact && isCount(found.format) && found.format !== format;
}
