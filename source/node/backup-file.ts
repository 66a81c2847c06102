/**
 * The file that `backup` writes, and that an upgrade leaves behind. It holds a line with the hash of a snapshot,
 * and then that snapshot.
 */

import {dirname, join, sep} from 'node:path';
import {messageOf, UsageError} from '../common/errors.ts';
import {adviceFor, codeOf, unlessMissing} from '../common/system-errors.ts';
import {type Disk, type Host, randomId, writeDurably} from '../replication/index.ts';
import {abortedError, backupFailed, refusal} from './node-errors.ts';
import {hashOf} from './snapshot-fetcher.ts';
import {NodeError} from './types.ts';

/** The start of every such file, up to the first key of the snapshot's header. */
const startPattern = /^[\da-f]{64}\n\{"slot":/;
const startBytes = 128;

/** Returns the content of the file for a snapshot. */
export const encodeBackup = (snapshot: Buffer): Buffer =>
	Buffer.concat([Buffer.from(`${hashOf(snapshot)}\n`), snapshot]);

/** Returns whether the path leads to a file that starts like a backup. The rest may be damaged. */
export async function isBackupFile(disk: Disk, path: string): Promise<boolean> {
	try {
		const start = await disk.readRange(await disk.realPath(path), 0, startBytes);
		return startPattern.test(start.toString('latin1'));
	} catch (error) {
		// A directory or another special file causes a UsageError.
		if (error instanceof UsageError || isMissingPath(error)) return false;
		throw error;
	}
}

/** Resolves with the snapshot in a backup. Rejects if the file is damaged. */
export async function readBackupFile(disk: Disk, path: string): Promise<Buffer> {
	const content = await disk.read(await disk.realPath(path));
	const lineEnd = content.indexOf('\n');
	const snapshot = content.subarray(lineEnd + 1);
	if (content.toString('utf8', 0, lineEnd) !== hashOf(snapshot))
		throw refusal('STORAGE_LOST', `${path} is damaged: recover from another backup, or from another node`);
	return snapshot;
}

/**
 * Rejects unless the absolute `path` is free, and in an existing directory outside the node's `storage`, where
 * the node would delete or replace files as it sees fit.
 */
export async function checkBackupPath(disk: Disk, path: string, storage: string): Promise<void> {
	const directory = await disk.realPath(dirname(path));
	const own = (await unlessMissing(disk.realPath(storage))) ?? storage;
	if (`${directory}${sep}`.startsWith(`${own}${sep}`))
		throw backupFailed(path, `${storage} is reserved for the node's own files: choose a path outside it`);
	if (await disk.exists(path)) throw pathTaken(path);
}

/**
 * Writes a backup durably, with mode 0600. It gets its name only when it is complete, and never replaces another
 * file. A failure leaves no file, but a crash may leave the unfinished one.
 */
export async function writeBackupFile(
	host: Host,
	path: string,
	snapshot: Buffer,
	signal: AbortSignal | undefined,
): Promise<void> {
	const {disk} = host;
	// A random name belongs to no other call, and other users of the directory cannot prepare a file for it.
	const unfinished = join(dirname(path), `.unfinished-${randomId(host)}`);
	let created = unfinished;
	try {
		await writeDurably(unfinished, encodeBackup(snapshot), disk);
		if (signal?.aborted) throw abortedError(signal, 'not applied');
		if (!(await disk.renameUnlessTaken(unfinished, path))) throw pathTaken(path);
		created = path;
		await disk.syncDirectory(dirname(path));
	} catch (error) {
		await disk.unlink(created).catch(() => {});
		throw error;
	}
}

/** Converts a system error during a backup to a NodeError with advice. */
export function toBackupError(path: string, error: unknown): NodeError {
	if (error instanceof NodeError) return error;
	const problem = isMissingPath(error)
		? `there is no directory ${dirname(path)}: create it`
		: `${messageOf(error)}: ${adviceFor(error)}`;
	return backupFailed(path, `${problem}, or choose another path`, {cause: error});
}

const pathTaken = (path: string): NodeError => backupFailed(path, 'it already exists: choose a new name');

const isMissingPath = (error: unknown): boolean => codeOf(error) === 'ENOENT' || codeOf(error) === 'ENOTDIR';
