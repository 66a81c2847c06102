import {isDeepStrictEqual} from 'node:util';
import {type ClusterConfig, defaults} from '../../source/chat/model/configuration/cluster.ts';
import type {ChatPeerMessage, LogTransfer} from '../../source/chat/model/protocol/messages.ts';
import {encodeValue} from '../../source/chat/model/protocol/value-codec.ts';
import {decodeLogLines, type LogLine} from '../../source/chat/model/state/log-lines.ts';
import {LogWalk} from '../../source/chat/model/state/log-walk.ts';
import {ReplicatedState} from '../../source/chat/model/state/replicated-state.ts';
import {requestFunctions} from '../../source/chat/model/state/requests.ts';
import type {
	ChatJournalEntry,
	ChatValue,
	Request,
	SubmittedRequest,
} from '../../source/chat/model/state/types.ts';
import {ChatMachine, type ChatStorage} from '../../source/chat/storage/log/chat-machine.ts';
import type {Configuration, ReplicaId, ReplicaOptions, Slot, View} from '../../source/consensus/index.ts';
import {epochOf, leaderOf, noView, Replica} from '../../source/consensus/index.ts';
import type {LogPoint} from '../../source/replication/journal/log-point.ts';
import {logStart} from '../../source/replication/journal/log-point.ts';
import {ReplicaDriver, type StepObserver} from '../../source/replication/replica/driver.ts';
import type {TransferChannel} from '../../source/replication/state-machine.ts';
import {isLibraryMessage, type LibraryMessage} from '../../source/replication/wire/messages.ts';
import {InvariantViolation} from '../simulation/checkers/invariant-checker.ts';

/** An event that the model checker applies to one replica. */
export type Step =
	| {readonly type: 'receive'; readonly from: ReplicaId; readonly messages: readonly ChatPeerMessage[]}
	| {readonly type: 'submit'; readonly request: SubmittedRequest}
	/** Time passes until the next heartbeat. */
	| {readonly type: 'heartbeat'}
	/** The connection to the leader is reported closed, rightly or not, so that the replica suspects it. */
	| {readonly type: 'suspect'}
	/** The replica starts an election without suspecting the leader. Safety must not depend on suspicion. */
	| {readonly type: 'campaign'}
	/** The leader is told to propose these voters. */
	| {readonly type: 'change'; readonly voters: Configuration['voters']}
	/** The journal write in progress completes. */
	| {readonly type: 'write'}
	/** The replica crashes. Its unsynced journal entries survive only if `isKept` is true. */
	| {readonly type: 'crash'; readonly isKept: boolean}
	| {readonly type: 'start'}
	/** The replica starts a new journal at the current end of the chat log. */
	| {readonly type: 'checkpoint'}
	/** Tells the leader to skip its next free slot, or to fill the slots that it skipped. */
	| {readonly type: 'skip' | 'heal'};

export type SentPacket = {readonly to: ReplicaId | 'all'; readonly messages: readonly ChatPeerMessage[]};

/** A replica's history across all its runs, against which the cluster-wide invariants are checked. */
export type Observations = {
	/**
	 * Every vote that was ever durable, and every proposal ever sent, as maps from 'view slot' to the encoded
	 * value.
	 */
	readonly voted: ReadonlyMap<string, string>;
	readonly proposed: ReadonlyMap<string, string>;
	/** The value of each applied slot, and the hash of the chat after it. */
	readonly applied: ReadonlyMap<Slot, {readonly value: string; readonly after: string}>;
};

/** A write to the journal. If `start` is set, the write begins a new journal. */
type Write = {
	readonly entries: readonly ChatJournalEntry[];
	readonly start?: LogPoint;
	readonly done: () => void;
};

type Vote = {readonly view: View; readonly slot: Slot};

/** Returns a node's short name: '0a' is replica 0 with storage a. */
export const nameOf = ({id, storageId}: {readonly id: ReplicaId; readonly storageId: string}): string =>
	`${id}${storageId.at(-1)}`;

/** The session limit, which is higher than the number of clients so that none is evicted. */
const sessions = 10;
/**
 * A placeholder configuration. It supplies only the replica set and the checkpoint interval, which no step
 * uses.
 */
const cluster: ClusterConfig = {...defaults, f: 1, open: true, replicas: []};

/** The parts of a replica that a crash destroys. */
type Run = {
	readonly replica: Replica<Request>;
	readonly machine: ChatMachine;
	readonly driver: ReplicaDriver<Request, LibraryMessage | LogTransfer>;
};

/**
 * A replica that takes one step at a time. It runs the real core, `ReplicaDriver` and `ChatMachine` with a
 * frozen clock and with storage that completes writes on command, so its state depends only on its steps. It
 * checks the single-replica invariants, and throws an `InvariantViolation` if one fails.
 */
export class SteppedReplica implements Observations {
	readonly voted = new Map<string, string>();
	readonly proposed = new Map<string, string>();
	readonly applied = new Map<Slot, {readonly value: string; readonly after: string}>();
	readonly #options: ReplicaOptions;
	/** The journal, and where it begins in the chat log. */
	#journal: {readonly start: LogPoint; readonly entries: readonly ChatJournalEntry[]};
	/** The core has dropped its votes up to this slot, because the chat log covers them. */
	#coveredSlot: Slot = 0;
	/** The highest durable view. */
	promisedView: View = noView;
	/** All votes that were ever durable, as 'view slot' strings. */
	readonly #votes = new Set<string>();
	/** The write in progress, followed by the queued ones. */
	#writes: Write[] = [];
	/** Deferred entries, which are included in the next write. */
	#deferred: ChatJournalEntry[] = [];
	/** The replica's volatile state; undefined while it is down. */
	#run: Run | undefined;
	/** The slot that the core must deliver next. */
	#nextSlot: Slot = 1;
	/** The text of the chat log. */
	#log = '';
	/** The offset of the outstanding request for a peer's log, if any. */
	#requestedByte: number | undefined;
	/** Views that this run has prepared. */
	readonly #prepared = new Set<View>();
	#isCampaignForced = false;
	/** The voters of all epochs that this run has entered. */
	#votersByEpoch: Configuration['voters'][] = [];
	/** The packets sent during the current step. */
	#sent: SentPacket[] = [];
	/** Messages that the driver sends after the current write, and after the next one. */
	#awaitingWrite: unknown[] = [];
	#awaitingNextWrite: unknown[] = [];

	/** `first` holds the initial entries of the journal. */
	constructor(options: ReplicaOptions, first: readonly ChatJournalEntry[]) {
		this.#options = options;
		this.#journal = {start: logStart, entries: first};
	}

	get isAlive(): boolean {
		return this.#run !== undefined;
	}

	get isWriting(): boolean {
		return this.#writes.length > 0;
	}

	/** The core's current view, or the durable view while the replica is down. */
	get view(): View {
		return this.#run?.replica.view ?? this.promisedView;
	}

	get deliveredSlot(): Slot {
		return this.#run?.replica.learner.deliveredSlot ?? 0;
	}

	get isLeading(): boolean {
		return this.#run?.replica.proposer.phase === 'leading';
	}

	/** True if this step is possible now. */
	can(step: Step['type']): boolean {
		if (step === 'start') return !this.isAlive;
		if (step === 'write') return this.isWriting;
		if (step === 'skip' || step === 'heal' || step === 'change') return this.isLeading;
		if (step === 'checkpoint' && this.#run)
			return !this.isWriting && this.#run.machine.appliedSlot > this.#coveredSlot;
		return this.isAlive;
	}

	/** Takes a step, and returns what it sent. */
	takeStep(step: Step): readonly SentPacket[] {
		this.#sent = [];
		const run = this.#run!;
		switch (step.type) {
			case 'start':
				this.#start();
				break;
			case 'write':
				this.#endWrite();
				break;
			case 'crash':
				this.#crash(step.isKept);
				break;
			case 'receive':
				for (const message of step.messages)
					if (message.type === 'logBytes' && message.fromByte === this.#requestedByte)
						this.#requestedByte = undefined;
				run.driver.receive(step.from, step.messages);
				break;
			case 'submit':
				run.driver.propose([step.request]);
				break;
			case 'heartbeat':
				for (let ticks = 0; ticks < this.#options.heartbeatTicks; ticks++) run.driver.tick();
				break;
			case 'suspect':
				run.driver.onDisconnected(run.replica.expectedLeader ?? this.#options.id);
				break;
			case 'campaign':
				this.#isCampaignForced = true;
				// Any input triggers the campaign check, and this one has no other relevant effect.
				run.driver.onFetchProgress();
				this.#isCampaignForced = false;
				break;
			case 'change':
				run.driver.changeVoters({epoch: run.replica.voters.epoch + 1, voters: step.voters});
				break;
			case 'checkpoint':
				this.#checkpoint();
				break;
			case 'skip':
				run.driver.skip(run.replica.proposer.nextFreeSlot);
				break;
			case 'heal':
				run.driver.heal();
		}

		if (this.#writes.every(({start}) => start)) this.#awaitingNextWrite = [];
		return this.#sent;
	}

	/**
	 * Returns everything that determines this replica's future behaviour and the outcome of its invariants.
	 * Replicas with equal fingerprints are in the same state. Times and the number of runs are excluded.
	 */
	fingerprint(): string {
		const observations = [[...this.voted].sort(), [...this.proposed].sort(), [...this.applied]];
		const promises = [this.promisedView, [...this.#votes]];
		// The chat log is omitted: the hash at the start of the journal identifies the part before it.
		const stored = [this.#journal, this.#writes, this.#deferred, promises, observations];
		if (!this.#run) return JSON.stringify(stored);
		const {replica, machine} = this.#run;
		const run = [
			replica.fingerprint(),
			machine.state.state(),
			[...this.#prepared],
			this.#requestedByte,
			this.#coveredSlot,
		];
		return JSON.stringify([stored, run, this.#awaitingWrite, this.#awaitingNextWrite]);
	}

	#start() {
		this.#requestedByte = undefined;
		this.#prepared.clear();
		this.#votersByEpoch = [];
		const chat = this.#replay(this.#journal.start);
		this.#log = this.#log.slice(0, chat.end.bytes);
		this.#coveredSlot = chat.appliedSlot;
		this.#nextSlot = chat.appliedSlot + 1;
		const start = {slot: chat.appliedSlot, configuration: chat.configuration};
		const replica = new Replica(this.#options, requestFunctions, this.#journal.entries, start);
		this.#nothingIsForgotten(replica);
		const {failureDetector} = replica;
		const canCampaign = failureDetector.canCampaign.bind(failureDetector);
		failureDetector.canCampaign = (...rank) => this.#isCampaignForced || canCampaign(...rank);
		const machine = new ChatMachine({
			state: chat,
			storage: this.#storage(),
			cluster,
			transfers: this.#transfers(),
			// Time is infinite, so that every retry timeout has always expired.
			clock: {
				now: () => Number.POSITIVE_INFINITY,
				schedule(run) {
					run();
					return () => {};
				},
			},
			pendingRequests: () => replica.requests.commands,
		});
		machine.listeners.push({
			onApplied: (slot, value) => this.#onApplied(slot, value, encodeValue(value), chat.hash),
			onFetched: slots => {
				for (const {lines} of slots) this.#onLines(lines);
			},
		});
		this.#run = {replica, machine, driver: this.#createDriver(replica, machine)};
	}

	#createDriver(replica: Replica<Request>, machine: ChatMachine): Run['driver'] {
		return new ReplicaDriver<Request, LibraryMessage | LogTransfer>(
			replica,
			{
				append: (entries, done) => {
					this.#writes.push({entries: [...this.#deferred, ...entries], done});
					this.#deferred = [];
					this.#awaitingWrite = this.#awaitingNextWrite;
					this.#awaitingNextWrite = [];
				},
				defer: entries => this.#deferred.push(...entries),
			},
			{
				broadcast: messages => this.#send('all', messages),
				send: (to, messages) => this.#send(to, messages),
			},
			{
				apply: decisions => machine.apply(decisions.filter(({slot}) => slot > machine.appliedSlot)),
				isObsolete: request => machine.isObsolete(request),
				keyOf: requestFunctions.keyOf,
				reject: () => {},
				filterMessages: messages => messages,
				fetchState: peer => machine.fetchState(peer),
				onPeerMessage(from, message) {
					if (!isLibraryMessage(message)) machine.onTransfer(from, message);
				},
				onEvents: () => {},
			},
			() => 1,
			this.#observeStep,
		);
	}

	/** Creates a channel for state transfers, without flow control. */
	#transfers(): TransferChannel<LogTransfer> {
		return {
			send: (to, message) => this.#send(to, [message]),
			pageBytes: () => Number.POSITIVE_INFINITY,
			sendPage: (to, message) => this.#send(to, [message]),
			leader: () => null,
			onProgress: () => this.#run!.driver.onFetchProgress(),
			onComplete: () => this.#checkpoint(),
			onMismatch: peer => this.#fail('identical logs', `cannot continue its log with that of r${peer}`),
		};
	}

	/** A synchronous version of `Checkpoints`. Only the write of the new journal is a separate step. */
	#checkpoint() {
		if (this.#writes.some(({start}) => start)) return;
		const {driver, machine} = this.#run!;
		const state = machine.state.state();
		// Check that replaying the log gives the same state, so that a state cache could make no difference.
		if (!isDeepStrictEqual(this.#replay(state.end).state(), state))
			this.#fail('the state follows from the log', `has another one after slot ${state.end.slot}`);
		this.#coveredSlot = state.end.slot;
		driver.compact({slot: machine.appliedSlot, configuration: machine.configuration}, entries => {
			this.#writes.push({start: state.end, entries, done: () => {}});
			this.#deferred = [];
		});
	}

	/** Returns the state that results from replaying the chat log up to `to`. */
	#replay(to: LogPoint): ReplicatedState {
		const chat = new ReplicatedState({sessions});
		const walk = new LogWalk(logStart);
		const slots = [...walk.add(Buffer.from(this.#log.slice(0, to.bytes))), ...walk.finish()];
		for (const {lines, end} of slots) {
			const decoded = decodeLogLines(lines.toString())!;
			this.#onLines(decoded);
			chat.replay(decoded, end);
		}

		return chat;
	}

	/** Creates in-memory storage for the chat log, which unlike the journal is durable immediately. */
	#storage(): ChatStorage {
		return {
			append: (text, _end, done) => {
				this.#log += text;
				this.#exactlyOnce();
				done();
			},
			checkpoint() {
				throw new Error('a stepped replica takes its checkpoints itself');
			},
			close: async () => {},
			read: (fromByte, _maxBytes, done) => {
				const {hash, bytes: logBytes} = this.#run!.machine.state.end;
				const isKnown = fromByte <= logBytes;
				done({bytes: Buffer.from(this.#log.slice(fromByte)), hash: isKnown ? hash : undefined, logBytes});
			},
		};
	}

	readonly #observeStep: StepObserver<Request> = (input, step) => {
		const output = step();
		this.#awaitingNextWrite.push(output.messages);
		if (input.type === 'compact') this.#nextSlot = Math.max(this.#nextSlot, input.slot + 1);
		for (const {slot} of output.decisions) {
			const expected = this.#nextSlot++;
			if (slot !== expected)
				this.#fail('no slot is applied past a hole', `delivered slot ${slot} after slot ${expected - 1}`);
		}

		return output;
	};

	#endWrite() {
		const write = this.#writes.shift()!;
		if (!write.start) this.#awaitingWrite = [];
		this.#store(write);
		write.done();
	}

	#crash(isKept: boolean) {
		if (isKept) {
			for (const write of this.#writes) this.#store(write);
			this.#store({entries: this.#deferred});
		}

		this.#writes = [];
		this.#deferred = [];
		this.#awaitingWrite = [];
		this.#awaitingNextWrite = [];
		this.#run = undefined;
	}

	/** Makes entries durable. */
	#store({entries, start}: Omit<Write, 'done'>) {
		const {start: before, entries: known} = this.#journal;
		this.#journal = start ? {start, entries} : {start: before, entries: [...known, ...entries]};
		for (const entry of entries) {
			if (entry.type === 'decided') continue;
			this.promisedView = Math.max(this.promisedView, entry.view);
			if (entry.type !== 'accepted') continue;
			this.#votes.add(`${entry.view} ${entry.slot}`);
			this.#neverChanges(this.voted, 'one vote per view and slot', entry);
		}
	}

	#send(to: ReplicaId | 'all', messages: readonly ChatPeerMessage[]) {
		for (const message of messages) this.#onSent(message);
		this.#sent.push({to, messages});
	}

	// Invariants of a single replica

	#fail(invariant: string, problem: string): never {
		throw new InvariantViolation(invariant, `${nameOf(this.#options)} ${problem}`);
	}

	#onSent(message: ChatPeerMessage) {
		if (message.type === 'logBytesRequest') this.#requestedByte = message.fromByte;
		if (!('view' in message)) return;
		const {view, type} = message;
		if (view > this.promisedView)
			this.#fail(
				'a view is durable before it is sent',
				`sent ${type} of view ${view}, its disk has view ${this.promisedView}`,
			);
		if (type === 'accepted') this.#voteDurableBeforeSent(message);
		if (type === 'promise') for (const vote of message.accepted) this.#voteDurableBeforeSent(vote);
		if (type === 'heartbeat') return;
		const voters = this.#votersByEpoch[epochOf(view)] ?? [];
		if (!voters.some(voter => nameOf(voter) === nameOf(this.#options)))
			this.#fail('only voters participate', `sent ${type} of view ${view}`);
		if (type !== 'prepare' && type !== 'accept') return;
		if (leaderOf(view, voters) !== this.#options.id)
			this.#fail('only the leader proposes', `proposed in view ${view}`);
		if (type === 'prepare') {
			this.#prepared.add(view);
			return;
		}

		if (!this.#prepared.has(view))
			this.#fail('a leader proposes only in views prepared since its start', `proposed in view ${view}`);
		this.#neverChanges(this.proposed, 'one proposal per view and slot', message);
	}

	#voteDurableBeforeSent({view, slot}: Vote) {
		if (this.#votes.has(`${view} ${slot}`) || slot <= this.#coveredSlot) return;
		this.#fail(
			'a vote is durable before it is sent',
			`voted for slot ${slot} in view ${view}, and the vote is not on its disk`,
		);
	}

	#neverChanges(
		known: Map<string, string>,
		invariant: string,
		{view, slot, value}: Vote & {readonly value: ChatValue},
	) {
		const key = `${view} ${slot}`;
		const text = encodeValue(value);
		const before = known.get(key) ?? text;
		if (before !== text) this.#fail(invariant, `has ${before} and ${text} for slot ${slot} in view ${view}`);
		known.set(key, text);
	}

	#nothingIsForgotten({view, acceptor}: Replica<Request>) {
		if (view < this.promisedView)
			this.#fail(
				'the promised view never decreases',
				`promised view ${this.promisedView} and starts in ${view}`,
			);
		for (const key of this.#votes) {
			const [votedView, slot] = key.split(' ').map(Number) as [View, Slot];
			const known = acceptor.accepted.get(slot);
			const isKept =
				known &&
				(known.view > votedView ||
					(known.view === votedView && encodeValue(known.value) === this.voted.get(key)));
			if (slot > this.#coveredSlot && !isKept)
				this.#fail('no vote is forgotten', `voted for slot ${slot} in view ${votedView}`);
		}
	}

	#onLines(lines: readonly LogLine[]) {
		for (const line of lines) if ('voters' in line) this.#votersByEpoch[line.epoch] = line.voters;
	}

	#onApplied(slot: Slot, {next}: ChatValue, value: string, after: string) {
		if (next) this.#votersByEpoch[next.epoch] = next.voters;
		const known = this.applied.get(slot) ?? {value, after};
		if (known.value !== value || known.after !== after)
			this.#fail('agreement', `applied ${known.value} in slot ${slot}, and ${value} in a later run`);
		this.applied.set(slot, known);
	}

	#exactlyOnce() {
		const texts = decodeLogLines(this.#log)!.flatMap(line => ('text' in line ? line.text : []));
		if (new Set(texts).size < texts.length) this.#fail('exactly once', `has ${texts.join(', ')}`);
	}
}
