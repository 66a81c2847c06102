import {secretPath} from '../../source/chat/model/configuration/cluster-secret.ts';
import {createCluster} from '../../source/chat/storage/directory/create-cluster.ts';
import {replicaPath} from '../../source/chat/storage/directory/paths.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {systemHost} from '../../source/replication/system-environment.ts';
import {Random} from '../../source/simulation/random.ts';
import {type Image, SimulatedDisk} from '../../source/simulation/simulated-disk.ts';

export const dataDirectory = '/data';
/** The secret of every simulated cluster. */
export const clusterSecret = Buffer.alloc(32, 1);
/** The founding id that `createCluster` draws from the same bytes. */
export const foundingId = clusterSecret.toString('hex', 0, 8);
const maxFounders = 9;
const storageIdBytes = 16;

/**
 * Returns a storage id that is easy to read in a trace. `number` counts the machine's storage directories.
 */
export const storageIdOf = (id: ReplicaId, number: number): string =>
	`${id}${String(number).padStart(4, '0')}`.padStart(2 * storageIdBytes, '0');

/** The files that `createCluster` writes for the replicas 0 to `founders` - 1. */
async function createFiles(founders: number): Promise<Image> {
	const ids = Array.from({length: founders}, (_, id) => id);
	const storageIds = ids.map(id => Buffer.from(storageIdOf(id, 0), 'hex'));
	const randomBytes = (length: number) =>
		length === storageIdBytes ? storageIds.shift()! : Buffer.alloc(length, clusterSecret);
	const disk = new SimulatedDisk(new Random(0), new Map());
	await createCluster({...systemHost, disk, randomBytes}, dataDirectory, ids);
	return disk.contents();
}

const clusters = await Promise.all(
	Array.from({length: maxFounders + 1}, (_, founders) => createFiles(founders)),
);

/** Returns the files on a machine before its first start: the secret, plus its storage if it is a founder. */
export function initialFiles(id: ReplicaId, founders: number): Image {
	const isOwn = (path: string) =>
		path === secretPath({data: dataDirectory}) || path.startsWith(`${replicaPath(dataDirectory, id)}/`);
	return new Map([...clusters[founders]!].filter(([path]) => isOwn(path)));
}
