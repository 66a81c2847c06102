import type {Epoch, Replica, ReplicaId, Slot} from '../../consensus/index.ts';
import type {Cancel, Clock} from '../environment.ts';
import type {Transport} from '../peers/transport.ts';
import type {StateMachine} from '../state-machine.ts';
import type {AcceptedSlot, ReadMessage} from '../wire/messages.ts';

type LinearizableReadsOptions<Command> = {
	readonly core: Replica<Command>;
	readonly clock: Pick<Clock, 'now' | 'defer'>;
	readonly transport: Transport<ReadMessage>;
	readonly machine: Pick<StateMachine<never, never>, 'appliedSlot' | 'configuration'>;
	/** Returns the storage id of a connected peer; undefined if the peer is not connected. */
	storageIdOf(peer: ReplicaId): string | undefined;
};

/** One query to all voters, shared by the reads that began before it was sent. */
type Round = {
	readonly number: number;
	readonly epoch: Epoch;
	/** The answers so far: each voter's highest accepted slot. */
	readonly answers: Map<ReplicaId, Slot>;
	readonly reads: Set<() => void>;
	/** The highest slot among the answers of the first majority; undefined until there is one. */
	slot: Slot | undefined;
};

/** Interval at which unanswered queries are retransmitted. */
const repeatMs = 100;

/**
 * Linearizable reads on any replica, without the leader and without leases (Charapko, Ailijiang and Demirbas,
 * Linearizable Quorum Reads in Paxos, HotStorage 2019).
 *
 * A majority of the voters has accepted every acknowledged slot, so in any majority some voter reports that
 * slot or a later one. The state is up to date once this replica has applied the highest reported slot. If
 * the epoch ends in the meantime, the new voters may have decided more, so they are asked again.
 */
export class LinearizableReads<Command> {
	readonly #options: LinearizableReadsOptions<Command>;
	/** The reads from this turn of the event loop, which share the next round. */
	readonly #queued = new Set<() => void>();
	#rounds: Round[] = [];
	#lastRound = 0;
	#repeatAtMs = 0;

	constructor(options: LinearizableReadsOptions<Command>) {
		this.#options = options;
	}

	/** Milliseconds until `repeatIfDue` has something to do. */
	get dueInMs(): number {
		return this.#rounds.length > 0 ? this.#repeatAtMs - this.#options.clock.now() : Number.POSITIVE_INFINITY;
	}

	/** Calls `done` once the state includes everything that was acknowledged before this call. */
	add(done: () => void): Cancel {
		if (this.#queued.size === 0)
			this.#options.clock.defer(() => {
				const reads = [...this.#queued];
				this.#queued.clear();
				this.#beginRound(reads);
			});
		// Wrap the callback to give each read its own identity, because two reads may share one callback.
		const read = () => done();
		this.#queued.add(read);
		return () => {
			this.#queued.delete(read);
			this.#rounds = this.#rounds.filter(({reads}) => !reads.delete(read) || reads.size > 0);
		};
	}

	onMessage(from: ReplicaId, message: ReadMessage): void {
		const {storageIdOf, transport} = this.#options;
		if (message.type === 'acceptedSlot') this.#onAnswer(from, storageIdOf(from), message);
		else transport.send(from, [this.#answer(message.round)]);
	}

	/** Completes the reads whose slot is applied. Call it whenever the state has changed. */
	check(): void {
		if (this.#rounds.length === 0) return;
		const {core, machine} = this.#options;
		const isOutdated = ({epoch}: Round) => epoch < core.voters.epoch;
		// After a state transfer, the state may be in a later epoch before the core is.
		const isApplied = ({epoch, slot}: Round) =>
			slot !== undefined && slot <= machine.appliedSlot && epoch === machine.configuration.epoch;
		const outdated = this.#rounds.filter(isOutdated);
		const complete = this.#rounds.filter(round => !isOutdated(round) && isApplied(round));
		this.#rounds = this.#rounds.filter(round => !isOutdated(round) && !isApplied(round));
		for (const {reads} of complete) for (const done of reads) done();
		this.#beginRound(outdated.flatMap(({reads}) => [...reads]));
	}

	/** Retransmits the unanswered queries, because they or their answers may have been lost. */
	repeatIfDue(): void {
		if (this.dueInMs > 0) return;
		const {clock, transport} = this.#options;
		this.#repeatAtMs = clock.now() + repeatMs;
		this.check();
		for (const {number, slot} of this.#rounds)
			if (slot === undefined) transport.broadcast([{type: 'acceptedRequest', round: number}]);
	}

	#beginRound(reads: readonly (() => void)[]): void {
		if (reads.length === 0) return;
		const {clock, core, transport} = this.#options;
		const number = ++this.#lastRound;
		if (this.#rounds.length === 0) this.#repeatAtMs = clock.now() + repeatMs;
		this.#rounds.push({
			number,
			epoch: core.voters.epoch,
			answers: new Map(),
			reads: new Set(reads),
			slot: undefined,
		});
		transport.broadcast([{type: 'acceptedRequest', round: number}]);
		this.#onAnswer(core.options.id, core.options.storageId, this.#answer(number));
	}

	/** Answers from memory, which covers every vote that has been or is about to be sent. */
	#answer(round: number): AcceptedSlot {
		const {acceptor, voters} = this.#options.core;
		return {
			type: 'acceptedSlot',
			round,
			epoch: Math.max(0, voters.epoch),
			slot: acceptor.highestAcceptedSlot,
		};
	}

	#onAnswer(
		from: ReplicaId,
		storageId: string | undefined,
		{round: number, epoch, slot}: AcceptedSlot,
	): void {
		const {voters} = this.#options.core;
		const round = this.#rounds.find(each => each.number === number);
		const isVoter = voters.configuration.voters.some(
			voter => voter.id === from && voter.storageId === storageId,
		);
		if (!round || !isVoter || round.epoch !== epoch || voters.epoch !== epoch) return;
		round.answers.set(from, slot);
		if (round.answers.size < voters.majority) return;
		round.slot ??= Math.max(...round.answers.values());
		this.check();
	}
}
