import {type Diagnosis, diagnose, type ReplicaFacts} from '../../model/protocol/diagnosis.ts';
import {describeOutage, describeWarning} from '../../model/protocol/diagnosis-text.ts';
import type {MonitoredReplica} from './monitor-store.ts';

export type ClusterHealth = Diagnosis & {
	/** `degraded`: messages are decided, but there are warnings. `unavailable`: none can be decided. */
	readonly state: 'ok' | 'degraded' | 'unavailable';
	/** A human-readable reason, or null if the state is `ok`. */
	readonly why: string | null;
};

export function diagnoseCluster(replicas: readonly MonitoredReplica[]): Diagnosis {
	const appliedSlot = Math.max(0, ...replicas.map(({status}) => status?.appliedSlot ?? 0));
	const facts = replicas.map((replica): ReplicaFacts => {
		const {id, state, status} = replica;
		if (state === 'down' || status === null) return {id, contact: contactOf(replica)};
		// A monitor compares the replicas itself, which also reveals a lag that the replica does not know about.
		const slotsBehind = state === 'behind' ? appliedSlot - status.appliedSlot : 0;
		return {id, contact: 'reporting', report: {...status, slotsBehind}};
	});
	return diagnose(facts, Math.floor((replicas.length - 1) / 2));
}

function contactOf({state, isStopped, reachedBy}: MonitoredReplica) {
	if (state !== 'down') return 'unknown';
	if (reachedBy.length > 0) return 'unseen';
	return isStopped ? 'stopped' : 'unreachable';
}

export function healthOf(diagnosis: Diagnosis): ClusterHealth {
	const {outage, warnings} = diagnosis;
	if (outage) return {state: 'unavailable', why: describeOutage(outage), ...diagnosis};
	if (warnings.length === 0) return {state: 'ok', why: null, ...diagnosis};
	const why = `messages are accepted, but ${warnings.map(describeWarning).join(', ')}`;
	return {state: 'degraded', why, ...diagnosis};
}
