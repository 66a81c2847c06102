import {join} from 'node:path';
import {StorageError} from '../../common/errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';

/** The path of the empty file which records that the cluster has released this storage (rule R13). */
export const releaseMarkerPath = (directory: string): string => join(directory, 'released');

/** Creates the error with which a released replica stops, and refuses to start again. */
export const releasedError = (id: ReplicaId): StorageError =>
	new StorageError('released', `replica ${id} has left the cluster`);

export const isReleasedError = (error: unknown): boolean =>
	error instanceof StorageError && error.kind === 'released';
