import type {Epoch, Replica, ReplicaId, Slot} from '../../consensus/index.ts';

/** Asks a voter what it has accepted. */
export type AcceptedRequest = {readonly type: 'acceptedRequest'; readonly round: number};
/** The answer: the highest slot for which it has voted in this epoch or before. */
export type AcceptedSlot = {
	readonly type: 'acceptedSlot';
	readonly round: number;
	readonly epoch: Epoch;
	readonly slot: Slot;
};
export type FreshnessMessage = AcceptedRequest | AcceptedSlot;

type FreshReadsOptions<Command> = {
	readonly replica: Replica<Command>;
	/** Up to here the state is applied. */
	readonly appliedSlot: () => Slot;
	/** The storage with which a peer is connected. */
	readonly storageIdOf: (peer: ReplicaId) => string | undefined;
	/** Sends a message to all peers. */
	readonly broadcast: (message: FreshnessMessage) => void;
	readonly send: (to: ReplicaId, message: FreshnessMessage) => void;
};

/** A question to all voters, for all reads that began before it. */
type Round = {
	readonly number: number;
	readonly epoch: Epoch;
	readonly slots: Map<ReplicaId, Slot>;
	readonly done: Set<() => void>;
	/** The highest slot that a majority has accepted something for, once a majority has answered. */
	slot: Slot | undefined;
};

/**
 * Reads that see everything that was acknowledged before they began, on any replica, without the leader and without a clock
 * (Charapko, Ailijiang and Demirbas, Linearizable Quorum Reads in Paxos, HotStorage 2019).
 *
 * What was acknowledged was accepted by a majority of the voters. So of any majority one names that slot, or a later one. When
 * this replica has applied up to there, its state is fresh. If the epoch has ended meanwhile, other voters may have
 * decided more, and they are asked again.
 */
export class FreshReads<Command> {
	readonly #options: FreshReadsOptions<Command>;
	#rounds: Round[] = [];
	#lastRound = 0;

	constructor(options: FreshReadsOptions<Command>) {
		this.#options = options;
	}

	get isWaiting(): boolean {
		return this.#rounds.length > 0;
	}

	/** Calls back, each in its turn, when the state is as fresh as it must be for reads that began before this call. */
	begin(done: readonly (() => void)[]): void {
		const {replica, broadcast} = this.#options;
		const number = ++this.#lastRound;
		const {epoch} = replica.voters;
		this.#rounds.push({number, epoch, slots: new Map(), done: new Set(done), slot: undefined});
		broadcast({type: 'acceptedRequest', round: number});
		this.#onAnswer(replica.options.id, replica.options.storageId, {round: number, ...this.#accepted()});
	}

	/** This read has given up. Nobody is asked any more for a round without reads. */
	cancel(done: () => void): void {
		this.#rounds = this.#rounds.filter(round => !round.done.delete(done) || round.done.size > 0);
	}

	onMessage(from: ReplicaId, message: FreshnessMessage): void {
		const {send, storageIdOf} = this.#options;
		if (message.type === 'acceptedSlot') this.#onAnswer(from, storageIdOf(from), message);
		else send(from, {type: 'acceptedSlot', round: message.round, ...this.#accepted()});
	}

	/** To be called when slots were applied. */
	check(): void {
		const {appliedSlot, replica} = this.#options;
		const applied = appliedSlot();
		const ready = this.#rounds.filter(
			({slot, epoch}) => (slot !== undefined && slot <= applied) || epoch < replica.voters.epoch,
		);
		if (ready.length === 0) return;
		this.#rounds = this.#rounds.filter(round => !ready.includes(round));
		const outdated = ready.filter(({epoch}) => epoch < replica.voters.epoch);
		for (const round of ready) if (!outdated.includes(round)) for (const done of round.done) done();
		if (outdated.length > 0) this.begin(outdated.flatMap(({done}) => [...done]));
	}

	/** Questions or answers may have been lost. To be called now and then. */
	repeat(): void {
		for (const {number, slot} of this.#rounds)
			if (slot === undefined) this.#options.broadcast({type: 'acceptedRequest', round: number});
	}

	/** What it accepted before a vote was sent is among it, as it comes from memory. */
	#accepted(): Pick<AcceptedSlot, 'epoch' | 'slot'> {
		const {acceptor, voters} = this.#options.replica;
		return {epoch: Math.max(0, voters.epoch), slot: acceptor.highestAcceptedSlot};
	}

	#onAnswer(
		from: ReplicaId,
		storageId: string | undefined,
		{round: number, epoch, slot}: Omit<AcceptedSlot, 'type'>,
	): void {
		const {voters} = this.#options.replica;
		const round = this.#rounds.find(each => each.number === number);
		const isVoter = voters.configuration.voters.some(
			voter => voter.id === from && voter.storageId === storageId,
		);
		if (!round || !isVoter || round.epoch !== epoch || voters.epoch !== epoch) return;
		round.slots.set(from, slot);
		if (round.slots.size < voters.majority) return;
		round.slot ??= Math.max(...round.slots.values());
		this.check();
	}
}
