import {existsSync} from 'node:fs';
import {UserError} from '../../common/errors.ts';
import {isLoopback} from '../../common/local-address.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {addressOf, type ClusterConfig} from '../cluster.ts';
import {markerPath, replicaPath} from './paths.ts';

type Cluster = Pick<ClusterConfig, 'replicas' | 'invitation'>;

/** Returns true if DATA holds the storage of this replica, or has held it. */
export const hasStorage = (data: string, id: ReplicaId): boolean =>
	[replicaPath(data, id), markerPath(data, id)].some(existsSync);

/**
 * Returns the replicas that belong to this machine: the one with the given `id`, or else those that have storage in DATA
 * or a loopback address. Other addresses say nothing: behind NAT or in a container a machine does not have its own, and
 * names may resolve late. The replicas of a cluster that was joined belong to others.
 */
export function localReplicaIds(
	{replicas, invitation}: Cluster,
	{data, id}: {readonly data: string; readonly id?: ReplicaId | undefined},
): readonly ReplicaId[] {
	if (invitation !== undefined) return [];
	const local = replicas.filter(replica =>
		id === undefined ? isLoopback(replica.host) || hasStorage(data, replica.id) : replica.id === id,
	);
	return local.map(replica => replica.id);
}

/** Throws a UserError if a replica would get new storage in a DATA that belongs to a replica on another host. */
export function refuseForeignData(cluster: Cluster, data: string, id: ReplicaId): void {
	const {host} = addressOf(cluster, id)!;
	if (isLoopback(host) || hasStorage(data, id)) return;
	// A replica that is leaving may be this machine under its former name.
	const owner = cluster.replicas.find(
		other => other.host !== host && !other.isLeaving && hasStorage(data, other.id),
	);
	if (owner)
		throw new UserError(
			`${data} holds the storage of replica ${owner.id}, not of replica ${id}: start replica ${owner.id} here, or choose another --data`,
			2,
		);
}
