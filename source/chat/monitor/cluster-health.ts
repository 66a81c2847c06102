import type {Slot} from '../../consensus/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import {describeFounding, describeFullDisks} from '../protocol/event-text.ts';
import {isCutOff, type ServiceState} from '../protocol/events.ts';
import type {MonitoredReplica} from './monitor-store.ts';
import {neededVoters} from './needed-voters.ts';

export type ClusterHealth = {
	/**
	 * `degraded`: messages are decided, but some replica is unhealthy. `unavailable`: no message can be
	 * decided.
	 */
	readonly state: 'ok' | 'degraded' | 'unavailable';
	/** A human-readable reason, or null if the state is `ok`. */
	readonly why: string | null;
};

export type ObservedReplica = Pick<MonitoredReplica, 'id' | 'state' | 'status'> & {
	/** The service state that the replica last reported. */
	readonly serviceState: ServiceState | null;
};

/** Returns the leader of the newest view, provided that it is reachable and not cut off from its peers. */
export function findLeader(replicas: readonly ObservedReplica[]): ObservedReplica | undefined {
	const live = replicas.filter(({state, status}) => state !== 'down' && status !== null);
	const newestView = Math.max(...live.map(({status}) => status!.view));
	return live.find(
		({status}) => status!.role === 'leader' && status!.view === newestView && !isCutOff(status!.faults),
	);
}

/**
 * Classifies the cluster's health. `hole` is a slot that has been undecided long enough to count as an
 * outage.
 */
export function assessHealth(
	replicas: readonly ObservedReplica[],
	{f}: Pick<ClusterConfig, 'f'>,
	hole: Slot | null,
): ClusterHealth {
	const outage = findOutage(replicas, f, hole);
	if (outage !== undefined) return {state: 'unavailable', why: outage};
	const problems = replicas.flatMap(replica => problemOf(replica) ?? []);
	if (problems.length === 0) return {state: 'ok', why: null};
	return {state: 'degraded', why: `messages are accepted, but ${problems.join(', ')}`};
}

function findOutage(replicas: readonly ObservedReplica[], f: number, hole: Slot | null): string | undefined {
	const voters = replicas.filter(isVoting).length;
	const needed = neededVoters(replicas);
	if (voters < needed)
		return `no quorum: ${voters} of ${replicas.length} replicas can vote, and ${needed} are needed to decide`;
	const leader = findLeader(replicas);
	if (leader === undefined) return 'no leader: none has been elected yet';
	const {hasQuorum = true, replicasToStart = 0, fullDisks = []} = leader.serviceState ?? {};
	if (replicasToStart > 0) return `no quorum: ${describeFounding(replicasToStart, f)}`;
	if (!hasQuorum) return `no quorum: r${leader.id} is the leader, but reaches too few replicas`;
	if (fullDisks.length > 0) return `no space: ${describeFullDisks(fullDisks, f)}`;
	return hole === null
		? undefined
		: `hole in the log: all messages are blocked until slot ${hole} is decided`;
}

export const isVoting = ({state, status}: ObservedReplica): boolean =>
	state !== 'down' && status !== null && status.role !== 'nonVoting' && !isCutOff(status.faults);

function problemOf({id, state, status}: ObservedReplica): string | undefined {
	if (state !== 'up') return `r${id} is ${state}`;
	if (status?.role === 'nonVoting') return `r${id} does not vote`;
	if (status?.faults?.isIsolated) return `r${id} is isolated`;
	if (status?.faults?.loss) return `r${id} is dropping messages`;
	return status?.isDiskLow ? `the disk of r${id} is nearly full` : undefined;
}
