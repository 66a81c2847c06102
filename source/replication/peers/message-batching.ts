import type {Accept, ReplicaId, Slot} from '../../consensus/index.ts';
import type {Tagged} from '../wire/messages.ts';
import type {Transport} from './transport.ts';

/** For how long votes collect before a proposal takes them along. A replica that has not voted for as long is not busy. */
const batchTicks = 2;
/** Keeps followers well within `windowSlots` of the leader, also on fast machines. */
const maxBatchVotes = 16;
/** Number of requests from which a proposal is not delayed. It costs more to apply than to send, and followers would work in bursts. */
const largeProposal = 64;
/** For how long a peer is taken to wait for decisions, after it has proposed or asked for something. */
const waitingTicks = 50;
/** What peers send without waiting for anything. */
const routineMessages = new Set(['accepted', 'heartbeat', 'logHash']);

/**
 * Saves most packets of three busy replicas. The core broadcasts each proposal and each vote, but a slot needs few of them at once.
 *
 * - A vote goes to the peer that waits for it, if there is one at most: the leader, or a follower that has forwarded a request.
 *   Others get it with a later proposal or heartbeat, as Raft's followers learn of a commit.
 * - A proposal goes to the follower that has lately voted first, which makes a majority with the leader ("thrifty" in Moraru et al.,
 *   Egalitarian Paxos, 2013). The other one gets those of a tick together, and takes its place if it votes first then.
 *
 * A replica that is not busy delays nothing. This only delays and repeats messages, as any network may.
 */
export class MessageBatching<Message extends Tagged> implements Transport<Message> {
	readonly #transport: Transport<Message>;
	readonly #twoPeers: () => readonly ReplicaId[] | undefined;
	/** Votes that were not broadcast yet. */
	readonly #votes: Message[] = [];
	/** Proposals that only the faster follower has. */
	#delayed:
		| {readonly faster: ReplicaId; readonly slower: ReplicaId; readonly proposals: Message[]}
		| undefined;
	/** The highest slot for which a peer has voted, and the peer that was first. */
	#firstVote: {readonly slot: Slot; readonly from: ReplicaId} | undefined;
	/** The peers that wait, and up to which tick. */
	readonly #waiting = new Map<ReplicaId, number>();
	#isLastProposalLarge = false;
	#ticks = 0;
	#lastBatchTick = 0;
	#lastVoteTick = Number.NEGATIVE_INFINITY;

	/**
	 * `twoPeers`: the other voters if there are three in all, so that each follower decides by its own vote and that of the leader.
	 * Otherwise it needs those of other followers, which cannot know that it waits, and nothing is delayed.
	 */
	constructor(transport: Transport<Message>, twoPeers: () => readonly ReplicaId[] | undefined) {
		this.#transport = transport;
		this.#twoPeers = twoPeers;
	}

	broadcast(messages: readonly Message[]): void {
		// The core delivers after a whole packet, and drops a `prepare` of an epoch whose first slot it has not delivered.
		if (messages.some(({type}) => type === 'prepare')) this.#broadcastAfterDelayed([]);
		for (const message of messages)
			if (isProposal(message)) this.#isLastProposalLarge = message.value.requests.length >= largeProposal;
		// A follower applies several slots in little more time than one.
		const isCollecting = this.#ticks - this.#lastBatchTick < batchTicks && this.#votes.length < maxBatchVotes;
		if (this.#isLastProposalLarge) this.#broadcastAfterDelayed(messages);
		else if (messages.every(isVote)) this.#vote(messages);
		else if (isCollecting && messages.every(isProposal)) this.#propose(messages);
		else this.#broadcastAfterDelayed(messages);
	}

	send(to: ReplicaId, messages: readonly Message[]): void {
		this.#transport.send(to, messages);
	}

	/** To be called before the core gets them. */
	onMessages(from: ReplicaId, messages: readonly Message[]): void {
		for (const message of messages)
			if (isVote(message) && message.slot > (this.#firstVote?.slot ?? 0))
				this.#firstVote = {slot: message.slot, from};
		if (messages.every(({type}) => routineMessages.has(type))) return;
		if (!this.#waiting.has(from)) this.#broadcastAfterDelayed([]);
		this.#waiting.set(from, this.#ticks + waitingTicks);
	}

	/** To be called with each tick of the core. */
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
			this.#delayed.proposals.push(...proposals);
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
