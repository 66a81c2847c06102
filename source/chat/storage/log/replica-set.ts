import type {ReplicaSet} from '../../../replication/index.ts';
import {type ClusterConfig, withReplicas} from '../../model/configuration/cluster.ts';
import type {ReplicaListState} from '../../model/state/replica-list.ts';

/** The chat's replica set, in the forms that the replication library and the server need. */
export type ChatReplicaSet = ReplicaSet & {
	/** The replica list from the log. Its slot is 0 if it has never changed. */
	readonly replicas: ReplicaListState;
	/** The cluster configuration, with the replica list from the log applied. */
	readonly cluster: ClusterConfig;
};

/** Combines cluster.json with the log, which supersedes it once a replica has been added or removed. */
export function replicaSetOf(configured: ClusterConfig, replicas: ReplicaListState): ChatReplicaSet {
	const cluster = withReplicas(configured, replicas);
	const wantedVoters = cluster.replicas.flatMap(({id, isLeaving}) => (isLeaving ? [] : [id]));
	return {
		replicas,
		cluster,
		peers: cluster.replicas,
		nextId: replicas.nextId,
		wantedVoters,
		// A new cluster grows from one voter straight to more than f. Only the log's list removes a voter, and
		// only once all the remaining replicas can vote.
		allowsVoters: (count, isRemoving) =>
			count > cluster.f && (!isRemoving || (replicas.slot > 0 && count === wantedVoters.length)),
	};
}
