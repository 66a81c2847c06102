import {dirname} from 'node:path';
import type {FileOperations} from '../disk/disk.ts';
import {type ReplicaIdentity, writeReplicaIdentity} from '../disk/replica-identity.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import {createJournal, type JournalStart} from './journal.ts';
import {journalPaths} from './open-journal.ts';

/** Creates a storage directory, and renames it to its final name only once its content is durable. */
export async function createStorage<Command>(
	files: FileOperations,
	values: ValueCodec<Command>,
	path: string,
	identity: ReplicaIdentity,
	start?: JournalStart<Command>,
): Promise<void> {
	const unfinished = `${path}.new`;
	await files.removeAll(unfinished);
	await files.makeDirectory(unfinished);
	await writeReplicaIdentity(unfinished, identity, files);
	await createJournal(files, values, journalPaths(unfinished).journal, start);
	await files.rename(unfinished, path);
	await files.syncDirectory(dirname(path));
}
