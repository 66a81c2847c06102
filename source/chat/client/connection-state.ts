import {formatAddress} from '../../common/sockets/address.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {viewName} from '../../consensus/index.ts';
import {addressOf, type ClusterConfig} from '../cluster.ts';
import {describeFounding, describeFullDisks} from '../protocol/event-text.ts';
import type {ServiceState} from '../protocol/events.ts';
import type {ConnectionStatus} from './client-store.ts';

export type ConnectionFacts = {
	readonly cluster: ClusterConfig;
	readonly connectedTo: ReplicaId | null;
	/** True if the connected replica has sent nothing for longer than the request timeout. */
	readonly isSilent: boolean;
	readonly roundTripMs: number | null;
	readonly serviceState: ServiceState | null;
	/** True if a hole has persisted for a while. Short-lived holes are normal in a busy cluster. */
	readonly isHolePersistent: boolean;
	/** True if the view has had no leader for a while. */
	readonly isLeaderless: boolean;
	readonly dialing: ReplicaId | null;
	/** The failure reason for each replica tried, or null if it answered. */
	readonly attempts: ReadonlyMap<ReplicaId, string | null>;
	readonly hasTriedAll: boolean;
	/** Why the user is denied read access, or null if the replicas have not denied it. */
	readonly denial: string | null;
	/** When the next round of attempts starts, in Unix milliseconds. Null during a round. */
	readonly retryAt: number | null;
};

/** Describes a client's connection to the cluster, including why messages are waiting, if they are. */
export function describeConnection(facts: ConnectionFacts, now: number): ConnectionStatus {
	const {cluster, connectedTo, roundTripMs, dialing} = facts;
	const replica = connectedTo ?? dialing;
	const address = replica === null ? null : nameOf(cluster, replica);
	const retryAt = connectedTo === null ? facts.retryAt : null;
	const [state, description] = stateOf(facts);
	const isDenied = state === 'offline' && facts.denial !== null;
	const isHeldBySkip = state === 'waiting' && !facts.isSilent && facts.serviceState?.isHoleSkipped === true;
	return {state, sinceMs: now, replica, address, roundTripMs, retryAt, description, isDenied, isHeldBySkip};
}

function stateOf(facts: ConnectionFacts): readonly [ConnectionStatus['state'], description: string] {
	const {cluster, connectedTo, serviceState} = facts;
	if (connectedTo === null || serviceState === null)
		return [facts.hasTriedAll ? 'offline' : 'connecting', describeSearch(facts)];
	if (facts.isSilent) return ['waiting', `waiting: r${connectedTo} is not responding; trying others`];
	if (serviceState.replicasToStart > 0)
		return ['no quorum', `no quorum: ${describeFounding(serviceState.replicasToStart, cluster.f)}`];
	if (!serviceState.hasQuorum) {
		const isCutOff = cluster.replicas.some(({id}) => id !== connectedTo && !facts.attempts.has(id));
		return isCutOff
			? ['waiting', `waiting: r${connectedTo} reaches too few replicas; trying others`]
			: ['no quorum', describeQuorum(facts)];
	}

	const {fullDisks, hole, view} = serviceState;
	if (fullDisks.length > 0)
		return ['waiting', `no space: ${describeFullDisks(fullDisks, cluster.f)}; messages are queued`];
	if (facts.isHolePersistent) return ['waiting', `waiting: slot ${hole} is a hole`];
	if (facts.isLeaderless) return ['electing', `electing: view ${viewName(view)} has no leader yet`];
	return ['online', `online via r${connectedTo}`];
}

function describeSearch({cluster, dialing, attempts, denial, hasTriedAll}: ConnectionFacts): string {
	const failures = cluster.replicas.flatMap(({id}) => {
		const reason = attempts.get(id);
		return typeof reason === 'string' ? [{id, reason}] : [];
	});
	// Keep the text stable across rounds, because line mode prints every change.
	if (hasTriedAll && denial !== null) return denial;
	if (hasTriedAll) {
		const [first = ''] = failures.map(({reason}) => reason);
		// If all replicas fail with the same advice, give it only once.
		const isCommon = first.includes(': ') && failures.every(({reason}) => reason === first);
		const list = isCommon ? `each ${first}` : failures.map(({id, reason}) => `r${id} ${reason}`).join(', ');
		return `offline: no replica can be reached (${list})`;
	}

	if (dialing === null) return 'connecting';
	const target = `r${dialing} (${nameOf(cluster, dialing)})`;
	const others = failures.filter(({id}) => id !== dialing);
	const last = others.findLast(({id}) => id < dialing) ?? others.at(-1);
	if (last === undefined) return `connecting to ${target}`;
	return `cannot reach r${last.id} (${nameOf(cluster, last.id)}): ${last.reason}; trying ${target}`;
}

function nameOf(cluster: ClusterConfig, id: ReplicaId): string {
	const address = addressOf(cluster, id);
	return address ? formatAddress(address) : 'no longer in the cluster';
}

function describeQuorum({cluster, connectedTo, attempts}: ConnectionFacts): string {
	const {length} = cluster.replicas;
	const others = cluster.replicas.filter(({id}) => id !== connectedTo);
	const up = 1 + others.filter(({id}) => attempts.get(id) === null).length;
	const reason =
		up > cluster.f ? ', but too few voters can reach each other' : `; ${cluster.f + 1} must reach each other`;
	return `no quorum: ${up} of ${length} replicas up${reason}; messages are queued`;
}
