import type {Logger} from '../../common/logger.ts';
import {
	type Configuration,
	majorityOf,
	type Replica,
	type ReplicaId,
	type Slot,
} from '../../consensus/index.ts';
import type {Sender} from '../../replication/peers/peer-connection.ts';
import {activeVoters, type HeardReplicas, Heartbeats} from '../../replication/replica/heartbeats.ts';
import type {ClusterConfig} from '../cluster.ts';
import type {ChatDriver} from '../log/chat-machine.ts';
import {describeFounding} from '../protocol/event-text.ts';
import type {CommandResult} from '../protocol/events.ts';
import {createVersionRequest, type LogVersion, latestLogVersion} from '../state/log-version.ts';

/**
 * The voters of the next epoch, if the `wanted` replicas get votes for the storage that they use now, and others lose theirs.
 * Undefined if nothing would change; a text says for what they have to wait.
 *
 * An epoch whose voters never answer stops the cluster for ever. So each replica that gets a vote must answer, and with the
 * others a majority of all next voters, and they must have nearly the whole log. Only the leader can tell.
 */
export function nextVoters<Command>(
	wanted: readonly ReplicaId[],
	{options, learner, voters: {configuration}}: Replica<Command>,
	heard: HeardReplicas,
	leaving: readonly ReplicaId[] = [],
): Configuration | string | undefined {
	const {id: self, storageId, windowSlots} = options;
	const {deliveredSlot} = learner;
	const present = new Map([...heard, [self, {storageId, deliveredSlot}]]);
	const isVoter = (id: ReplicaId) =>
		configuration.voters.some(voter => voter.id === id && voter.storageId === present.get(id)?.storageId);
	const added = wanted.filter(id => !isVoter(id));
	if (added.length + leaving.length === 0) return undefined;
	const isReady = (id: ReplicaId) => (present.get(id)?.deliveredSlot ?? -1) >= deliveredSlot - windowSlots;
	const absent = added.filter(id => !present.has(id));
	if (absent.length > 0) return `${namesOf(absent)} does not answer`;
	const late = added.filter(id => !isReady(id));
	if (late.length > 0) return `${namesOf(late)} catches up`;
	const rankOf = (id: ReplicaId) => (id === self ? 0 : present.has(id) ? 1 : 2);
	const kept = configuration.voters.filter(({id}) => ![...added, ...leaving].includes(id));
	const voters = [...kept, ...added.map(id => ({id, storageId: present.get(id)!.storageId}))]
		// The leader goes on leading. If it leaves, one that answers takes over, and nobody has to wait for one that is down.
		.sort((one, other) => rankOf(one.id) - rankOf(other.id) || one.id - other.id);
	const answering = voters.filter(({id}) => added.includes(id) || (isVoter(id) && isReady(id)));
	if (answering.length < majorityOf(voters.length))
		return `only ${namesOf(answering.map(({id}) => id))} would answer of ${namesOf(voters.map(({id}) => id).sort((one, other) => one - other))}`;
	return {epoch: configuration.epoch + 1, voters};
}

const namesOf = (ids: readonly ReplicaId[]): string => ids.map(id => `r${id}`).join(' ');

/** A heartbeat counts for `electionTimeoutMs`. */
type VoterChangesOptions = Pick<ClusterConfig, 'electionTimeoutMs'> & {
	/** The replicas that are to vote, and how many of them may fail. */
	readonly cluster: () => Pick<ClusterConfig, 'f' | 'replicas'>;
	/** Machines have come or gone since the cluster was founded. */
	readonly hasChanged: () => boolean;
	readonly driver: () => ChatDriver;
	/** Undefined while nothing is received from a peer. */
	readonly senderOf: (peer: ReplicaId) => Pick<Sender, 'storageId' | 'version'> | undefined;
	readonly logVersion: () => LogVersion;
	/** Milliseconds of a monotonic clock. */
	readonly now: () => number;
	readonly log: Logger;
};

/** Knows which voters answer. In the leader, gives votes to replicas that have none (rule R12). */
export class VoterChanges {
	readonly #options: VoterChangesOptions;
	readonly #heartbeats: Heartbeats;
	#lastNotice: string | undefined;
	#isQuiescing = false;

	constructor(options: VoterChangesOptions) {
		this.#options = options;
		this.#heartbeats = new Heartbeats(options);
	}

	onHeartbeat(from: ReplicaId, deliveredSlot: Slot): void {
		this.#heartbeats.add(from, deliveredSlot);
		this.#adjust();
	}

	/** This replica was isolated: it receives nothing any more. */
	onIsolated(): void {
		this.#heartbeats.clear();
	}

	/** The replicas are about to stop with equal logs: the version of the log is not raised any more. */
	quiesce(): void {
		this.#isQuiescing = true;
	}

	/** Peers from which heartbeats arrive. One that has just ended may come back with other storage. */
	get heard(): HeardReplicas {
		return this.#heartbeats.heard;
	}

	/** See `activeVoters`. */
	get active(): readonly ReplicaId[] {
		return activeVoters(this.#replica, this.heard);
	}

	get hasQuorum(): boolean {
		return this.refusalReason === undefined && this.active.length >= this.#replica.voters.majority;
	}

	/** Why requests are refused: every message must reach f+1 disks, even while the cluster is being founded. */
	get refusalReason(): string | undefined {
		if (this.#isFounded) return undefined;
		const {replicasToStart} = this;
		return replicasToStart > 0
			? describeFounding(replicasToStart, this.#options.cluster().f)
			: `too few replicas have a vote: waiting for ${namesOf(this.#missing)}`;
	}

	/** See `ServiceState.replicasToStart`. A replica that has not met the founder yet cannot tell, and says 0. */
	get replicasToStart(): number {
		const {voters, options} = this.#replica;
		if (this.#isFounded || voters.ids.length === 0) return 0;
		const started = new Set([options.id, ...voters.ids, ...this.heard.keys()]);
		return Math.max(0, 2 * this.#options.cluster().f - started.size);
	}

	/** True once a majority of the voters is more than f replicas, which takes 2f voters. */
	get #isFounded(): boolean {
		const {ids, majority} = this.#replica.voters;
		const {cluster, hasChanged} = this.#options;
		return ids.length > 0 && (hasChanged() || majority > cluster().f);
	}

	/** What an administrator wants. Repeated until it is done: then this replica leads with the new voters. */
	replace(ids: readonly ReplicaId[]): CommandResult {
		const {proposer, options} = this.#replica;
		if (proposer.phase !== 'leading') return {ok: false, reason: `r${options.id} does not lead any more`};
		const next = nextVoters(ids, this.#replica, this.heard);
		if (next === undefined) return {ok: true};
		const {ids: voters, majority} = this.#replica.voters;
		// First: without a majority nobody may give up storage, as its votes may be needed.
		if (this.active.length < majority)
			return {ok: false, reason: `only ${namesOf(this.active)} can decide that, of ${namesOf(voters)}`};
		if (typeof next === 'string')
			return {ok: false, reason: next, absent: ids.filter(id => id !== options.id && !this.heard.has(id))};
		this.#options.driver().changeVoters(next);
		return {ok: false, reason: `${namesOf(ids)} gets a vote`};
	}

	/** To be called now and then. Logs who has no vote, and what to do. */
	check(): void {
		const notice = this.#notice;
		if (notice !== undefined && notice !== this.#lastNotice) this.#options.log(notice, 'warn');
		this.#lastNotice = notice;
		if (!this.#isQuiescing) this.#raiseLogVersion();
	}

	/** In the leader, when all voters answer and speak a later version than the log has. */
	#raiseLogVersion(): void {
		const {proposer, voters, options} = this.#replica;
		const {active} = this;
		if (proposer.phase !== 'leading' || active.length < voters.ids.length) return;
		const {driver, log, logVersion, senderOf} = this.#options;
		const versions = active.flatMap(id => (id === options.id ? [] : (senderOf(id)?.version ?? 0)));
		const version = Math.min(latestLogVersion, ...versions);
		if (version <= logVersion().version) return;
		log(
			`all voters speak protocol ${version}: the log needs it from now on, and earlier releases cannot take part any more`,
		);
		driver().propose([createVersionRequest(version)]);
	}

	get #replica() {
		return this.#options.driver().replica;
	}

	/** Replicas of the cluster without any vote. */
	get #missing(): readonly ReplicaId[] {
		const {voters} = this.#replica;
		return this.#options
			.cluster()
			.replicas.flatMap(({id, isLeaving}) => (isLeaving || voters.has(id) ? [] : [id]));
	}

	/**
	 * In the leader. Who has no vote gets one as soon as it has caught up, but the first f together. Who is no replica of the
	 * cluster any more loses it when all others have theirs.
	 */
	#adjust(): void {
		if (this.#replica.proposer.phase !== 'leading') return;
		const {heard} = this;
		const {f, replicas} = this.#options.cluster();
		const {ids} = this.#replica.voters;
		const missing = this.#missing;
		const ready = missing.filter(id => typeof nextVoters([id], this.#replica, heard) === 'object');
		const isComplete = ready.length === missing.length;
		const leaving = isComplete
			? ids.filter(id => !replicas.some(replica => replica.id === id && !replica.isLeaving))
			: [];
		if (ids.length + ready.length - leaving.length <= f) return;
		const next = nextVoters(ready, this.#replica, heard, leaving);
		if (typeof next === 'object') this.#options.driver().changeVoters(next);
	}

	get #notice(): string | undefined {
		const {voters, proposer, leader, learner, options} = this.#replica;
		const own = this.#options.cluster().replicas.find(({id}) => id === options.id);
		if (!own) return 'is no replica of this cluster any more: it may be switched off';
		if (own.isLeaving) return 'leaves the cluster: it has a vote until the others can do without';
		if (this.replicasToStart > 0) return this.refusalReason;
		if (proposer.phase === 'leading' && this.#missing.length > 0)
			return `waits for ${namesOf(this.#missing)}: a replica gets its vote once it answers and has caught up`;
		if (voters.ids.length === 0)
			return 'has no vote yet, and has met no replica that has one: start the one with which the cluster was founded, or, if its storage is lost, a new cluster with another --data';
		const leaderSlot = this.#heartbeats.slotOf(leader ?? options.id);
		if (leaderSlot === undefined || learner.deliveredSlot < leaderSlot) return undefined;
		return voters.isVoting || !voters.has(options.id)
			? undefined
			: `has no vote, as other storage of r${options.id} has it; if this one is to be used, type: paxos-chat replace ${options.id}`;
	}
}
