import type {ReplicaId} from '../consensus/index.ts';
import type {Transport} from './transport.ts';

/** For how long votes collect before a proposal takes them along. A replica that has not voted for as long is not busy. */
const batchTicks = 2;
/** Keeps followers well within `windowSlots` of the leader, also on fast machines. */
const maxBatchVotes = 16;
/** For how long a peer is taken to wait for decisions, after it has proposed or asked for something. */
const waitingTicks = 50;
/** What peers send without waiting for anything. */
const routineMessages = new Set(['accepted', 'heartbeat', 'logHash']);

/**
 * Halves the packets of three busy replicas. The core broadcasts each vote, but usually one peer at most waits for it: the leader,
 * or a follower that has forwarded a request. That one gets it at once. Others get it with a later proposal or heartbeat, as Raft's
 * followers learn of a commit, or when this replica is not busy any more. A replica that is not busy delays nothing.
 *
 * This only delays and repeats messages, as any network may.
 */
export class VoteBatching<Message extends {readonly type: string}> implements Transport<Message> {
	readonly #transport: Transport<Message>;
	readonly #isEnabled: () => boolean;
	/** Votes that were not broadcast yet. */
	readonly #votes: Message[] = [];
	/** The peers that wait, and up to which tick. */
	readonly #waiting = new Map<ReplicaId, number>();
	#ticks = 0;
	#lastBatchTick = 0;
	#lastVoteTick = Number.NEGATIVE_INFINITY;

	/**
	 * `isEnabled`: each follower decides by its own vote and that of the leader. Otherwise it needs those of other followers, which
	 * cannot know that it waits.
	 */
	constructor(transport: Transport<Message>, isEnabled: () => boolean) {
		this.#transport = transport;
		this.#isEnabled = isEnabled;
	}

	broadcast(messages: readonly Message[]): void {
		// The core delivers after a whole packet, and drops a `prepare` of an epoch whose first slot it has not delivered.
		if (messages.some(({type}) => type === 'prepare')) this.#broadcastAfterVotes([]);
		// A follower applies several slots in little more time than one.
		const isCollecting = this.#ticks - this.#lastBatchTick < batchTicks && this.#votes.length < maxBatchVotes;
		if (messages.every(({type}) => type === 'accepted')) this.#vote(messages);
		else if (isCollecting && messages.every(({type}) => type === 'accept'))
			this.#transport.broadcast(messages);
		else this.#broadcastAfterVotes(messages);
	}

	send(to: ReplicaId, messages: readonly Message[]): void {
		this.#transport.send(to, messages);
	}

	/** To be called before the core gets them. */
	onMessages(from: ReplicaId, messages: readonly Message[]): void {
		if (messages.every(({type}) => routineMessages.has(type))) return;
		if (!this.#waiting.has(from)) this.#broadcastAfterVotes([]);
		this.#waiting.set(from, this.#ticks + waitingTicks);
	}

	/** To be called with each tick of the core. */
	tick(): void {
		this.#ticks++;
		for (const [peer, lastTick] of this.#waiting) if (lastTick < this.#ticks) this.#waiting.delete(peer);
		if (!this.#isBusy) this.#broadcastAfterVotes([]);
	}

	get #isBusy(): boolean {
		return this.#ticks - this.#lastVoteTick < batchTicks;
	}

	#vote(votes: readonly Message[]): void {
		if (votes.length === 0) return;
		if (this.#isBusy && this.#waiting.size <= 1 && this.#isEnabled()) {
			for (const vote of votes) this.#votes.push(vote);
			for (const peer of this.#waiting.keys()) this.#transport.send(peer, votes);
		} else this.#broadcastAfterVotes(votes);
		this.#lastVoteTick = this.#ticks;
	}

	#broadcastAfterVotes(messages: readonly Message[]): void {
		const all = this.#votes.length === 0 ? messages : [...this.#votes.splice(0), ...messages];
		this.#lastBatchTick = this.#ticks;
		if (all.length > 0) this.#transport.broadcast(all);
	}
}
