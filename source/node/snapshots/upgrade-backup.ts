/**
 * The backup of the state from just before the last upgrade, which is all that is left of the data that a
 * faulty `upgrade` drops.
 */

import {join} from 'node:path';
import {type Disk, writeAtomically} from '../../replication/index.ts';
import {encodeBackup} from './backup-file.ts';

/** A snapshot of the last slot before the cluster moved to `version`. */
export type UpgradeBackup = {readonly version: number; readonly snapshot: Buffer};

const namePrefix = 'before-version-';

/** Writes the backup durably into a storage directory, and then removes that of the previous upgrade. */
export async function writeUpgradeBackup(
	disk: Disk,
	directory: string,
	{version, snapshot}: UpgradeBackup,
): Promise<void> {
	const name = `${namePrefix}${version}`;
	await writeAtomically(join(directory, name), encodeBackup(snapshot), disk);
	for (const other of await disk.list(directory))
		if (other.startsWith(namePrefix) && other !== name) await disk.removeAll(join(directory, other));
}
