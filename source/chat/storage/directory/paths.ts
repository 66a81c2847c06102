import {basename, join} from 'node:path';
import {UsageError} from '../../../common/errors.ts';
import {unlessMissing} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {type Disk, journalPaths, systemDisk} from '../../../replication/index.ts';
import {replicaPath} from '../../model/configuration/replica-path.ts';

export {replicaPath};

/** Lists, in ascending order, the replicas that have a directory or a `replica-ID<suffix>` file in `data`. */
export async function replicaIds(disk: Disk, data: string, suffix = ''): Promise<readonly ReplicaId[]> {
	const names = (await unlessMissing(disk.list(data))) ?? [];
	const ids = names.flatMap(name => /^replica-(\d+)$/.exec(basename(name, suffix))?.[1] ?? []).map(Number);
	return [...new Set(ids)].sort((one, other) => one - other);
}

/**
 * Returns the path of the empty file that marks a replica's directory as used, so that its loss is detected.
 */
export const markerPath = (data: string, id: ReplicaId): string => `${replicaPath(data, id)}.used`;

/**
 * Returns the path of the empty file that marks the replica directory of a backup that may not be the current
 * chat.
 */
export const unconfirmedMarkPath = (directory: string): string => join(directory, 'unconfirmed');

/** Returns the path of a replica's chat log. In a directory that no replica has opened, use `findChatLog`. */
export const newChatLogPath = (directory: string): string => join(directory, 'chat.jsonl');

/**
 * Returns the path of a stored directory's chat log, which may not exist yet. Backups and stopped replicas of
 * log version 19 call it chat.log. Rejects with a UserError if both names exist.
 */
export async function findChatLog(directory: string, disk: Disk = systemDisk): Promise<string> {
	const path = newChatLogPath(directory);
	const formerPath = join(directory, 'chat.log');
	if (!(await disk.exists(formerPath))) return path;
	if (!(await disk.exists(path))) return formerPath;
	throw new UsageError(
		`${directory} has both chat.jsonl and chat.log, and only one can be its chat log: with the replica stopped, move the smaller one elsewhere (chat.jsonl if they are equal)`,
	);
}

/** Durably renames a chat.log to chat.jsonl. The caller must have the directory's lock and lease. */
export async function migrateChatLog(directory: string, disk: Disk): Promise<void> {
	const [found, path] = [await findChatLog(directory, disk), newChatLogPath(directory)];
	if (found === path) return;
	await disk.rename(found, path);
	await disk.syncDirectory(directory);
}

/** Returns the paths of the files whose names are the same in every replica directory. */
export const replicaPaths = (directory: string): Omit<ReplicaPaths, 'chatLog'> => ({
	...journalPaths(directory),
	snapshot: join(directory, 'snapshot'),
	redactions: join(directory, 'redactions'),
	readMarks: join(directory, 'read-marks'),
});

/** The files in a replica directory, except `meta`. */
export type ReplicaPaths = {
	readonly journal: string;
	/** A cache of the replicated state; see `writeStateCache`. May not exist. */
	readonly snapshot: string;
	readonly chatLog: string;
	/** The redactions applied to the chat log; see `appendRedactions`. May not exist. */
	readonly redactions: string;
	readonly journalLengths: string;
	/** The saved read marks; see `saveReadMarks`. May not exist. */
	readonly readMarks: string;
};

/** Returns the file that receives the output of replicas whose parent does not show it. */
export const replicasLogPath = (data: string): string => join(data, 'replicas.log');
