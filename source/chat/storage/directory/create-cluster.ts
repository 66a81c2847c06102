import type {ReplicaId} from '../../../consensus/index.ts';
import {createStorage, type Host, type LogPoint, logStart, randomId} from '../../../replication/index.ts';
import {newSecret, writeSecretFile} from '../../model/configuration/cluster-secret.ts';
import {clusterIdOf} from '../../model/protocol/authentication.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import {newFoundingId} from '../../model/state/foundings.ts';
import {createFoundingRequest} from '../../model/state/log-version.ts';
import {replicaPath} from './paths.ts';

/** The state that a restored cluster inherits: the end of the copied chat log, and the TLS private key. */
type Inheritance = {readonly start?: LogPoint; readonly privateKey?: string | undefined};

/**
 * Creates a cluster's secret and the storage of its initial voters. The slot after `start` is written as
 * already decided, and records the voters, the log version and the `LoggedFounding`.
 */
export async function createCluster(
	host: Host,
	data: string,
	ids: readonly ReplicaId[],
	{start = logStart, privateKey}: Inheritance = {},
): Promise<void> {
	const secret = newSecret(host);
	const voters = ids.map(id => ({id, storageId: randomId(host)}));
	const value = {at: 0, requests: [createFoundingRequest(newFoundingId(host))], next: {epoch: 0, voters}};
	const journal = {start, entries: [{type: 'decided', slot: start.slot + 1, value} as const]};
	const cluster = clusterIdOf(secret);
	await Promise.all(
		voters.map(voter =>
			createStorage(host.disk, chatValues, replicaPath(data, voter.id), {...voter, cluster}, journal),
		),
	);
	await writeSecretFile({data}, {secret, privateKey}, host.disk);
}
