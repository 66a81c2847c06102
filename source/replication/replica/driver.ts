import type {
	Configuration,
	Decision,
	Input,
	JournalEntry,
	Message,
	OutgoingMessage,
	Output,
	ProtocolEvent,
	Replica,
	ReplicaId,
	Requests,
	Slot,
	View,
} from '../../consensus/index.ts';
import {assert} from '../../consensus/index.ts';
import type {DurableLog} from '../journal/durable-log.ts';
import type {Transport} from '../peers/transport.ts';
import {isCoreMessage, type Tagged} from '../wire/messages.ts';
import {toleranceMs} from './cluster-clock.ts';

/**
 * The driver's callbacks into the state machine and its clients. `Other` is the type of peer messages that
 * are not for the core.
 */
export type DriverCallbacks<Command, Other> = {
	/** Called in slot order, without gaps, once for each slot. */
	apply(decisions: readonly Decision<Command>[]): void;
	/** Returns true if the request has been applied, or never can be, so that it need not enter the core. */
	isObsolete(request: Command): boolean;
	keyOf(request: Command): string;
	/** Called with the requests that were dropped because the queue is full. */
	reject(requests: readonly Command[]): void;
	/** Called, on every heartbeat, while the replica is so far behind that it needs this peer's state. */
	fetchState(from: ReplicaId): void;
	onPeerMessage(from: ReplicaId, message: Other): void;
	onEvents(events: readonly ProtocolEvent[]): void;
	/** Returns the messages of a step to send. The rest are dropped, as if by the network. */
	filterMessages(messages: readonly OutgoingMessage<Command>[]): readonly OutgoingMessage<Command>[];
};

/** Wraps each step of the core. It must call `step` exactly once and return its output. */
export type StepObserver<Command> = (input: Input<Command>, step: () => Output<Command>) => Output<Command>;

/**
 * Connects the core to a journal, a transport and a state machine, under one rule: write, then send. A
 * message is sent only once everything it promises is durable. Steps taken during a write share the next
 * write.
 *
 * Decisions are applied immediately, since they are already durable on a majority. The applied state
 * therefore includes everything the core has delivered, and duplicate requests are caught before they enter
 * the core.
 */
export class ReplicaDriver<Command, Other extends Tagged> {
	readonly replica: Replica<Command>;
	readonly #log: DurableLog<Command>;
	readonly #transport: Transport<Message<Command> | Other>;
	readonly #callbacks: DriverCallbacks<Command, Other>;
	readonly #clock: () => number;
	readonly #observeStep: StepObserver<Command> | undefined;
	#pendingOutputs: Output<Command>[] = [];
	#isWriting = false;
	/** The latest time of a value that was accepted or decided here, unless it was far ahead of the clock. */
	#latestAt = 0;
	/** The highest view in the durable part of the journal. */
	#durableView: View;
	/**
	 * The keys of the requests that were decided without becoming obsolete, such as one that arrived out of
	 * order. A peer's copy may be a retry, so it is forwarded and proposed, but it is not retransmitted. On a
	 * slow network, the replicas would otherwise hand it back to each other after every decision, forever. A
	 * retry that corrects the request needs a key of its own, or it cannot reach a leader that is three hops
	 * away.
	 */
	readonly #ineffective = new Set<string>();

	/** Synchronously applies the decisions in the journal. `now` returns Unix milliseconds. */
	constructor(
		replica: Replica<Command>,
		log: DurableLog<Command>,
		transport: Transport<Message<Command> | Other>,
		callbacks: DriverCallbacks<Command, Other>,
		now: () => number,
		observeStep?: StepObserver<Command>,
	) {
		this.replica = replica;
		this.#durableView = replica.view;
		this.#log = log;
		this.#transport = transport;
		this.#callbacks = callbacks;
		this.#clock = now;
		this.#observeStep = observeStep;
		this.tick();
	}

	tick() {
		this.#handle({type: 'tick', now: this.#now()});
	}

	/** Passes requests to the core, except for the obsolete ones, which it returns. */
	propose(requests: readonly Command[]): readonly Command[] {
		const pending: Command[] = [];
		const obsolete: Command[] = [];
		for (const request of requests) (this.#callbacks.isObsolete(request) ? obsolete : pending).push(request);
		if (this.#ineffective.size > 0)
			for (const request of pending) this.#ineffective.delete(this.#callbacks.keyOf(request));
		if (pending.length > 0) this.#handle({type: 'request', now: this.#now(), requests: pending});
		return obsolete;
	}

	receive(from: ReplicaId, messages: readonly (Message<Command> | Other)[]) {
		const forCore: Message<Command>[] = [];
		for (const message of messages) {
			if (!isCoreMessage(message)) this.#callbacks.onPeerMessage(from, message);
			else if (message.type === 'request')
				forCore.push({...message, requests: this.#withoutObsolete(message.requests)});
			else forCore.push(message);
		}

		if (forCore.length > 0) this.#handle(this.#messagesInput(from, forCore));
	}

	onDisconnected(peer: ReplicaId) {
		this.#handle({type: 'disconnected', peer});
	}

	/**
	 * Tells the core that the state is durable up to `slot`, with `configuration` in effect after it. Passes
	 * `rotate` the entries with which the next journal must start, and returns its result.
	 *
	 * The step's own writes follow the rotation. A fetched state may begin a new epoch, and the old journal
	 * does not lead there: with that epoch's view in it, a crash would leave a replica that can vote in neither
	 * epoch.
	 */
	compact<Result>(
		point: Omit<Extract<Input<Command>, {type: 'compact'}>, 'type'>,
		rotate: (entries: readonly JournalEntry<Command>[]) => Result,
	): Result {
		this.#step({type: 'compact', ...point});
		const result = rotate(this.replica.toEntries());
		if (!this.#isWriting) this.#flush();
		return result;
	}

	/** Tells the core that a page of a state transfer has arrived. */
	onFetchProgress() {
		this.#handle({type: 'snapshotProgress'});
	}

	onLinkBusy(peer: ReplicaId, direction: 'from' | 'to', ticks: number) {
		this.#handle({type: 'linkBusy', peer, direction, ticks});
	}

	changeVoters(next: Configuration) {
		this.#handle({type: 'changeVoters', now: this.#now(), next});
	}

	skip(slot: Slot) {
		this.#handle({type: 'skip', slot});
	}

	heal() {
		this.#handle({type: 'heal'});
	}

	/**
	 * Returns the time for new values, which is later than that of the previous one unless the clock is far
	 * behind it.
	 */
	#now(): number {
		const now = this.#clock();
		if (this.#latestAt > now + toleranceMs) this.#latestAt = 0;
		return now < this.#latestAt ? Math.min(this.#latestAt + 1, now + toleranceMs) : now;
	}

	#noteTime(at: number) {
		if (at > this.#latestAt && at <= this.#clock() + toleranceMs) this.#latestAt = at;
	}

	#messagesInput(from: ReplicaId, messages: readonly Message<Command>[]): Input<Command> {
		return {type: 'messages', now: this.#now(), from, messages};
	}

	#withoutObsolete(requests: readonly Command[]) {
		return requests.filter(request => !this.#callbacks.isObsolete(request));
	}

	/**
	 * Removes the requests that became obsolete while they were queued and, from a retransmission, the
	 * ineffective ones. Returns undefined if none remain.
	 */
	#dropObsolete(message: Requests<Command>, isRepeat = false): Requests<Command> | undefined {
		let pending = this.#withoutObsolete(message.requests);
		if (isRepeat) pending = pending.filter(request => !this.#ineffective.has(this.#callbacks.keyOf(request)));
		if (pending.length === message.requests.length) return message;
		const pendingSet = new Set(pending);
		const obsolete = message.requests.filter(request => !pendingSet.has(request));
		this.#step({type: 'obsolete', requests: obsolete});
		return pending.length > 0 ? {...message, requests: pending} : undefined;
	}

	#handle(input: Input<Command>) {
		this.#step(input);
		if (!this.#isWriting) this.#flush();
	}

	#step(input: Input<Command>) {
		const step = this.#observeStep;
		let lastSlot = Math.max(this.replica.learner.deliveredSlot, input.type === 'compact' ? input.slot : 0);
		const output = step ? step(input, () => this.replica.step(input)) : this.replica.step(input);
		for (const {slot} of output.decisions) assert(slot === ++lastSlot, 'slots are delivered in order');
		for (const {value} of output.decisions) this.#noteTime(value.at);
		for (const entry of output.writes) if (entry.type === 'accepted') this.#noteTime(entry.value.at);
		if (output.decisions.length > 0) this.#apply(output.decisions);
		if (output.rejected.length > 0) this.#callbacks.reject(output.rejected);
		if (output.fetchSnapshotFrom !== null) this.#callbacks.fetchState(output.fetchSnapshotFrom);
		if (output.events.length > 0) this.#callbacks.onEvents(output.events);
		if (output.writes.length > 0 || output.messages.length > 0) this.#pendingOutputs.push(output);
	}

	#apply(decisions: readonly Decision<Command>[]) {
		this.#callbacks.apply(decisions);
		// A forgotten request is at worst decided again, and is then recorded again.
		if (this.#ineffective.size >= this.replica.options.queueRequests) this.#ineffective.clear();
		for (const {value} of decisions)
			for (const request of this.#withoutObsolete(value.requests))
				this.#ineffective.add(this.#callbacks.keyOf(request));
	}

	#flush() {
		while (this.#pendingOutputs.length > 0) {
			const outputs = this.#pendingOutputs;
			this.#pendingOutputs = [];
			const entries: JournalEntry<Command>[] = [];
			for (const {writes} of outputs) for (const entry of writes) entries.push(entry);
			// A view or a vote must be durable before it is sent. A decision is already durable on a majority.
			if (entries.some(entry => entry.type !== 'decided')) {
				this.#isWriting = true;
				this.#log.append(entries, () => {
					this.#onDurable(entries);
					this.#sendMessages(outputs);
					this.#flush();
				});
				return;
			}

			if (entries.length > 0) this.#log.defer(entries);
			this.#sendMessages(outputs);
		}
	}

	#onDurable(entries: readonly JournalEntry<Command>[]) {
		assert(this.#isWriting, 'the journal completes only the write in progress');
		this.#isWriting = false;
		for (const entry of entries) if (entry.type === 'view') this.#durableView = entry.view;
	}

	/** Sends one broadcast packet, then one per addressed peer, and finally the core's messages to itself. */
	#sendMessages(outputs: readonly Output<Command>[]) {
		const {id} = this.replica.options;
		const toAll: Message<Command>[] = [];
		const toSelf: Message<Command>[] = [];
		const directed = new Map<ReplicaId, Message<Command>[]>();
		for (const {messages} of outputs) {
			for (const {to, message: original, isRepeat} of this.#callbacks.filterMessages(messages)) {
				const message = original.type === 'request' ? this.#dropObsolete(original, isRepeat) : original;
				if (!message) continue;
				if (message.type === 'promise' || message.type === 'accept' || message.type === 'accepted')
					assert(message.view <= this.#durableView, 'a view is durable before the replica acts in it');
				if (to === 'all') toAll.push(message);
				if (to === 'all' || to === id) {
					toSelf.push(message);
					continue;
				}

				const known = directed.get(to);
				if (known) known.push(message);
				else directed.set(to, [message]);
			}
		}

		if (toAll.length > 0) this.#transport.broadcast(toAll);
		for (const [to, messages] of directed) this.#transport.send(to, messages);
		if (toSelf.length > 0) this.#step(this.#messagesInput(id, toSelf));
	}
}
