/**
 * The file that `backup` writes, and that an upgrade leaves behind. It holds a line with the hash of a
 * snapshot, and then that snapshot.
 */

import {UsageError} from '../../common/errors.ts';
import {isMissingPath} from '../../common/system-errors.ts';
import type {Disk} from '../../replication/index.ts';
import {refusal} from '../node-errors.ts';
import {hashOf} from './snapshot-fetcher.ts';

/** The start of every such file, in any format, up to the first key of the snapshot's header. */
const startPattern = /^[\da-f]{64}\n\{"/;
const startBytes = 128;

/** Returns the content of the file for a snapshot, in parts, which saves copying it. */
export const encodeBackup = (snapshot: Buffer): readonly Buffer[] => [
	Buffer.from(`${hashOf(snapshot)}\n`),
	snapshot,
];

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
