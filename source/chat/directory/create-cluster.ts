import type {JournalEntry, ReplicaId} from '../../consensus/index.ts';
import type {Host, LogPoint} from '../../replication/index.ts';
import {createStorage, logStart, randomId} from '../../replication/index.ts';
import {clusterIdOf} from '../protocol/authentication.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {createVersionRequest} from '../state/log-version.ts';
import type {Request} from '../state/types.ts';
import {newSecret, writeSecret} from './cluster-secret.ts';
import {replicaPath} from './paths.ts';
/**
 * Creates a secret, and the storage of its first voters. They are in the slot that follows `start` in their log, with its
 * version.
 */
export async function createCluster(
	host: Host,
	data: string,
	ids: readonly ReplicaId[],
	start: LogPoint = logStart,
): Promise<void> {
	const secret = newSecret(host);
	const voters = ids.map(id => ({id, storageId: randomId(host)}));
	const first: JournalEntry<Request> = {
		type: 'decided',
		slot: start.slot + 1,
		value: {at: 0, requests: [createVersionRequest()], next: {epoch: 0, voters}},
	};
	const cluster = clusterIdOf(secret);
	await Promise.all(
		voters.map(voter =>
			createStorage(
				host.disk,
				chatValues,
				replicaPath(data, voter.id),
				{...voter, cluster},
				{start, entries: [first]},
			),
		),
	);
	await writeSecret(data, secret, host.disk);
}
