import type {Membership} from '../../replication/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import {withReplicas} from '../cluster.ts';
import type {ReplicaListState} from '../state/replica-list.ts';

/** The replicas of the chat, as the library and the server need them. */
export type ChatMembers = Membership & {
	/** The list of replicas in the log; its slot is 0 if they have never changed. */
	readonly replicas: ReplicaListState;
	/** The configuration, with the replicas that the log names. */
	readonly cluster: ClusterConfig;
};

/** Combines cluster.json with the log, which supersedes it once a replica has been added or removed. */
export function membersOf(configured: ClusterConfig, replicas: ReplicaListState): ChatMembers {
	const cluster = withReplicas(configured, replicas);
	const wantedVoters = cluster.replicas.flatMap(({id, isLeaving}) => (isLeaving ? [] : [id]));
	return {
		replicas,
		cluster,
		peers: cluster.replicas,
		nextId: replicas.nextId,
		wantedVoters,
		// The founder admits the first f together. Nobody loses a vote until all successors have theirs.
		allowsVoters: (count, isRemoving) => count > cluster.f && (!isRemoving || count === wantedVoters.length),
	};
}
