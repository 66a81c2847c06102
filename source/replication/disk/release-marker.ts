import {join} from 'node:path';
import {StorageError} from '../../common/errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';

/** Returns the path of the empty file that marks this storage as released by the cluster (rule R13). */
export const releaseMarkerPath = (directory: string): string => join(directory, 'released');

/** Creates the error that stops a released replica and prevents it from restarting. */
export const releasedError = (id: ReplicaId): StorageError =>
	new StorageError('released', `replica ${id} has left the cluster`);

export const isReleasedError = (error: unknown): boolean =>
	error instanceof StorageError && error.kind === 'released';
