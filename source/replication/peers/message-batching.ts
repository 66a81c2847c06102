import type {Accept, ReplicaId, Slot} from '../../consensus/index.ts';
import type {Tagged} from '../wire/messages.ts';
import type {Transport} from './transport.ts';

/**
 * How many ticks votes are batched for before they are piggybacked on a proposal. A replica that has not
 * voted for this long counts as idle.
 */
const batchTicks = 2;
/**
 * The maximum number of votes in a batch. Keeps followers well within `windowSlots` of the leader, even on
 * fast machines.
 */
const maxBatchVotes = 16;
/**
 * A proposal with this many requests is never delayed: applying it costs more than sending it, and followers
 * would work in bursts.
 */
const largeProposalRequests = 64;
/** How many ticks a peer is assumed to be waiting for decisions after it sends a proposal or a request. */
const waitingTicks = 50;
/** Message types that do not indicate that the sender is waiting for anything. */
const routineMessageTypes = new Set(['accepted', 'heartbeat', 'logHash']);

/**
 * Eliminates most packets in a busy cluster of three. The core broadcasts every proposal and every vote, but
 * few of them are needed immediately to decide a slot.
 *
 * - If at most one peer is waiting (the leader, or a follower that has forwarded a request), a vote goes only
 *   to that peer. The others receive it with a later proposal or heartbeat, much as Raft's followers learn of
 *   a commit.
 * - A proposal goes to the follower that most recently voted first, which forms a majority with the leader
 *   ("thrifty" in Moraru et al., Egalitarian Paxos, 2013). The other follower receives a tick's proposals in
 *   one batch, and takes over the role if it then votes first.
 *
 * An idle replica delays nothing. Batching is safe because it only delays and duplicates messages, as any
 * network may.
 */
export class MessageBatching<Message extends Tagged> implements Transport<Message> {
	readonly #transport: Transport<Message>;
	readonly #twoPeers: () => readonly ReplicaId[] | undefined;
	/** Votes that have not been broadcast yet. */
	readonly #votes: Message[] = [];
	/** Proposals that so far have been sent only to the faster follower. */
	#delayed:
		| {readonly faster: ReplicaId; readonly slower: ReplicaId; readonly proposals: Message[]}
		| undefined;
	/** The highest slot for which a peer has voted, and the peer that voted first. */
	#firstVote: {readonly slot: Slot; readonly from: ReplicaId} | undefined;
	/** The peers that are waiting for decisions, each with the tick until which it counts as waiting. */
	readonly #waiting = new Map<ReplicaId, number>();
	#isLastProposalLarge = false;
	#ticks = 0;
	#lastBatchTick = 0;
	#lastVoteTick = Number.NEGATIVE_INFINITY;

	/**
	 * `twoPeers` returns the other two voters if there are exactly three, in which case a follower can decide
	 * with its own vote and the leader's. With more voters nothing is delayed: a follower then needs the votes
	 * of other followers, which cannot know that it is waiting.
	 */
	constructor(transport: Transport<Message>, twoPeers: () => readonly ReplicaId[] | undefined) {
		this.#transport = transport;
		this.#twoPeers = twoPeers;
	}

	broadcast(messages: readonly Message[]): void {
		// Flush delayed messages before a `prepare`. The receiver's core delivers slots only at the end of a
		// packet, and would drop a `prepare` for an epoch that it has not reached yet.
		if (messages.some(({type}) => type === 'prepare')) this.#broadcastAfterDelayed([]);
		for (const message of messages)
			if (isProposal(message))
				this.#isLastProposalLarge = message.value.requests.length >= largeProposalRequests;
		// Batching pays off, because a follower applies several slots almost as fast as one.
		const isCollecting = this.#ticks - this.#lastBatchTick < batchTicks && this.#votes.length < maxBatchVotes;
		if (this.#isLastProposalLarge) this.#broadcastAfterDelayed(messages);
		else if (messages.every(isVote)) this.#vote(messages);
		else if (isCollecting && messages.every(isProposal)) this.#propose(messages);
		else this.#broadcastAfterDelayed(messages);
	}

	send(to: ReplicaId, messages: readonly Message[]): void {
		this.#transport.send(to, messages);
	}

	/** Observes received messages. Call it before passing them to the core. */
	onMessages(from: ReplicaId, messages: readonly Message[]): void {
		for (const message of messages)
			if (isVote(message) && message.slot > (this.#firstVote?.slot ?? 0))
				this.#firstVote = {slot: message.slot, from};
		if (messages.every(({type}) => routineMessageTypes.has(type))) return;
		if (!this.#waiting.has(from)) this.#broadcastAfterDelayed([]);
		this.#waiting.set(from, this.#ticks + waitingTicks);
	}

	/** Flushes delayed messages that are due. Call it on every tick of the core. */
	tick(): void {
		this.#ticks++;
		for (const [peer, lastTick] of this.#waiting) if (lastTick < this.#ticks) this.#waiting.delete(peer);
		if (!this.#isBusy || this.#delayed) this.#broadcastAfterDelayed([]);
	}

	get #isBusy(): boolean {
		return this.#ticks - this.#lastVoteTick < batchTicks;
	}

	#propose(proposals: readonly Message[]): void {
		if (!this.#delayed && this.#isBusy && this.#waiting.size === 0) {
			const peers = this.#twoPeers();
			const faster = peers?.find(peer => peer === this.#firstVote?.from);
			const slower = peers?.find(peer => peer !== faster);
			if (faster !== undefined && slower !== undefined) this.#delayed = {faster, slower, proposals: []};
		}

		if (this.#delayed) {
			for (const proposal of proposals) this.#delayed.proposals.push(proposal);
			this.#transport.send(this.#delayed.faster, proposals);
		} else this.#transport.broadcast(proposals);
	}

	#vote(votes: readonly Message[]): void {
		if (votes.length === 0) return;
		if (this.#isBusy && this.#waiting.size <= 1 && this.#twoPeers()) {
			for (const vote of votes) this.#votes.push(vote);
			for (const peer of this.#waiting.keys()) this.#transport.send(peer, votes);
		} else this.#broadcastAfterDelayed(votes);
		this.#lastVoteTick = this.#ticks;
	}

	#broadcastAfterDelayed(messages: readonly Message[]): void {
		const all = this.#votes.length === 0 ? messages : [...this.#votes.splice(0), ...messages];
		this.#lastBatchTick = this.#ticks;
		const delayed = this.#delayed;
		this.#delayed = undefined;
		if (delayed) {
			if (all.length > 0) this.#transport.send(delayed.faster, all);
			this.#transport.send(delayed.slower, [...delayed.proposals, ...all]);
		} else if (all.length > 0) this.#transport.broadcast(all);
	}
}

const isProposal = (message: Tagged): message is Accept<unknown> => message.type === 'accept';
const isVote = (message: Tagged): message is {readonly type: string; readonly slot: Slot} =>
	message.type === 'accepted';
