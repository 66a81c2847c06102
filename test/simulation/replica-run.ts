import {replicaPaths} from '../../source/chat/directory/replica-directory.ts';
import {type ChatDriver, ReplicaService, type ServiceStorage} from '../../source/chat/log/chat-machine.ts';
import {FileStorage} from '../../source/chat/log/file-storage.ts';
import {openStorage, type RecoveredStorage} from '../../source/chat/log/open-storage.ts';
import {readStateCache} from '../../source/chat/log/state-cache.ts';
import type {Message} from '../../source/chat/protocol/messages.ts';
import {chatValues} from '../../source/chat/protocol/value-codec.ts';
import {nextVoters} from '../../source/chat/server/voter-changes.ts';
import type {ReplicatedState} from '../../source/chat/state/replicated-state.ts';
import {requestFunctions} from '../../source/chat/state/requests.ts';
import type {JournalEntry, Request, RequestResult} from '../../source/chat/state/types.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Configuration, ProtocolEvent, ReplicaId, Slot} from '../../source/consensus/index.ts';
import {Replica} from '../../source/consensus/index.ts';
import type {DurableLog} from '../../source/replication/journal/durable-log.ts';
import {createJournal, type Journal} from '../../source/replication/journal/journal.ts';
import type {JournalLengths} from '../../source/replication/journal/journal-lengths.ts';
import type {StepObserver} from '../../source/replication/replica/driver.ts';
import type {HeardReplicas} from '../../source/replication/replica/heartbeats.ts';
import {TickTimer} from '../../source/replication/replica/tick-timer.ts';
import {unitsPerTick} from '../../source/simulation/event-queue.ts';
import {InvariantViolation} from './invariant-checker.ts';
import type {Node} from './node.ts';
import type {Simulation} from './simulation.ts';
import {describeChatMessages, describeEntry, formatEvent} from './trace-format.ts';

/** A tick has 10 units, and takes 10 ms by default. */
const msPerUnit = 1;
export const paths = replicaPaths('/');
/** Short, so that a journal has many segments. */
const segmentBytes = 2048;
/** How much of the log a peer gets at once. */
const partBytes = 2000;

/** Progress of a compaction, to cover crashes in each phase. */
type CompactionPhase =
	| 'while the log was synced'
	| 'before the journal was rotated'
	| 'between rotation and removal of the old journal'
	| 'while the state was cached';

/** One run of a replica process, from its start to a crash: the real `ReplicaService` on a simulated node. */
export class ReplicaRun {
	readonly number: number;
	/** Runs of peers whose storage was verified. */
	readonly verifiedRuns = new Set<number>();
	readonly #simulation: Simulation;
	readonly #node: Node;
	#storage: RecoveredStorage | undefined;
	#service: ReplicaService | undefined;
	#tickTimer: TickTimer | undefined;
	/** Clients that sent requests to this run, and receive its results. */
	readonly #clients = new Set<string>();
	readonly #unsynced: JournalEntry[] = [];
	/** Length of the journal that is being replaced, or 0. */
	#bytesBeforeRotation = 0;
	#compactionPhase: CompactionPhase = 'while the log was synced';
	/** The peer that was asked for its log, and the applied slot at that time. */
	#logSource: {readonly peer: ReplicaId; readonly slot: Slot} | undefined;
	readonly #heard = new Map<
		ReplicaId,
		{readonly storageId: string; readonly deliveredSlot: Slot; readonly at: number}
	>();
	/** The last slot that the core delivered. */
	#deliveredSlot: Slot = 0;
	#startSlot: Slot = 0;

	constructor(simulation: Simulation, node: Node, number: number) {
		this.#simulation = simulation;
		this.#node = node;
		this.number = number;
		if (node.isOlderCopy) simulation.olderCopyRuns.add(number);
	}

	/** The whole chat log. */
	get log(): string {
		return this.#node.files.contentOf(paths.chatLog).toString();
	}

	get durableRecords(): number {
		return this.#storage!.journal.durableRecords;
	}

	get journalLengths(): JournalLengths {
		return this.#storage!.journalLengths;
	}

	get driver(): ChatDriver {
		return this.#service!.driver;
	}

	get chat(): ReplicatedState {
		return this.#service!.chat;
	}

	/** Undefined during the start. */
	get replica(): Replica<Request> | undefined {
		return this.#service?.replica;
	}

	get isAlive(): boolean {
		return this.#node.currentRun === this;
	}

	/** Undefined unless the journal is being truncated. */
	get compactionPhase(): CompactionPhase | undefined {
		if (!this.#service?.isCompacting) return undefined;
		const isRotated = this.#storage!.journal.bytesSinceRotation < this.#bytesBeforeRotation;
		return isRotated ? 'between rotation and removal of the old journal' : this.#compactionPhase;
	}

	/** Entries that were appended and are not known to be durable. */
	get unsyncedCount(): number {
		return this.#unsynced.length;
	}

	/** The peer whose log is being fetched. */
	get fetchingFrom(): ReplicaId | undefined {
		const {peer, slot} = this.#logSource ?? {};
		return slot !== undefined && slot === this.#service?.chat.appliedSlot ? peer : undefined;
	}

	/** Takes no simulated time. */
	async start(): Promise<void> {
		const storage = await this.#open().catch((error: Error) => error);
		this.#do(() => {
			if (storage instanceof UserError) this.#node.onRefused(storage);
			else if (storage instanceof Error) throw storage;
			else this.#begin(storage);
		});
	}

	async #open(): Promise<RecoveredStorage> {
		const {id, files} = this.#node;
		const simulation = this.#simulation;
		const {random, faults, maxSessions: sessions} = simulation;
		const {fileSystem} = files;
		if (!(await fileSystem.reader.list('/')).includes('journal'))
			await createJournal(chatValues, paths.journal, this.#node.foundingStart, files);
		let cache = await readStateCache(paths.snapshot, fileSystem.readPrivate);
		if (cache && random.chance(faults.cacheLoss)) {
			simulation.cover('fault: lost cache');
			await files.unlink(paths.snapshot);
			cache = undefined;
		}

		const storage = await openStorage({
			paths,
			segmentBytes,
			sessions,
			onError: error => this.#onDiskError(error),
			log: line => {
				if (line.startsWith('the last write')) simulation.cover('a torn tail was cut');
				// On a busy machine, a start may also say how far it is.
				else if (!line.startsWith('reads ')) simulation.checker.noFalseAlarm(id, line);
			},
			fileSystem,
			timing: {
				idleMs: 10 * unitsPerTick * msPerUnit,
				startTimer: (run, ms) => this.#startTimer(run, ms / msPerUnit),
				saveMs: Number.POSITIVE_INFINITY,
			},
		});
		const {appliedSlot} = storage.chat;
		if (cache)
			simulation.cover(
				`started from ${cache.state.end.slot < appliedSlot ? 'an older cache' : 'the cached state'}`,
			);
		else if (appliedSlot > 0) simulation.cover('started from the log alone');
		return storage;
	}

	#startTimer(run: () => void, delayUnits: number) {
		let dueAt = 0;
		const refresh = () => {
			const {eventQueue} = this.#simulation;
			dueAt = eventQueue.now + delayUnits;
			this.#schedule(delayUnits, () => {
				if (eventQueue.now >= dueAt) run();
			});
		};
		refresh();
		return {refresh};
	}

	#begin(storage: RecoveredStorage): void {
		const {id, skipSlots, storageId} = this.#node;
		const {chat, entries, journal} = storage;
		this.#storage = storage;
		this.#node.onStarted();
		const simulation = this.#simulation;
		const startSlot = chat.appliedSlot;
		this.#startSlot = startSlot;
		this.#deliveredSlot = startSlot;
		simulation.trace.add(
			'replica',
			() => `r${id} starts with ${entries.length} entries after slot ${startSlot}`,
		);
		const options = {...simulation.options, skipSlots, id, storageId};
		const start = {slot: startSlot, configuration: chat.configuration};
		const replica = new Replica(options, requestFunctions, entries, start);
		simulation.checker.onStarted(id, startSlot, replica.view, replica.acceptor.accepted);
		simulation.checker.logIsComplete(id, startSlot, this.log);
		simulation.checker.statesAreEqual(id, chat.state());
		const observer = simulation.createObserver?.(options, entries, start);
		const {network, faults} = simulation;
		const peers = simulation.ids.filter(peer => peer !== id);
		this.#service = new ReplicaService({
			replica,
			chat,
			journal: this.#observe(journal),
			storage: this.#serviceStorage(storage),
			transport: {
				broadcast: (messages: readonly Message[]) => network.send(id, this.number, peers, messages),
				send: (to: ReplicaId, messages: readonly Message[]) => {
					if (messages.some(({type}) => type === 'logBytesRequest')) this.#onLogBytesRequest(to);
					network.send(id, this.number, [to], messages);
				},
			},
			time: () => simulation.timeOfDay(id),
			fetcher: {
				bytesFor: () => partBytes,
				leader: () => replica.leader,
				onMismatch: peer =>
					simulation.checker.noFalseAlarm(id, `the log of r${peer} does not follow its own`),
				now: () => simulation.eventQueue.now * msPerUnit,
				schedule: (run, ms) => this.#schedule(ms / msPerUnit, run),
			},
			callbacks: {
				onApplied: (slot, value, {logText, messages, retries}) => {
					const {hash, position} = chat;
					simulation.checker.onApplied(id, slot, messages, {text: logText, hash, position});
					simulation.checker.statesAreEqual(id, chat.state());
					simulation.coverageTracker.onApplied(value, retries);
					simulation.trace.add(
						'applied',
						() => `r${id} applies slot ${slot}: ${describeChatMessages(messages)}`,
					);
				},
				onResults: (_messages, results) => this.#sendResults(results),
				onRejected: requests => {
					simulation.rejectedCount += requests.length;
					simulation.cover('busy');
				},
				onFetched: () => {
					simulation.checker.statesAreEqual(id, chat.state());
					simulation.coverageTracker.onFetched(this.#node);
				},
				onEvents: events => this.#onEvents(events),
			},
			observer: this.#checkOutputs(replica, observer),
		});
		const drift = faults.drift * (2 * simulation.random.next() - 1);
		const tickUnits = Math.max(1, Math.round(unitsPerTick * (1 + drift)));
		this.#tickTimer = new TickTimer({
			tickMs: tickUnits,
			now: () => simulation.eventQueue.now,
			schedule: (run, units) => {
				const lateUnits = faults.drift > 0 ? simulation.random.below(unitsPerTick) : 0;
				let isCancelled = false;
				this.#schedule(units + lateUnits, () => isCancelled || run());
				return () => {
					isCancelled = true;
				};
			},
			tick: () => {
				simulation.coverageTracker.onTick(this.#node);
				this.driver.tick();
			},
			nextDueTick: () => replica.nextDueTick,
			onDue: () => this.#onDueTick(),
		});
		this.#schedule(simulation.random.below(unitsPerTick), () => this.#tickTimer!.start());
	}

	/** Runs something after a delay, unless the replica crashes before. */
	#schedule(delayUnits: number, run: () => void): void {
		this.#node.schedule(delayUnits, () => {
			if (this.isAlive) run();
		});
	}

	/** Everything that happens to the replica happens here, as in the server. */
	handle(event: () => void): void {
		this.#tickTimer?.beforeInput();
		event();
		if (this.isAlive) this.#tickTimer?.afterInput();
	}

	submit(request: Request): void {
		if ('client' in request) this.#clients.add(request.client);
		const {results} = this.#service!.submit([request]);
		for (const result of results) {
			this.#simulation.cover('a retry was answered from the session table');
			if (result.status === 'ok' && result.slot <= this.#startSlot)
				this.#simulation.cover('a retry was answered from the session table of an earlier run');
		}

		this.#sendResults(results);
	}

	/** Truncates the journal behind the chat log. */
	compact(): void {
		this.#service!.compact();
	}

	/** Does what the server does at each due tick. */
	#onDueTick(): void {
		const isDue = this.#service!.bytesSinceCompaction > this.#simulation.faults.checkpointBytes;
		if (isDue || this.driver.replica.learner.isBacklogFull) this.compact();
		if (this.driver.replica.proposer.phase === 'leading') this.#addVoters();
	}

	onMessages(from: ReplicaId, run: number, messages: readonly Message[]): void {
		const peer = this.#simulation.nodes[from]!;
		// The storage of an earlier run is unknown here, as its connection is closed.
		if (peer.currentRun?.number !== run) return;
		const at = this.#simulation.eventQueue.now;
		for (const message of messages)
			if (message.type === 'heartbeat')
				this.#heard.set(from, {storageId: peer.storageId, deliveredSlot: message.deliveredSlot, at});
	}

	/**
	 * Replicas from which heartbeats arrive. None has lost its storage since the last one: nobody could know, and the
	 * cluster would wait for its vote for ever.
	 */
	get heard(): HeardReplicas {
		const {options, eventQueue, nodes} = this.#simulation;
		const since = eventQueue.now - options.suspicionTimeoutTicks * unitsPerTick;
		return new Map(
			[...this.#heard].filter(([id, {at, storageId}]) => at > since && nodes[id]!.hasStorage(storageId)),
		);
	}

	changeVoters(next: Configuration): void {
		this.#simulation.checker.onVotersOrdered(next);
		this.driver.changeVoters(next);
	}

	/** What an administrator does with `replace`, until it is done. */
	#addVoters(): void {
		const {replica} = this.driver;
		for (const id of this.#simulation.candidates) {
			const next = nextVoters([id], replica, this.heard);
			if (typeof next === 'object') this.changeVoters(next);
		}
	}

	#onEvents(events: readonly ProtocolEvent[]): void {
		const {trace, coverageTracker} = this.#simulation;
		for (const event of events) trace.add('event', () => `r${this.#node.id} ${formatEvent(event)}`);
		coverageTracker.onEvents(this.#node, events);
	}

	#onLogBytesRequest(peer: ReplicaId): void {
		const {appliedSlot} = this.chat;
		if (this.#logSource?.slot === appliedSlot && this.#logSource.peer !== peer)
			this.#simulation.cover('a transfer continued with another peer');
		this.#logSource = {peer, slot: appliedSlot};
	}

	#sendResults(results: readonly RequestResult[]): void {
		const {clients, eventQueue, random} = this.#simulation;
		for (const result of results) {
			const client = clients.get(result.client);
			if (!client || !this.#clients.has(result.client)) continue;
			eventQueue.schedule(random.between(1, 3), () => {
				if (this.isAlive) client.onAnswer(result);
			});
		}
	}

	/** Checks each decision when the core delivers it, before it is applied, and that nothing is missed during a sleep. */
	#checkOutputs(
		replica: Replica<Request>,
		observer: StepObserver<Request> | undefined,
	): StepObserver<Request> {
		const {id} = this.#node;
		return (input, step) => {
			const mayWait = input.type === 'tick' && replica.nextDueTick > 1;
			const output = observer ? observer(input, step) : step();
			if (mayWait) this.#simulation.cover('an idle replica slept');
			if (mayWait && Object.values(output).some(part => Array.isArray(part) && part.length > 0))
				throw new InvariantViolation('an idle replica may sleep', `r${id} had something to do earlier`);
			if (input.type === 'compact') this.#deliveredSlot = Math.max(this.#deliveredSlot, input.slot);
			for (const {slot, value} of output.decisions) {
				this.#simulation.checker.onDecided(id, this.#deliveredSlot, slot, value);
				this.#deliveredSlot = slot;
			}

			return output;
		};
	}

	/** Tells the checker what is durable, before the replica relies on it. */
	#observe(journal: Journal<Request>): DurableLog<Request> {
		let durableCount = 0;
		let appendedCount = 0;
		const add = (entries: readonly JournalEntry[]) => {
			this.#unsynced.push(...entries);
			appendedCount += entries.length;
		};
		return {
			append: (entries, done) => {
				this.#simulation.isSettled = false;
				add(entries);
				const through = appendedCount;
				journal.append(entries, () =>
					this.#do(() => {
						const durable = this.#unsynced.splice(0, Math.max(0, through - durableCount));
						durableCount += durable.length;
						this.#onDurable(durable);
						done();
					}),
				);
			},
			defer: entries => {
				add(entries);
				journal.defer(entries);
			},
		};
	}

	#onDurable(entries: readonly JournalEntry[]): void {
		const {checker, coverageTracker, trace} = this.#simulation;
		const {id} = this.#node;
		checker.onDurable(id, entries);
		coverageTracker.onWritten(entries);
		for (const entry of entries) trace.add('disk', () => `r${id} has on disk ${describeEntry(entry)}`);
	}

	/** Only the first error counts, as it ends the run. */
	#onDiskError(error: Error): void {
		if (this.isAlive) this.#node.onDiskError(error);
	}

	/** Runs a callback of the storage. Nobody else would see its errors. */
	#do(run: () => void): void {
		if (!this.isAlive) return;
		try {
			this.handle(run);
		} catch (error) {
			this.#simulation.fail(error as Error);
		}
	}

	#serviceStorage({chatLog, journal}: RecoveredStorage): ServiceStorage {
		const {id, files} = this.#node;
		const {checker, coverageTracker, trace} = this.#simulation;
		const storage = new FileStorage({
			chatLog,
			journal: {
				readyToRotate: () => {
					this.#compactionPhase = 'before the journal was rotated';
					return journal.readyToRotate();
				},
				rotate: async start => {
					this.#bytesBeforeRotation = journal.bytesSinceRotation;
					await journal.rotate(start);
					this.#bytesBeforeRotation = 0;
					this.#compactionPhase = 'while the state was cached';
					coverageTracker.onRotated();
					trace.add('replica', () => `r${id} has a journal that begins after slot ${start.start.slot}`);
				},
			},
			paths,
			fileSystem: files.fileSystem,
			isStopped: () => !this.isAlive,
			onError: error => this.#onDiskError(error as Error),
		});
		return {
			append: (...slots) => {
				this.#simulation.isSettled = false;
				storage.append(...slots);
			},
			compact: (state, toEntries, done) => {
				this.#simulation.isSettled = false;
				this.#compactionPhase = 'while the log was synced';
				const entries = () => {
					checker.onLogSynced(id, state.end.slot);
					return toEntries();
				};
				storage.compact(state, entries, done);
			},
			read: (...part) => {
				this.#simulation.isSettled = false;
				storage.read(...part);
			},
		};
	}
}
