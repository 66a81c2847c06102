import {randomBytes} from 'node:crypto';
import {dirname, join} from 'node:path';
import {isCount, isStorageId} from '../../common/checks.ts';
import {stateLost, UserError} from '../../common/errors.ts';
import {programName} from '../../common/program-name.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {decodeChecksummed, encodeChecksummed} from './checksummed-json.ts';
import {realFiles, writeAtomically} from './file-system.ts';
import {readPrivate} from './private-files.ts';

/** The file `meta` of a replica directory: to which replica the storage belongs. */
export type ReplicaIdentity = {
	readonly cluster: string;
	readonly id: ReplicaId;
	/** The log says which storage of a replica has a vote. */
	readonly storageId: string;
};

const format = 5;

export const newStorageId = (): string => randomBytes(16).toString('hex');

export async function writeReplicaIdentity(
	directory: string,
	{cluster, id, storageId}: ReplicaIdentity,
	files = realFiles,
): Promise<void> {
	const text = encodeChecksummed({format, cluster, id, storageId});
	await writeAtomically(join(directory, 'meta'), text, files);
}

/** Rejects with a UserError if the file is missing, damaged or of another version. */
export async function readReplicaIdentity(directory: string, read = readPrivate): Promise<ReplicaIdentity> {
	const path = join(directory, 'meta');
	const file = await read(path);
	if (!file) throw stateLost(`${path} is missing: it named the replica to which ${directory} belongs`);
	if (isOfOtherVersion(file.text))
		throw new UserError(
			`${dirname(directory)} was written by another version of paxos-chat: to keep its messages, rename it, and run \`${programName} restore\` with the new name`,
			2,
		);
	const identity = decode(file.text);
	if (!identity) throw stateLost(`${path} is damaged, or of a kind that this version does not know`);
	return identity;
}

/** Throws a UserError if the storage belongs to another replica or cluster. */
export function checkReplicaIdentity(
	directory: string,
	found: ReplicaIdentity,
	expected: Omit<ReplicaIdentity, 'storageId'>,
): void {
	const {cluster, id} = expected;
	const refuse = (reason: string, next = '') =>
		new UserError(`${directory} ${reason}: ${next}choose another --data`, 2);
	if (found.cluster !== cluster)
		throw refuse('belongs to another cluster than the secret beside it', 'put back the right secret, or ');
	if (found.id !== id) throw refuse(`is the storage of replica ${found.id}, not of replica ${id}`);
}

function decode(text: string): ReplicaIdentity | undefined {
	const {format: written, cluster, id, storageId} = decodeChecksummed(text) ?? {};
	if (!isCount(written) || typeof cluster !== 'string') return undefined;
	if (!isCount(id) || !isStorageId(storageId)) return undefined;
	return {cluster, id, storageId};
}

/** The first versions wrote no checksum. */
function isOfOtherVersion(text: string): boolean {
	try {
		const found = JSON.parse(text);
		const isIntact = found.checksum === undefined || decodeChecksummed(text) !== undefined;
		return isIntact && isCount(found.format) && found.format !== format;
	} catch {
		return false;
	}
}
