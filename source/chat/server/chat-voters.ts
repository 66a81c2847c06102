import {UsageError} from '../../common/errors.ts';
import type {Logger} from '../../common/logger.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import {wrongConfigAdvice} from '../model/advice.ts';
import {addressOf, type ClusterConfig} from '../model/configuration/cluster.ts';
import {describeFounding, listOf} from '../model/protocol/event-text.ts';
import type {ChatMachine, MachineReplica} from '../storage/log/chat-machine.ts';

type VotingReplica = Pick<MachineReplica, 'core' | 'voters'> & {
	readonly machine: Pick<ChatMachine, 'replicaSet' | 'state'>;
};

/** How long a replica hears no peer before it suggests that the cluster may have moved. */
const aloneMs = 10_000;

/**
 * Decides whether a new cluster has enough voters to accept messages, and advises the operator.
 * Changing the voters is left to the library's `VoterPolicy`.
 */
export class ChatVoters {
	readonly #replica: VotingReplica;
	readonly #log: Logger;
	readonly #now: () => number;
	#lastNotice: string | undefined;
	/** When `check` first found all peers silent; undefined while one is heard. */
	#aloneSinceMs: number | undefined;

	/** `now` returns monotonic time in milliseconds. */
	constructor(replica: VotingReplica, log: Logger, now: () => number) {
		this.#replica = replica;
		this.#log = log;
		this.#now = now;
	}

	/**
	 * The error for a cluster.json whose replicas contradict the voters in the log. The file only tells a new
	 * cluster how far to grow, and a cluster that has accepted a message has all its voters, or all but one.
	 */
	get configError(): UsageError | undefined {
		const {f, replicas, listed} = this.#cluster;
		const {core, machine} = this.#replica;
		const {ids} = core.voters;
		// `listed` is set once another list supersedes that of cluster.json.
		if (listed || ids.length === 0) return undefined;
		const {restoredAt = 0} = machine.replicaSet.replicas;
		const isOtherSize =
			Math.floor(ids.length / 2) !== f && machine.state.state().sessions.some(({slot}) => slot > restoredAt);
		if (!isOtherSize && ids.every(id => addressOf(this.#cluster, id))) return undefined;
		const voters = listOf(ids.toSorted((one, other) => one - other));
		return new UsageError(
			`cluster.json lists ${listOf(replicas.map(({id}) => id))}, but the chat's voters are ${voters}: ${wrongConfigAdvice}`,
		);
	}

	get hasQuorum(): boolean {
		return this.#isFounded && this.#replica.voters.hasQuorum;
	}

	/** Whether this replica reaches a majority and no connected peer has reported a later slot. */
	get isUpToDate(): boolean {
		const {hasQuorum, isBehind} = this.#replica.voters;
		return hasQuorum && !isBehind;
	}

	/**
	 * Like `isUpToDate`, but the leader must be in reach. Without it, a whole majority can lag behind its own
	 * votes.
	 */
	get isUpToDateWithLeader(): boolean {
		const {active, leader} = this.#replica.voters;
		return this.isUpToDate && leader !== null && active.includes(leader);
	}

	/**
	 * The reason for refusing requests while the cluster has too few voters to store each message on f+1 disks.
	 */
	get refusalReason(): string | undefined {
		if (this.#isFounded) return undefined;
		const {replicasToStart} = this;
		return replicasToStart
			? describeFounding(replicasToStart, this.#cluster.f)
			: `too few replicas have a vote: waiting for ${listOf(this.#replica.voters.missing)}`;
	}

	/** See `ServiceState.replicasToStart`. It is null on a replica that has not yet heard from the founder. */
	get replicasToStart(): number | null {
		const {core, voters} = this.#replica;
		const {ids} = core.voters;
		if (this.#isFounded || ids.length === 0) return null;
		const started = new Set([core.options.id, ...ids, ...voters.livePeers.keys()]);
		return Math.max(0, 2 * this.#cluster.f - started.size);
	}

	/**
	 * The lowest slot that founding the cluster cannot need. Slot 1 names the first voters. The next change of
	 * voters makes them at least f+1, and each later one may add a single replica.
	 */
	get firstSlotAfterFounding(): Slot {
		const {core, voters} = this.#replica;
		const changes = Math.min(voters.missing.length, this.#cluster.f + 1);
		return changes === 0 ? 2 : Math.max(1, core.learner.deliveredSlot) + changes + 1;
	}

	/** Logs advice for the operator. Call periodically. */
	check(): void {
		const isAlone = this.#cluster.replicas.length > 1 && this.#replica.voters.livePeers.size === 0;
		this.#aloneSinceMs = isAlone ? (this.#aloneSinceMs ?? this.#now()) : undefined;
		const notice = this.#notice;
		if (notice !== undefined && notice !== this.#lastNotice) this.#log(notice, 'warn');
		this.#lastNotice = notice;
	}

	get #cluster(): ClusterConfig {
		return this.#replica.machine.replicaSet.cluster;
	}

	/**
	 * Whether the cluster has finished bootstrapping: its quorum size exceeds f, or its replica list has
	 * changed.
	 */
	get #isFounded(): boolean {
		const {core, machine} = this.#replica;
		const {ids, majority} = core.voters;
		const {slot, restoredAt = 0} = machine.replicaSet.replicas;
		return ids.length > 0 && (slot > restoredAt || majority > this.#cluster.f);
	}

	/**
	 * Clients see this text too, so its hints do not use `programName`, which may be a path on this machine.
	 */
	get #notice(): string | undefined {
		const {voters, proposer, leader, learner, options} = this.#replica.core;
		const {missing} = this.#replica.voters;
		// The new replicas dial every replica that is still listed, but nobody is left to tell a released one.
		if (this.#isFounded && this.#aloneSinceMs !== undefined && this.#now() - this.#aloneSinceMs >= aloneMs)
			return `hears no other replica; if the cluster has moved, run \`paxos-chat monitor --once\` on one of its new machines: if that does not list r${options.id}, this replica was removed and may be switched off`;
		if (addressOf(this.#cluster, options.id)?.isLeaving)
			return 'is leaving the cluster: keep it running until it reports that it may be switched off';
		if (this.replicasToStart) return this.refusalReason;
		if (proposer.phase === 'leading' && missing.length > 0)
			return `waiting for ${listOf(missing)}: a replica gets its vote once it is reachable and has caught up`;
		// Founding is right only if no replica has a log, which takes an answer from every one of them.
		const {livePeers} = this.#replica.voters;
		const isEmpty = ({id}: {readonly id: ReplicaId}) =>
			id === options.id || livePeers.get(id)?.deliveredSlot === 0;
		if (voters.ids.length === 0 && this.#cluster.replicas.every(isEmpty))
			return 'all replicas are up, but none has a log: if this is a new cluster, run `paxos-chat found` with the same --secret-file';
		const leaderSlot = this.#replica.voters.lastSlotOf(leader ?? options.id);
		if (leaderSlot === undefined || learner.deliveredSlot < leaderSlot) return undefined;
		return voters.isVoting || !voters.has(options.id)
			? undefined
			: `has no vote because different storage holds the vote of r${options.id}; to use this storage, add your usual --data and --config, and run: paxos-chat replace ${options.id}`;
	}
}
