import {ReplicaConnection} from '../../source/chat/client/connection.ts';
import {helloOf, newCredentials} from '../../source/chat/client/credentials.ts';
import type {ClusterConfig, ReplicaAddress} from '../../source/chat/cluster.ts';
import type {ClusterSecret} from '../../source/chat/directory/cluster-secret.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import type {Challenge} from '../../source/chat/protocol/events.ts';
import {UserError} from '../../source/common/errors.ts';
import {shellQuote} from '../../source/common/platform.ts';

/**
 * Timeout for each step of a probe. A busy replica can take seconds to respond; a closed port fails at once.
 */
const connectTimeoutMs = 5000;

/** Maps the id of each running cluster to its data directory, if known. */
export type RunningClusters = ReadonlyMap<string, string | undefined>;

/**
 * Finds the clusters whose replicas respond at the configured addresses. Other listeners, such as an
 * unrelated server or a replica with a different id, are ignored. A replica running a different version is
 * included, because it holds the port and the storage.
 */
export async function findRunningClusters({
	replicas,
}: Pick<ClusterConfig, 'replicas'>): Promise<RunningClusters> {
	const found = await Promise.all(replicas.map(clusterAt));
	return new Map(found.flatMap(each => (each ? [[each.cluster, each.directory]] : [])));
}

/** Throws a UserError if clusters are running, but none of them is the one stored in DATA. */
export function refuseOtherCluster(
	running: RunningClusters,
	secret: ClusterSecret | undefined,
	data: string,
): void {
	if (running.size === 0 || (secret && running.has(clusterIdOf(secret)))) return;
	const [directory] = running.values();
	const flag = directory === undefined ? 'its --data' : `--data ${shellQuote(directory)}`;
	throw new UserError(
		`the cluster at these addresses is not the one in ${data}: use ${flag} to chat there or to stop it; a second cluster needs a cluster.json with other ports`,
	);
}

/** Returns advice to append to an error about a file that is missing from DATA. */
export async function dataAdvice(cluster: ClusterConfig): Promise<string> {
	const [directory] = (await findRunningClusters(cluster)).values();
	return directory === undefined
		? 'start the replicas, or pass their directory with --data'
		: `the replicas run with --data ${shellQuote(directory)}`;
}

async function clusterAt(address: ReplicaAddress): Promise<Challenge | undefined> {
	const challenge = await challengeAt(address);
	return challenge?.id === address.id ? challenge : undefined;
}

/** Resolves with the handshake challenge of the replica at this address, or undefined if there is none. */
export function challengeAt(address: ReplicaAddress): Promise<Challenge | undefined> {
	return new Promise(resolve => {
		const connection: ReplicaConnection = new ReplicaConnection({
			address,
			connectTimeoutMs,
			hello: challenge => helloOf('monitor', newCredentials(), challenge, address.certificate),
			// The challenge identifies the replica, so abort the handshake here.
			validateReplica: () => 'recognized',
			onWelcome: () => {},
			onServerEvent: () => {},
			onClosed: () => resolve(connection.challenge ?? undefined),
		});
	});
}
