import {dirname, join} from 'node:path';
import {realFiles} from '../disk/file-system.ts';
import {type ReplicaIdentity, writeReplicaIdentity} from '../disk/replica-identity.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import {createJournal, type JournalStart} from './journal.ts';

/** Creates a replica directory, and renames it to its final name only once its content is durable. */
export async function createStorage<Command>(
	values: ValueCodec<Command>,
	path: string,
	identity: ReplicaIdentity,
	start?: JournalStart<Command>,
	files = realFiles,
): Promise<void> {
	const unfinished = `${path}.new`;
	await files.removeAll(unfinished);
	await files.makeDirectory(unfinished);
	await writeReplicaIdentity(unfinished, identity, files);
	await createJournal(values, join(unfinished, 'journal'), start, files);
	await files.rename(unfinished, path);
	await files.syncDirectory(dirname(path));
}
