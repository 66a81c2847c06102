/**
 * The copy of the state from just before the last upgrade, which is all that is left of the data that a faulty
 * `upgrade` drops. The file holds a line with the hash of a snapshot, and then that snapshot.
 */

import {basename, join} from 'node:path';
import {type Disk, writeAtomically} from '../replication/index.ts';
import {refusal} from './node-errors.ts';
import {hashOf} from './snapshot-fetcher.ts';

/** A snapshot of the last slot before the cluster moved to `version`. */
export type UpgradeBackup = {readonly version: number; readonly snapshot: Buffer};

const namePrefix = 'before-version-';

/** Returns true if the path has the name of such a copy. */
export const isUpgradeBackup = (path: string): boolean => basename(path).startsWith(namePrefix);

/** Writes the copy durably into a storage directory, and then removes that of the previous upgrade. */
export async function writeUpgradeBackup(
	disk: Disk,
	directory: string,
	{version, snapshot}: UpgradeBackup,
): Promise<void> {
	const name = `${namePrefix}${version}`;
	const content = Buffer.concat([Buffer.from(`${hashOf(snapshot)}\n`), snapshot]);
	await writeAtomically(join(directory, name), content, disk);
	for (const other of await disk.list(directory))
		if (isUpgradeBackup(other) && other !== name) await disk.removeAll(join(directory, other));
}

/** Resolves with the snapshot in a copy. Rejects if the file is damaged. */
export async function readUpgradeBackup(disk: Disk, path: string): Promise<Buffer> {
	const content = await disk.read(path);
	const lineEnd = content.indexOf('\n');
	const snapshot = content.subarray(lineEnd + 1);
	if (content.toString('utf8', 0, lineEnd) !== hashOf(snapshot))
		throw refusal('STORAGE_LOST', `${path} is damaged: recover from the same file of another node`);
	return snapshot;
}
