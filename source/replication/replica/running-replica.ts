import type {LogHash} from '../../chat/protocol/messages.ts';
import {toError} from '../../chat/server/server-errors.ts';
import type {Heartbeat, Message, Replica, ReplicaId, Slot} from '../../consensus/index.ts';
import type {DurableLog} from '../journal/durable-log.ts';
import type {Journal} from '../journal/journal.ts';
import {type JournalLengths, olderCopy} from '../journal/journal-lengths.ts';
import {NetworkFaults} from '../peers/fault-injection.ts';
import {MessageBatching} from '../peers/message-batching.ts';
import {SocketTransport, type SocketTransportOptions} from '../peers/peer-transport.ts';
import {DivergenceDetector, type DivergenceDetectorOptions} from './divergence-detector.ts';
import type {ReplicaDriver} from './driver.ts';
import {ReportTiming} from './report-timer.ts';
import {TickTimer} from './tick-timer.ts';

/** Everything that replicas send each other. */
type Sent<Command, Other> = Message<Command> | LogHash | Other;

/** What `ReplicaRun` adds to the options of the transport. */
type OwnTransportOptions =
	| 'id'
	| 'storageId'
	| 'durableRecords'
	| 'journalLengths'
	| 'onMessages'
	| 'onDisconnected'
	| 'onStorageLost';

/** Something that runs with a replica. Parts are called in the order of their list. */
export type ReplicaPart = {
	/** Before the peers are dialed. If it fails, the replica does not start. */
	start?(): Promise<void> | void;
	/** Before the core gets it. */
	onHeartbeat?(from: ReplicaId, heartbeat: Heartbeat): void;
	/** When the part needs the next call of `onDue`, which also comes whenever the core has something to do. */
	dueInMs?(): number;
	onDue?(): void;
	/** About once a second, when the replica reports to its peers. */
	onReport?(): void;
	/** Closes connections. The files are still open. */
	close?(): Promise<void>;
};

/** What a replica replicates, with its files besides the journal. `Other`: its messages to peers, by which it catches up. */
export type ReplicaMachine<Command, Other extends {readonly type: string}> = {
	/** Called once, when all parts exist. Applies what the journal holds. */
	connect(): ReplicaDriver<Command, Other | LogHash>;
	/** Before the driver gets them. */
	onMessages?(from: ReplicaId, messages: ReadonlyArray<Sent<Command, Other>>): void;
	/** `journalBytes`: written since the last compaction. */
	isCompactionDue(journalBytes: number): boolean;
	/** Makes the state durable and lets the journal begin there, unless that is under way. */
	compact(): void;
	closeFiles(): Promise<void>;
};

/** What the directory of a replica holds. */
type Recovered<Command> = {
	readonly replica: Replica<Command>;
	readonly journal: Journal<Command>;
	readonly journalLengths: JournalLengths;
	/** What is compared with the other replicas. */
	readonly state: ReturnType<DivergenceDetectorOptions['chat']>;
};

/** What runs on it. */
export type Assembly<Command, Other extends {readonly type: string}> = {
	readonly machine: ReplicaMachine<Command, Other>;
	readonly parts: readonly ReplicaPart[];
	readonly timing: {readonly tickMs: number; readonly electionTimeoutMs: number};
	/** Its HTTP server listens when all parts have started, and is closed with the replica. */
	readonly transport: Omit<SocketTransportOptions<Sent<Command, Other>>, OwnTransportOptions>;
	/** How many there are. */
	readonly replicas: () => number;
	/** Why this replica stops if the majority `against` has another state. */
	readonly diverged: (slot: Slot, against: readonly ReplicaId[]) => Error;
	/** The replica has stopped for good, because its disk failed or an invariant broke. Called once, and only after the start. */
	readonly onFatal: (error: Error) => void;
};

/** `lost` rejects if another machine begins to use it. */
type LockedDirectory = {readonly path: string; readonly lost: Promise<never>; unlock(): Promise<void>};

/**
 * A replica from its start to its end, whatever it replicates: its time, its peers, its journal and their order. The chat and
 * `startNode` each add a state machine and a list of parts. The first error is final: nothing is sent or acknowledged after it.
 */
export class ReplicaRun<Command, Other extends {readonly type: string}> {
	readonly replica: Replica<Command>;
	/** The journal, which calls back only while the replica runs. */
	readonly log: DurableLog<Command>;
	/** There are none unless somebody injects them. */
	readonly faults: NetworkFaults<Sent<Command, Other>>;
	/** This and the next two exist when `assemble` has returned. */
	readonly peers: SocketTransport<Sent<Command, Other>>;
	/** For all messages to peers. */
	readonly transport: MessageBatching<Sent<Command, Other>>;
	readonly divergenceDetector: DivergenceDetector;
	readonly #directory: LockedDirectory;
	readonly #journal: Journal<Command>;
	readonly #assembly: Assembly<Command, Other>;
	readonly #tickTimer: TickTimer;
	readonly #reports: ReportTiming;
	#driver!: ReplicaDriver<Command, Other | LogHash>;
	/** Gets the first error. */
	#onError: (error: Error) => void = () => {};
	#isStopped = false;
	#stopping: Promise<void> | undefined;

	/**
	 * Resolves with what `assemble` has returned, when the replica runs. If it rejects, everything is closed and the directory is
	 * unlocked. `recover` gives `onError` to the files that it opens, and closes them if it fails.
	 */
	static async start<
		Command,
		Other extends {readonly type: string},
		Stored extends Recovered<Command>,
		Assembled extends Assembly<Command, Other>,
	>(options: {
		readonly directory: LockedDirectory;
		readonly recover: (onError: (error: Error) => void) => Promise<Stored>;
		readonly assemble: (run: ReplicaRun<Command, Other>, recovered: Stored) => Assembled;
	}): Promise<Assembled> {
		const {directory, recover, assemble} = options;
		let run: ReplicaRun<Command, Other> | undefined;
		let journal: Journal<Command> | undefined;
		let earlyError: Error | undefined;
		const onError = (error: Error) => {
			earlyError ??= error;
			run?.fail(error);
		};
		directory.lost.catch(onError);
		try {
			const recovered = await recover(onError);
			({journal} = recovered);
			run = new ReplicaRun<Command, Other>(directory, recovered, own => assemble(own, recovered));
			// The disk may have failed meanwhile, as the journal prepares its next segment.
			if (earlyError) throw earlyError;
			await run.#start();
			return run.#assembly as Assembled;
		} catch (error) {
			// The first error is the one that helps.
			await (run ? run.stop() : journal?.close())?.catch(() => {});
			if (!run) await directory.unlock();
			throw error;
		}
	}

	private constructor(
		directory: LockedDirectory,
		{replica, journal, journalLengths, state}: Recovered<Command>,
		assemble: (run: ReplicaRun<Command, Other>) => Assembly<Command, Other>,
	) {
		const {id, storageId} = replica.options;
		this.replica = replica;
		this.#directory = directory;
		this.#journal = journal;
		this.log = {
			append: (entries, done) => journal.append(entries, this.guard(done)),
			defer: entries => journal.defer(entries),
		};
		this.faults = new NetworkFaults({
			random: Math.random,
			receive: (from, messages) => this.#receive(from, messages),
			disconnected: peer => this.#driver.onDisconnected(peer),
		});
		this.#assembly = assemble(this);
		const {diverged, parts, replicas, timing, transport} = this.#assembly;
		this.peers = new SocketTransport({
			...transport,
			...{id, storageId, journalLengths},
			durableRecords: () => journal.durableRecords,
			onMessages: this.guard((from, messages) => this.faults.receive(from, messages)),
			onDisconnected: this.guard(peer => this.faults.disconnected(peer)),
			onStorageLost: peer => this.fail(olderCopy(directory.path, id, peer)),
		});
		this.transport = new MessageBatching(this.faults.wrap(this.peers), () => this.#twoPeers);
		this.divergenceDetector = new DivergenceDetector({
			replicas,
			chat: () => state,
			onDivergence: (...found) => this.fail(diverged(...found)),
			log: (line, level) => transport.log?.(line, level),
		});
		this.#reports = new ReportTiming({
			electionTimeoutMs: timing.electionTimeoutMs,
			hasNews: () => replica.nextDueTick === 1 || !this.divergenceDetector.hasReportedAll,
			send: () => {
				this.transport.broadcast(this.divergenceDetector.report());
				for (const part of parts) part.onReport?.();
				this.peers.sendReport();
			},
		});
		this.#tickTimer = new TickTimer({
			tickMs: timing.tickMs,
			now: () => performance.now(),
			schedule: (run, ms) => {
				const timer = setTimeout(this.guard(run), ms).unref();
				return () => clearTimeout(timer);
			},
			tick: () => {
				this.#driver.tick();
				this.transport.tick();
			},
			nextDueTick: () => (replica.nextDueTick === 1 ? 1 : this.#idleTicks()),
			onDue: () => this.#onDue(),
		});
	}

	/** Nothing is sent or acknowledged any more. */
	get isStopped(): boolean {
		return this.#isStopped;
	}

	/** For everything that happens to the replica. An exception stops it. */
	guard<Arguments extends unknown[]>(run: (...given: Arguments) => void): (...given: Arguments) => void {
		return (...given) => {
			if (this.#isStopped) return;
			try {
				this.#tickTimer.beforeInput();
				run(...given);
				this.#tickTimer.afterInput();
			} catch (error) {
				this.fail(error);
			}
		};
	}

	fail(error: unknown): void {
		if (this.#isStopped) return;
		this.#isStopped = true;
		this.#onError(toError(error));
	}

	/** Closes connections and files. Resolves when everything is closed. */
	stop(): Promise<void> {
		this.#isStopped = true;
		this.#stopping ??= this.#close();
		return this.#stopping;
	}

	async #start(): Promise<void> {
		const {machine, onFatal, parts} = this.#assembly;
		const failure = Promise.withResolvers<Error>();
		this.#onError = failure.resolve;
		this.#driver = machine.connect();
		for (const part of parts) {
			// A part may wait for other machines.
			await Promise.race([part.start?.(), failure.promise]);
			if (this.#isStopped) throw await failure.promise;
		}

		this.#onError = onFatal;
		this.peers.start();
		this.#tickTimer.start();
	}

	#receive(from: ReplicaId, messages: ReadonlyArray<Sent<Command, Other>>): void {
		const {machine, parts} = this.#assembly;
		const {nextDueTick} = this.replica;
		for (const message of messages) {
			if (message.type === 'heartbeat')
				for (const part of parts) part.onHeartbeat?.(from, message as Heartbeat);
			else if (message.type === 'logHash') this.divergenceDetector.onHash(from, message as LogHash);
		}

		if (this.#isStopped) return;
		this.transport.onMessages(from, messages);
		machine.onMessages?.(from, messages);
		this.#driver.receive(from, messages);
		// An idle follower is woken by the heartbeats of the leader, and does everything else then, too.
		if (this.replica.nextDueTick > nextDueTick) this.#onDue();
	}

	/** The two other replicas, if there are three and each that is connected has a vote. */
	get #twoPeers(): readonly ReplicaId[] | undefined {
		const {voters} = this.replica.voters.configuration;
		if (voters.length !== 3 || this.#assembly.replicas() !== 3) return undefined;
		if (voters.some(({id, storageId}) => (this.peers.senderOf(id)?.storageId ?? storageId) !== storageId))
			return undefined;
		return voters.map(({id}) => id).filter(id => id !== this.replica.options.id);
	}

	/** For how long an idle replica may sleep. */
	#idleTicks(): number {
		const {parts, timing} = this.#assembly;
		const ms = parts.reduce(
			(least, part) => Math.min(least, part.dueInMs?.() ?? least),
			this.#reports.dueInMs,
		);
		return Math.max(1, Math.min(Math.ceil(ms / timing.tickMs), this.replica.nextDueTick));
	}

	#onDue(): void {
		const {machine, parts} = this.#assembly;
		for (const part of parts) part.onDue?.();
		if (this.replica.learner.isBacklogFull || machine.isCompactionDue(this.#journal.bytesSinceRotation))
			machine.compact();
		this.#reports.sendWhenDue();
	}

	async #close(): Promise<void> {
		const {machine, parts, transport} = this.#assembly;
		// Stop listening first, so that disconnected clients fail fast and try another replica.
		transport.httpServer.close();
		await Promise.all([...parts.map(part => part.close?.()), this.peers.close()]);
		transport.httpServer.closeAllConnections();
		const closed = await Promise.allSettled([machine.closeFiles()]);
		closed.push(...(await Promise.allSettled([this.#journal.close()])));
		await this.#directory.unlock();
		for (const each of closed) if (each.status === 'rejected') throw each.reason;
	}
}
