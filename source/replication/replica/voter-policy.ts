import type {Configuration, Replica, ReplicaId, Slot, Voter} from '../../consensus/index.ts';
import {majorityOf} from '../../consensus/index.ts';
import type {Clock} from '../environment.ts';
import type {ReplicaSet} from '../state-machine.ts';

type LivePeer = {readonly storageId: string; readonly deliveredSlot: Slot};
/** The peers with a recent heartbeat. */
export type LivePeers = ReadonlyMap<ReplicaId, LivePeer>;

/**
 * The result of `VoterPolicy.replace`. `absent` lists the replicas to be replaced that are not responding.
 */
export type ReplaceResult =
	| {readonly ok: true}
	| {readonly ok: false; readonly reason: string; readonly absent?: readonly ReplicaId[]};

type VoterPolicyOptions<Command> = {
	readonly core: Replica<Command>;
	readonly clock: Pick<Clock, 'now'>;
	/** How long a heartbeat counts as a sign of life. */
	readonly electionTimeoutMs: number;
	replicaSet(): Pick<ReplicaSet, 'wantedVoters' | 'allowsVoters'>;
	/** Returns the storage id of a connected peer; undefined if the peer is not connected. */
	storageIdOf(peer: ReplicaId): string | undefined;
	changeVoters(next: Configuration): void;
};

/**
 * Tracks which peers are alive, and on the leader moves the voters toward the state machine's replica set
 * (rule R12). A replica gets its vote once it has caught up. New storage of an existing voter gets one only
 * through `replace`, because the old storage may merely be unreachable.
 */
export class VoterPolicy<Command> {
	readonly #options: VoterPolicyOptions<Command>;
	readonly #heartbeats = new Map<ReplicaId, LivePeer & {readonly atMs: number}>();
	/**
	 * The current catch-up round of each non-voting replica, with the leader's delivered slot at the start of
	 * the round (Ongaro, Consensus: Bridging Theory and Practice, section 4.2.1). Rounds are timed because lag
	 * in slots is misleading: a few slots may hold megabytes.
	 */
	readonly #rounds = new Map<
		ReplicaId,
		{readonly slot: Slot; readonly atMs: number; readonly wasShort: boolean}
	>();
	#isPaused = false;

	constructor(options: VoterPolicyOptions<Command>) {
		this.#options = options;
	}

	get isPaused(): boolean {
		return this.#isPaused;
	}

	/** The connected peers that have recently sent a heartbeat and whose storage has not changed since. */
	get livePeers(): LivePeers {
		const {storageIdOf} = this.#options;
		return new Map(
			[...this.#heartbeats].filter(
				([id, {storageId, atMs}]) => this.#isRecent(atMs) && storageIdOf(id) === storageId,
			),
		);
	}

	/** Whether a live peer has reported a later slot than this replica has delivered. */
	get isBehind(): boolean {
		const {deliveredSlot} = this.#options.core.learner;
		return [...this.livePeers.values()].some(peer => peer.deliveredSlot > deliveredSlot);
	}

	/** The voters that are alive, including this replica if it has a vote. */
	get active(): readonly ReplicaId[] {
		const {options, voters} = this.#options.core;
		const {livePeers} = this;
		return voters.configuration.voters.flatMap(({id, storageId}) => {
			const current = id === options.id ? options.storageId : livePeers.get(id)?.storageId;
			return current === storageId ? [id] : [];
		});
	}

	/** True if a majority of the voters is alive. */
	get hasQuorum(): boolean {
		return this.active.length >= this.#options.core.voters.majority;
	}

	/**
	 * The leader, if there is recent evidence of one. On a partitioned replica the core's `leader` goes stale,
	 * because a view change needs a majority.
	 */
	get leader(): ReplicaId | null {
		const {failureDetector, leader} = this.#options.core;
		return this.hasQuorum && !failureDetector.isSuspecting ? leader : null;
	}

	/** The replicas that should be voters, but are not in the current configuration. */
	get missing(): readonly ReplicaId[] {
		const {core, replicaSet} = this.#options;
		return replicaSet().wantedVoters.filter(id => !core.voters.has(id));
	}

	/** Returns the slot that a peer had delivered at its last heartbeat, however old that is. */
	lastSlotOf(peer: ReplicaId): Slot | undefined {
		return this.#heartbeats.get(peer)?.deliveredSlot;
	}

	onHeartbeat(from: ReplicaId, deliveredSlot: Slot): void {
		const {clock, core, storageIdOf} = this.#options;
		const storageId = storageIdOf(from);
		if (storageId !== undefined) this.#heartbeats.set(from, {storageId, deliveredSlot, atMs: clock.now()});
		if (core.proposer.phase !== 'leading' || this.#isPaused) return;
		if (core.voters.has(from)) this.#rounds.delete(from);
		else this.#trackRound(from, deliveredSlot);
		this.#adjust();
	}

	/**
	 * On the leader, proposes another epoch with the same voters. Deciding it confirms that they have taken
	 * over, and so releases the replicas that have left (rule R13).
	 */
	confirmHandOver(): void {
		const {core, changeVoters} = this.#options;
		if (core.proposer.phase !== 'leading' || this.#isPaused) return;
		const {epoch, voters} = core.voters.configuration;
		changeVoters({epoch: epoch + 1, voters: inLeadingOrder(voters, core.options.id, this.livePeers)});
	}

	/** Forgets all heartbeats, because this replica has been isolated. */
	forgetPeers(): void {
		this.#heartbeats.clear();
	}

	/** Stops changing the voters and the version, for example so that all logs are equal before a shutdown. */
	pause(): void {
		this.#isPaused = true;
	}

	resume(): void {
		this.#isPaused = false;
	}

	/**
	 * Makes these replicas voters with their current storage. Repeat it on the leader until the result is `ok`.
	 */
	replace(ids: readonly ReplicaId[]): ReplaceResult {
		const {core, changeVoters} = this.#options;
		const {options, proposer, voters} = core;
		const {active, livePeers} = this;
		if (proposer.phase !== 'leading') return {ok: false, reason: `r${options.id} is no longer the leader`};
		const next = nextVoters(core, livePeers, ids);
		if (next === undefined) return {ok: true};
		// Without a quorum no replica may discard its storage, whose votes may be needed, so check that first.
		if (active.length < voters.majority)
			return {ok: false, reason: `no quorum: only ${namesOf(active)} of ${namesOf(voters.ids)} can vote`};
		if (typeof next === 'string')
			return {ok: false, reason: next, absent: ids.filter(id => id !== options.id && !livePeers.has(id))};
		changeVoters(next);
		return {ok: false, reason: `${namesOf(ids)} is becoming a voter`};
	}

	#trackRound(peer: ReplicaId, deliveredSlot: Slot): void {
		const {clock, core} = this.#options;
		const round = this.#rounds.get(peer);
		if (round && deliveredSlot < round.slot) return;
		const slot = core.learner.deliveredSlot;
		const wasShort = deliveredSlot >= slot || (round !== undefined && this.#isRecent(round.atMs));
		this.#rounds.set(peer, {slot, atMs: clock.now(), wasShort});
	}

	/** Whether the peer's last and current catch-up rounds are both shorter than an election timeout. */
	#keepsUp(peer: ReplicaId): boolean {
		const round = this.#rounds.get(peer);
		return round?.wasShort === true && this.#isRecent(round.atMs);
	}

	#isRecent(atMs: number): boolean {
		const {clock, electionTimeoutMs} = this.#options;
		return atMs > clock.now() - electionTimeoutMs;
	}

	#adjust(): void {
		const {core, changeVoters, replicaSet} = this.#options;
		const {wantedVoters, allowsVoters} = replicaSet();
		const {ids} = core.voters;
		const {missing} = this;
		const leaving = ids.filter(id => !wantedVoters.includes(id));
		if (missing.length + leaving.length === 0) return;
		const {livePeers} = this;
		const ready = missing.filter(
			id => this.#keepsUp(id) && typeof nextVoters(core, livePeers, [id]) === 'object',
		);
		// Candidate changes, in order of preference: the full change; the same with one new voter left out, or
		// with one extra voter demoted, to keep the count odd; and finally adding the new voters without removing
		// anyone.
		const change = [
			{added: ready, removed: leaving},
			{added: ready.slice(0, -1), removed: leaving},
			{added: [], removed: [...leaving, ...this.#spareVoter(leaving)]},
			{added: ready, removed: []},
		].find(({added, removed}) =>
			allowsVoters(ids.length + added.length - removed.length, removed.length > 0),
		);
		const next = change && nextVoters(core, livePeers, change.added, change.removed);
		if (typeof next === 'object') changeVoters(next);
	}

	/**
	 * Picks one remaining voter to demote along with the leaving ones, preferring one that is down. Returns
	 * none if no voter is leaving, or if the rest could not tolerate a failure.
	 */
	#spareVoter(leaving: readonly ReplicaId[]): readonly ReplicaId[] {
		const {options, voters} = this.#options.core;
		const staying = voters.configuration.voters.filter(({id}) => !leaving.includes(id));
		if (leaving.length === 0 || staying.length <= 3) return [];
		return [inLeadingOrder(staying, options.id, this.livePeers).at(-1)!.id];
	}
}

/**
 * Returns the configuration of the next epoch, in which the `wanted` replicas vote with their current storage
 * and the `leaving` ones do not. Returns undefined if nothing would change, or a reason if the change must
 * wait.
 *
 * An epoch whose voters never respond would halt the cluster permanently. So every new voter, and a majority
 * of the new configuration, must be alive and nearly caught up. Only the leader can judge that.
 */
export function nextVoters<Command>(
	{options, learner, voters: {configuration}}: Replica<Command>,
	livePeers: LivePeers,
	wanted: readonly ReplicaId[],
	leaving: readonly ReplicaId[] = [],
): Configuration | string | undefined {
	const {id: self, storageId, windowSlots} = options;
	const {deliveredSlot} = learner;
	const alive = new Map([...livePeers, [self, {storageId, deliveredSlot}]]);
	const isVoter = (id: ReplicaId) =>
		configuration.voters.some(voter => voter.id === id && voter.storageId === alive.get(id)?.storageId);
	const added = wanted.filter(id => !isVoter(id));
	if (added.length + leaving.length === 0) return undefined;
	const isCaughtUp = (id: ReplicaId) => (alive.get(id)?.deliveredSlot ?? -1) >= deliveredSlot - windowSlots;
	const absent = added.filter(id => !alive.has(id));
	if (absent.length > 0) return `${namesOf(absent)} does not answer`;
	const behind = added.filter(id => !isCaughtUp(id));
	if (behind.length > 0) return `${namesOf(behind)} is still catching up`;
	const kept = configuration.voters.filter(({id}) => ![...added, ...leaving].includes(id));
	const joining = added.map(id => ({id, storageId: alive.get(id)!.storageId}));
	const voters = inLeadingOrder([...kept, ...joining], self, livePeers);
	const ids = voters.map(({id}) => id);
	const answering = ids.filter(id => added.includes(id) || (isVoter(id) && isCaughtUp(id)));
	if (answering.length < majorityOf(ids.length))
		return `only ${namesOf(answering)} of ${namesOf(ids.toSorted((one, other) => one - other))} would answer`;
	return {epoch: configuration.epoch + 1, voters};
}

/** Sorts voters by preference to lead the next epoch: the leader, live replicas, the rest. */
function inLeadingOrder(voters: readonly Voter[], leader: ReplicaId, livePeers: LivePeers): readonly Voter[] {
	const rankOf = (id: ReplicaId) => (id === leader ? 0 : livePeers.has(id) ? 1 : 2);
	return voters.toSorted((one, other) => rankOf(one.id) - rankOf(other.id) || one.id - other.id);
}

const namesOf = (ids: readonly ReplicaId[]): string => ids.map(id => `r${id}`).join(' ');
