import {statSync} from 'node:fs';
import {UsageError} from '../../../common/errors.ts';
import {isPresent} from '../../../common/files/regular-file.ts';
import {shellQuote} from '../../../common/platform.ts';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import {attempt} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {systemDisk} from '../../../replication/index.ts';
import {addressOf, type ClusterConfig} from '../../model/configuration/cluster.ts';
import {type SecretLocation, secretPath} from '../../model/configuration/cluster-secret.ts';
import {markerPath, replicaIds, replicaPath} from './paths.ts';

type Cluster = Pick<ClusterConfig, 'replicas' | 'invitation'>;

/** A path that cannot be examined counts, since it may be on a failing disk. */
const mayExist = (path: string): boolean => attempt(() => isPresent(path)) ?? true;

/** Lists the paths that show a replica's storage. */
const storagePaths = (data: string, id: ReplicaId): readonly string[] =>
	[replicaPath(data, id), markerPath(data, id)].filter(mayExist);

/** Whether the data directory holds, or once held, this replica's storage. */
export const hasStorage = (data: string, id: ReplicaId): boolean => storagePaths(data, id).length > 0;

/** Whether a replica has started in a data directory. None has in a backup, nor straight after a restore. */
export const hasRun = async (data: string): Promise<boolean> =>
	(await replicaIds(systemDisk, data).catch(() => [])).some(id => hasMarker(data, id));

export const hasMarker = (data: string, id: ReplicaId): boolean => mayExist(markerPath(data, id));

/**
 * Returns the replicas that belong to this machine: the one with the given `id`, or else those with storage
 * in the data directory or a loopback address. Other addresses cannot be reliably matched to this machine,
 * because of NAT, containers and slow DNS. A cluster joined by invitation has no local replicas.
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

/** Throws a UserError if a replica would create storage in another host's data directory. */
export function refuseForeignData(cluster: Cluster, location: SecretLocation, id: ReplicaId): void {
	const {data} = location;
	const {host} = addressOf(cluster, id)!;
	if (isLoopback(host) || hasStorage(data, id)) return;
	// Ignore replicas that are being removed: one of them may be this machine under its previous host name.
	const owner = cluster.replicas.find(
		other => other.host !== host && !other.isLeaving && hasStorage(data, other.id),
	);
	if (!owner) return;
	const files = storagePaths(data, owner.id).join(' and ');
	const ownData = `${data.replace(/\/+$/, '')}-${id}`;
	const flags = `--data ${shellQuote(ownData)} --secret-file ${shellQuote(secretPath(location))}`;
	throw new UsageError(
		`${data} was used by replica ${owner.id}, not by replica ${id}: if their machines share this directory, use \`${flags}\` here; if ${id} is the wrong id, start replica ${owner.id} here; if replica ${owner.id} ran here by mistake, move ${files} to another directory`,
	);
}

/**
 * Rejects with a UserError if root is about to run replicas on another user's storage, because that user's
 * next start would fail on root's files.
 */
export async function refuseOtherUser(data: string): Promise<void> {
	if (process.getuid?.() !== 0) return;
	for (const id of await replicaIds(systemDisk, data).catch(() => [])) {
		const path = replicaPath(data, id);
		// A directory that cannot be examined is left to its own replica, which does not start.
		const uid = attempt(() => statSync(path).uid) ?? 0;
		if (uid !== 0)
			throw new UsageError(
				`${path} belongs to user ${uid}, who could not open the files that root would create: run this as that user`,
			);
	}
}
