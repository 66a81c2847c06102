import {
	type Epoch,
	epochOf,
	noView,
	type ReplicaId,
	type Slot,
	viewInEpoch,
} from '../../../consensus/index.ts';
import {listOf} from '../../model/protocol/event-text.ts';
import type {Status} from '../../model/protocol/events.ts';
import type {ClusterHealth} from './cluster-health.ts';
import {caveatOf} from './log-comparison.ts';
import type {Agreement, MonitoredReplica} from './monitor-store.ts';

/** Output of `monitor --once --json`. Unknown values are null. */
export type MonitorReport = ClusterHealth & {
	/**
	 * The slot through which the report is known to be current, covering every write acknowledged before the
	 * report was requested. Null if no majority confirmed it.
	 */
	readonly freshThrough: Slot | null;
	readonly agreement: Agreement['state'];
	readonly comparedAt: Slot | null;
	/** The live replicas that `agreement` does not cover, because they are behind or unchecked. */
	readonly leftOut: readonly ReplicaId[];
	readonly replicas: readonly ReplicaReport[];
};
export type ReplicaReport = {
	readonly id: ReplicaId;
	/** The replica's address, as `host:port`. */
	readonly address: string;
	readonly state: MonitoredReplica['state'];
	/** Why the replica is not up, or null if it is. */
	readonly why: string | null;
	/** The epoch, which increases with every change of voters. Null until the replica knows any voters. */
	readonly epoch: Epoch | null;
	/** The view number, counted from 0 within `epoch`. */
	readonly view: number | null;
	/** The replica's `appliedSlot`. */
	readonly executed: Slot | null;
	/** The log hash after `hashSlot`, in hex. If the replica was compared, `hashSlot` equals `comparedAt`. */
	readonly hash: string | null;
	readonly hashSlot: Slot | null;
	/** The replica's `connectedPeers`. */
	readonly hears: readonly ReplicaId[] | null;
} & FromStatus<'leader' | 'role' | 'voters' | 'clients' | 'faults' | 'counts'> &
	FromStatus<'accepted' | 'decided' | 'messages' | 'holes' | 'waiting' | 'skips'>;

type FromStatus<Key extends keyof Status> = {readonly [Each in Key]: Status[Each] | null};

/**
 * Returns a chat length, in messages, that covers everything acknowledged before the report was requested (a
 * linearizable read). Returns null if no majority confirmed the report.
 */
export const confirmedLength = ({freshThrough, replicas}: MonitorReport): number | null =>
	freshThrough === null ? null : Math.max(...replicas.map(({messages}) => messages ?? 0));

export function createReport(replicas: readonly MonitoredReplica[], agreement: Agreement) {
	const {state, comparedAt, hashes} = agreement;
	const reports = replicas.map(replica => createReplicaReport(replica, agreement));
	// This includes a replica that has connected during the comparison.
	const uncompared = reports.filter(
		({id, executed}) => executed !== null && !hashes.some(each => each.id === id),
	);
	const leftOut = comparedAt === null ? agreement.leftOut : uncompared.map(({id}) => id);
	return {agreement: state, comparedAt, leftOut, replicas: reports};
}

function createReplicaReport(
	{id, address, state, description, ...replica}: MonitoredReplica,
	{hashes, comparedAt}: Agreement,
): ReplicaReport {
	const compared = hashes.find(each => each.id === id);
	// Ignore the last status of a replica that is down, since it is stale.
	const status = state === 'down' ? null : replica.status;
	const view = status?.view ?? noView;
	return {
		id,
		address,
		state,
		why: description || null,
		epoch: view === noView ? null : epochOf(view),
		view: view === noView ? null : viewInEpoch(view),
		leader: status?.leader ?? null,
		role: status?.role ?? null,
		voters: status?.voters ?? null,
		accepted: status?.accepted ?? null,
		decided: status?.decided ?? null,
		executed: status?.appliedSlot ?? null,
		messages: status?.messages ?? null,
		hash: compared?.hash ?? status?.hash ?? null,
		hashSlot: (compared ? comparedAt : status?.hashSlot) ?? null,
		holes: status?.holes ?? null,
		waiting: status?.waiting ?? null,
		skips: status?.skips ?? null,
		clients: status?.clients ?? null,
		hears: status?.connectedPeers ?? null,
		faults: status?.faults ?? null,
		counts: status?.counts ?? null,
	};
}

/** The result of comparing the logs, and what that comparison does not cover. */
type LogVerdict = Pick<MonitorReport, 'agreement' | 'comparedAt'> & {
	readonly compared: readonly ReplicaId[];
	/** The replicas whose state is not `up`, whether or not they were compared. */
	readonly notUp: ReadonlyArray<Pick<ReplicaReport, 'id' | 'state'>>;
	/** The last slot of the longest log, or null if no replica has answered. */
	readonly highestSlot: Slot | null;
};

type Comparison = Pick<MonitorReport, 'agreement' | 'comparedAt' | 'leftOut' | 'replicas'>;

/** Returns the replicas whose hashes were compared. */
export const comparedReplicas = ({comparedAt, leftOut, replicas}: Comparison): readonly ReplicaReport[] =>
	replicas.filter(({id, hashSlot}) => hashSlot !== null && hashSlot === comparedAt && !leftOut.includes(id));

/** Returns a word for a replica that is behind or unchecked; see `caveatOf`. */
export const caveatIn = ({comparedAt, leftOut}: Comparison, {id, state, executed}: ReplicaReport) =>
	caveatOf({state, appliedSlot: executed, isCompared: !leftOut.includes(id)}, comparedAt);

/** Returns the facts that `formatAgreement` puts into words. */
export function logVerdictOf(report: Comparison): LogVerdict {
	const {agreement, comparedAt, replicas} = report;
	const slots = replicas.flatMap(({executed}) => executed ?? []);
	return {
		agreement,
		comparedAt,
		compared: comparedReplicas(report).map(({id}) => id),
		notUp: replicas.flatMap(({id, state}) => (state === 'up' ? [] : {id, state})),
		highestSlot: slots.length === 0 ? null : Math.max(...slots),
	};
}

/**
 * One line that says whether the logs agree, and which replicas were compared. If one of those replicas is
 * not up, it may have lowered the slot, so the line also says how far the longest log goes.
 */
export function formatAgreement(report: Comparison): string {
	const {agreement, comparedAt, highestSlot} = logVerdictOf(report);
	if (agreement === 'unknown') return 'logs not compared: fewer than two replicas are up and caught up';
	const compared = comparedReplicas(report);
	if (agreement === 'diverged')
		return `logs DIVERGED by slot ${comparedAt}: ${compared.map(({id, hash}) => `r${id} ${hash!.slice(0, 8)}`).join(', ')}`;
	const names = listOf(compared.map(({id}) => id));
	const caveats = report.replicas.flatMap(replica => {
		const state = caveatIn(report, replica) ?? replica.state;
		return state === 'up' ? [] : [`; r${replica.id} is ${state}`];
	});
	if (highestSlot !== comparedAt && compared.some(({state}) => state !== 'up'))
		caveats.push(`; the longest log reaches slot ${highestSlot}`);
	return `logs identical on ${names} up to slot ${comparedAt}, hash ${compared[0]!.hash!.slice(0, 8)}${caveats.join('')}`;
}
