import {dirname} from 'node:path';
import type {FileOperations} from '../disk/disk.ts';
import {type ReplicaIdentity, writeReplicaIdentity} from '../disk/replica-identity.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import {createJournal, type JournalStart} from './journal.ts';
import {journalPaths} from './open-journal.ts';

/**
 * Creates a storage directory, and renames it to its final name only once its content is durable. If `start`
 * is a function, it writes a checkpoint into the given directory, and returns the journal that starts there.
 */
export async function createStorage<Command>(
	files: FileOperations,
	values: ValueCodec<Command>,
	path: string,
	identity: ReplicaIdentity,
	start?: JournalStart<Command> | ((directory: string) => Promise<JournalStart<Command>>),
): Promise<void> {
	const unfinished = `${path}.new`;
	await files.removeAll(unfinished);
	await files.makeDirectory(unfinished);
	await writeReplicaIdentity(unfinished, identity, files);
	const first = typeof start === 'function' ? await start(unfinished) : start;
	await createJournal(files, values, journalPaths(unfinished).journal, first);
	await files.rename(unfinished, path);
	await files.syncDirectory(dirname(path));
}
