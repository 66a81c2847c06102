import {formatAddress} from '../../../common/sockets/address.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {addressOf, type ClusterConfig} from '../../model/configuration/cluster.ts';
import {diagnose, type Outage, type ReplicaFacts, type Warning} from '../../model/protocol/diagnosis.ts';
import {describeOutage, describeWarning} from '../../model/protocol/diagnosis-text.ts';
import type {ServiceState} from '../../model/protocol/events.ts';
import type {ConnectionStatus} from '../store/client-store.ts';
import type {ConnectionFailure} from './connection-failure.ts';

export type ConnectionFacts = {
	readonly cluster: ClusterConfig;
	readonly connectedTo: ReplicaId | null;
	/** True if the connected replica has sent nothing for longer than the request timeout. */
	readonly isSilent: boolean;
	readonly roundTripMs: number | null;
	readonly serviceState: ServiceState | null;
	/** True if the replica has stalled for a while (see `isStalled`). Short stalls are normal. */
	readonly isStallPersistent: boolean;
	/** True if a slow disk is worth reporting even while messages are decided, because they take too long. */
	readonly isDelayed: boolean;
	readonly dialing: ReplicaId | null;
	/** For each replica tried, the failure or the state that it answered with. */
	readonly attempts: ReadonlyMap<ReplicaId, ConnectionFailure | ServiceState>;
	readonly hasTriedAll: boolean;
	/** Why the user is denied read access, or null if the replicas have not denied it. */
	readonly denial: string | null;
	/** When the next round of attempts starts, in Unix milliseconds. Null during a round. */
	readonly retryAt: number | null;
};

/** Whether a replica waits for a leader or for a slot. */
export const isStalled = ({leader, hole, slotsBehind}: ServiceState): boolean =>
	leader === null || hole !== null || slotsBehind > 0;

/** Describes a client's connection to the cluster, including why messages are waiting, if they are. */
export function describeConnection(facts: ConnectionFacts, now: number): ConnectionStatus {
	const {cluster, connectedTo, roundTripMs, dialing, serviceState} = facts;
	const replica = connectedTo ?? dialing;
	const address = replica === null ? null : nameOf(cluster, replica);
	const retryAt = connectedTo === null ? facts.retryAt : null;
	const [state, description, cause = null] = stateOf(facts);
	const isDenied = state === 'offline' && facts.denial !== null;
	const isHeldBySkip = connectedTo !== null && !facts.isSilent && serviceState?.isHoleSkipped === true;
	return {
		state,
		sinceMs: now,
		replica,
		address,
		roundTripMs,
		retryAt,
		description,
		cause,
		isDenied,
		...(state === 'offline' &&
			[...facts.attempts.values()].some(isCertificateFailure) && {hasOtherCertificate: true}),
		isHeldBySkip,
	};
}

const isCertificateFailure = (attempt: ConnectionFailure | ServiceState): boolean =>
	'kind' in attempt && (attempt.kind === 'otherCertificate' || attempt.kind === 'notEncrypted');

type StateWithCause = readonly [ConnectionStatus['state'], description: string, cause?: Outage | Warning];

function stateOf(facts: ConnectionFacts): StateWithCause {
	const {attempts, cluster, connectedTo, isDelayed, isStallPersistent, serviceState} = facts;
	if (connectedTo === null || serviceState === null) return stateOfSearch(facts);
	if (facts.isSilent) return ['waiting', `waiting: r${connectedTo} is not responding; trying others`];
	const online = ['online', `online via r${connectedTo}`] as const;
	const isServing = serviceState.hasQuorum && !isStallPersistent;
	// Fast path: this runs on every tick, and a process may have hundreds of clients.
	if (isServing && !isDelayed && serviceState.fullDisks.length === 0) return online;
	const others = cluster.replicas.map(({id}) => id).filter(id => id !== connectedTo);
	// The attempts are current only while the client is looking for a replica with a quorum.
	const known = others.map(id => factsOf(id, serviceState.hasQuorum ? undefined : attempts.get(id)));
	const own: ReplicaFacts = {id: connectedTo, contact: 'reporting', report: serviceState};
	const {outage, warnings} = diagnose(
		[own, ...known].sort((one, other) => one.id - other.id),
		cluster.f,
	);
	const mayPass = isServing && outage?.code !== 'fullDisk';
	const hasTriedOthers = others.every(id => attempts.has(id));
	if (outage && !mayPass) return stateDuring(outage, connectedTo, hasTriedOthers);
	const slowDisk = warnings.find(warning => warning.code === 'slowDisk');
	if (slowDisk && isDelayed) return ['waiting', describeOutage(slowDisk), slowDisk];
	const lag = warnings.find(({code}) => code === 'catchingUp');
	if (lag && isStallPersistent) return ['waiting', `waiting: ${describeWarning(lag)}`, lag];
	return online;
}

function stateDuring(outage: Outage, connectedTo: ReplicaId, hasTriedOthers: boolean): StateWithCause {
	const description = describeOutage(outage);
	switch (outage.code) {
		case 'founding':
			return ['no quorum', description, outage];
		case 'electing':
			return ['electing', description, outage];
		case 'slowDisk':
		case 'hole':
			return ['waiting', description, outage];
		case 'fullDisk':
			return ['waiting', `${description}; messages are queued`, outage];
		default:
			return hasTriedOthers
				? ['no quorum', `${description}; messages are queued`, outage]
				: ['waiting', `waiting: r${connectedTo} reaches too few replicas; trying others`, outage];
	}
}

function factsOf(id: ReplicaId, attempt: ConnectionFailure | ServiceState | undefined): ReplicaFacts {
	// The client would have moved to a replica with a quorum, so such an answer is out of date.
	if (attempt === undefined || ('hasQuorum' in attempt && attempt.hasQuorum)) return {id, contact: 'unknown'};
	if ('hasQuorum' in attempt) return {id, contact: 'reporting', report: attempt};
	return {id, contact: attempt.kind === 'notRunning' ? 'stopped' : 'unreachable'};
}

type FailedAttempt = ConnectionFailure & {readonly id: ReplicaId};

function stateOfSearch(facts: ConnectionFacts): StateWithCause {
	const {attempts, cluster, denial, hasTriedAll} = facts;
	if (hasTriedAll && denial !== null) return ['offline', denial];
	const failures = cluster.replicas.flatMap(({id}) => {
		const attempt = attempts.get(id);
		return attempt && 'reason' in attempt ? [{id, ...attempt}] : [];
	});
	// A round also fails if replicas answer without a quorum, and the next search forgets the attempts.
	if (!hasTriedAll || failures.length < cluster.replicas.length)
		return ['connecting', describeDialing(facts, failures)];
	// Keep the text stable across rounds, because line mode prints every change.
	const first = failures[0]!;
	// If all replicas fail with the same advice, give it only once.
	const isCommon = isCertificateFailure(first) && failures.every(({kind}) => kind === first.kind);
	const list = isCommon
		? `each ${first.reason}`
		: failures.map(({id, reason}) => `r${id} ${reason}`).join(', ');
	return ['offline', `offline: no replica can be reached (${list})`];
}

function describeDialing({cluster, dialing}: ConnectionFacts, failures: readonly FailedAttempt[]): string {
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
