import {join} from 'node:path';
import type {ReplicaId} from '../../../consensus/index.ts';

export const replicaPath = (data: string, id: ReplicaId): string => join(data, `replica-${id}`);

/** Returns the path of the key by which a replica and the programs of its account recognize each other. */
export const accountKeyPath = (data: string, id: ReplicaId): string =>
	join(replicaPath(data, id), 'account-key');
