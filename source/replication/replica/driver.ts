import type {
	Configuration,
	Decision,
	Input,
	JournalEntry,
	Message,
	Output,
	ProtocolEvent,
	Replica,
	ReplicaId,
	Requests,
	Slot,
} from '../../consensus/index.ts';
import type {DurableLog} from '../journal/durable-log.ts';
import type {Transport} from '../peers/transport.ts';
import type {Tagged} from '../wire/messages.ts';

/** What the driver calls: the state machine and its clients. `Other`: messages of peers that are not for the core. */
export type DriverCallbacks<Command, Other> = {
	/** Called in slot order, without gaps, once for each slot. */
	apply(decisions: readonly Decision<Command>[]): void;
	/** True if the request was applied already, or can never be: the service answers it from its state. */
	isObsolete(request: Command): boolean;
	/** The queue is full: these requests were not taken. */
	reject(requests: readonly Command[]): void;
	/** The replica is so far behind that it needs the state of this peer. Repeated with every heartbeat. */
	fetchState(from: ReplicaId): void;
	onPeerMessage(from: ReplicaId, message: Other): void;
	onEvents(events: readonly ProtocolEvent[]): void;
};

/** Called for each step of the core. It must call `step` once, and return its output. */
export type StepObserver<Command> = (input: Input<Command>, step: () => Output<Command>) => Output<Command>;

/**
 * Connects the core with a journal, a transport and a state machine. Messages are sent only when everything that
 * they promise is durable. Steps that are taken during a write share the next write.
 *
 * Decisions are applied at once, as they are durable on a majority already. So the applied state always includes
 * everything that the core has delivered, and repeated requests are recognized before they enter the core.
 */
export class ReplicaDriver<Command, Other extends Tagged> {
	readonly replica: Replica<Command>;
	readonly #log: DurableLog<Command>;
	readonly #transport: Transport<Message<Command> | Other>;
	readonly #callbacks: DriverCallbacks<Command, Other>;
	readonly #now: () => number;
	readonly #observeStep: StepObserver<Command> | undefined;
	#pendingOutputs: Output<Command>[] = [];
	#isWriting = false;

	/** Applies what the journal holds before it returns. `now` gives Unix milliseconds. */
	constructor(
		replica: Replica<Command>,
		log: DurableLog<Command>,
		transport: Transport<Message<Command> | Other>,
		callbacks: DriverCallbacks<Command, Other>,
		now: () => number,
		observeStep?: StepObserver<Command>,
	) {
		this.replica = replica;
		this.#log = log;
		this.#transport = transport;
		this.#callbacks = callbacks;
		this.#now = now;
		this.#observeStep = observeStep;
		this.tick();
	}

	tick() {
		this.#handle({type: 'tick', now: this.#now()});
	}

	/** Returns the requests that are obsolete. The others go into the core. */
	propose(requests: readonly Command[]): readonly Command[] {
		const open: Command[] = [];
		const obsolete: Command[] = [];
		for (const request of requests) (this.#callbacks.isObsolete(request) ? obsolete : open).push(request);
		if (open.length > 0) this.#handle({type: 'request', now: this.#now(), requests: open});
		return obsolete;
	}

	receive(from: ReplicaId, messages: readonly (Message<Command> | Other)[]) {
		const forCore: Message<Command>[] = [];
		for (const message of messages) {
			if (!isForCore(message)) this.#callbacks.onPeerMessage(from, message);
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
	 * Tells the core that the state is durable up to `slot`, after which `configuration` decides. Returns the
	 * entries with which the next journal has to start.
	 */
	compact(slot: Slot, configuration: Configuration): readonly JournalEntry<Command>[] {
		this.#handle({type: 'compact', slot, configuration});
		return this.replica.toEntries();
	}

	/** A part of the state of a peer has arrived. */
	onFetchProgress() {
		this.#handle({type: 'snapshotProgress'});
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

	#messagesInput(from: ReplicaId, messages: readonly Message<Command>[]): Input<Command> {
		return {type: 'messages', now: this.#now(), from, messages};
	}

	#withoutObsolete(requests: readonly Command[]) {
		return requests.filter(request => !this.#callbacks.isObsolete(request));
	}

	/** Removes requests that became obsolete while they waited. Undefined if none is left. */
	#dropObsolete(message: Requests<Command>): Requests<Command> | undefined {
		const open = this.#withoutObsolete(message.requests);
		if (open.length === message.requests.length) return message;
		const isOpen = new Set(open);
		const obsolete = message.requests.filter(request => !isOpen.has(request));
		this.#step({type: 'obsolete', requests: obsolete});
		return open.length > 0 ? {...message, requests: open} : undefined;
	}

	#handle(input: Input<Command>) {
		this.#step(input);
		if (!this.#isWriting) this.#flush();
	}

	#step(input: Input<Command>) {
		const step = this.#observeStep;
		const output = step ? step(input, () => this.replica.step(input)) : this.replica.step(input);
		if (output.decisions.length > 0) this.#callbacks.apply(output.decisions);
		if (output.rejected.length > 0) this.#callbacks.reject(output.rejected);
		if (output.fetchSnapshotFrom !== null) this.#callbacks.fetchState(output.fetchSnapshotFrom);
		if (output.events.length > 0) this.#callbacks.onEvents(output.events);
		if (output.writes.length > 0 || output.messages.length > 0) this.#pendingOutputs.push(output);
	}

	#flush() {
		while (this.#pendingOutputs.length > 0) {
			const outputs = this.#pendingOutputs;
			this.#pendingOutputs = [];
			const entries: JournalEntry<Command>[] = [];
			for (const {writes} of outputs) for (const entry of writes) entries.push(entry);
			// A view or a vote must be durable before it is sent. A decision is durable on a majority already.
			if (entries.some(entry => entry.type !== 'decided')) {
				this.#isWriting = true;
				this.#log.append(entries, () => {
					this.#isWriting = false;
					this.#sendMessages(outputs);
					this.#flush();
				});
				return;
			}

			if (entries.length > 0) this.#log.defer(entries);
			this.#sendMessages(outputs);
		}
	}

	/** Sends one packet to all, one to each peer with messages of its own, and last its own messages to the core. */
	#sendMessages(outputs: readonly Output<Command>[]) {
		const {id} = this.replica.options;
		const toAll: Message<Command>[] = [];
		const toSelf: Message<Command>[] = [];
		const directed = new Map<ReplicaId, Message<Command>[]>();
		for (const {messages} of outputs) {
			for (const {to, message: original} of messages) {
				const message = original.type === 'request' ? this.#dropObsolete(original) : original;
				if (!message) continue;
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

const coreMessages: Readonly<Record<Message<unknown>['type'], true>> = {
	heartbeat: true,
	prepare: true,
	promise: true,
	accept: true,
	accepted: true,
	request: true,
	logRequest: true,
	logEntries: true,
	compacted: true,
};
const isForCore = <Command>(message: Tagged): message is Message<Command> => message.type in coreMessages;
