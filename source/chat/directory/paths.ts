import {basename, join} from 'node:path';
import {unlessMissing} from '../../common/system-errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import type {Disk} from '../../replication/index.ts';
import {journalPaths} from '../../replication/index.ts';

/** The storage directory of a replica within DATA. */
export const replicaPath = (data: string, id: ReplicaId): string => join(data, `replica-${id}`);

/** The replicas that have a directory in DATA, or else the file with this suffix beside it, in order. */
export async function replicaIds(disk: Disk, data: string, suffix = ''): Promise<readonly ReplicaId[]> {
	const names = (await unlessMissing(disk.list(data))) ?? [];
	const ids = names.flatMap(name => /^replica-(\d+)$/.exec(basename(name, suffix))?.[1] ?? []).map(Number);
	return [...new Set(ids)].sort((one, other) => one - other);
}

/** An empty file beside the directory, from its first use on. */
export const markerPath = (data: string, id: ReplicaId): string => `${replicaPath(data, id)}.used`;

export const replicaPaths = (directory: string): ReplicaPaths => ({
	...journalPaths(directory),
	snapshot: join(directory, 'snapshot'),
	chatLog: join(directory, 'chat.log'),
	redactions: join(directory, 'redactions'),
	readMarks: join(directory, 'read-marks'),
});

/** The files in a replica directory, except `meta`. */
export type ReplicaPaths = {
	readonly journal: string;
	/** A cache of the state: see `writeStateCache`. The file may not exist. */
	readonly snapshot: string;
	readonly chatLog: string;
	/** See `writeRedactions`. The file may not exist. */
	readonly redactions: string;
	readonly journalLengths: string;
	/** The file may not exist. */
	readonly readMarks: string;
};
