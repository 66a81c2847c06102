import {ReplicaConnection} from '../../source/chat/client/connection.ts';
import {helloOf, newCredentials} from '../../source/chat/client/credentials.ts';
import type {ClusterConfig, ReplicaAddress} from '../../source/chat/cluster.ts';
import type {ClusterSecret} from '../../source/chat/directory/cluster-secret.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import type {Challenge} from '../../source/chat/protocol/events.ts';
import {UserError} from '../../source/common/errors.ts';
import {shellQuote} from './cluster-flags.ts';

/** For each step. On a busy machine, replicas take seconds to answer. A closed port is known at once. */
const connectTimeoutMs = 5000;

/** The id of each cluster, and its DATA if known. */
export type RunningClusters = ReadonlyMap<string, string | undefined>;

/**
 * The clusters whose replicas answer at the addresses in cluster.json. Whatever else listens there does not
 * count, such as another server or a replica with another id. A replica of another version does, because it holds
 * the port and the storage.
 */
export async function findRunningClusters({
	replicas,
}: Pick<ClusterConfig, 'replicas'>): Promise<RunningClusters> {
	const found = await Promise.all(replicas.map(clusterAt));
	return new Map(found.flatMap(each => (each ? [[each.cluster, each.directory]] : [])));
}

/** Throws a UserError if only other clusters than that of DATA run. */
export function refuseOtherCluster(
	running: RunningClusters,
	secret: ClusterSecret | undefined,
	data: string,
): void {
	if (running.size === 0 || (secret && running.has(clusterIdOf(secret)))) return;
	const [directory] = running.values();
	const flag = directory === undefined ? 'its --data' : `--data ${shellQuote(directory)}`;
	throw new UserError(
		`another cluster than the one in ${data} runs at these addresses: use ${flag} to chat there or to stop it; a second cluster needs a cluster.json with other ports`,
	);
}

/** For a command that does not find what the replicas have in DATA. It follows what is missing. */
export async function dataAdvice(cluster: ClusterConfig): Promise<string> {
	const [directory] = (await findRunningClusters(cluster)).values();
	return directory === undefined
		? 'start the replicas, or name their directory with --data'
		: `the replicas run with --data ${shellQuote(directory)}`;
}

async function clusterAt(address: ReplicaAddress): Promise<Challenge | undefined> {
	const challenge = await challengeAt(address);
	return challenge?.id === address.id ? challenge : undefined;
}

/** Resolves with the challenge of the replica that listens at this address, whichever it is. */
export function challengeAt(address: ReplicaAddress): Promise<Challenge | undefined> {
	return new Promise(resolve => {
		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs,
			hello: challenge => helloOf('monitor', newCredentials(), challenge, address.certificate),
			// The challenge is enough to recognize it.
			validateReplica: () => 'recognized',
			onWelcome: () => {},
			onServerEvent: () => {},
			onClosed: () => resolve(connection.challenge ?? undefined),
		});
	});
}
