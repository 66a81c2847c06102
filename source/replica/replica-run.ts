import type {Server} from 'node:http';
import type {Message, Replica, ReplicaId, Slot} from '../consensus/index.ts';
import {SocketTransport, type SocketTransportOptions} from '../peers/socket-transport.ts';
import {VoteBatching} from '../peers/vote-batching.ts';
import type {LogHash} from '../protocol/messages.ts';
import type {DurableLog} from '../storage/durable-log.ts';
import type {Journal} from '../storage/journal/journal.ts';
import {olderCopy} from '../storage/journal-lengths.ts';
import {DivergenceDetector, type DivergenceDetectorOptions} from './divergence-detector.ts';
import {ReportTiming} from './report-timing.ts';
import {toError} from './server-errors.ts';
import {TickTimer} from './tick-timer.ts';

/** What `ReplicaRun` adds to the options of the transport. */
type OwnTransportOptions =
	| 'id'
	| 'storageId'
	| 'durableRecords'
	| 'httpServer'
	| 'onMessages'
	| 'onDisconnected'
	| 'onStorageLost';

export type ReplicaRunOptions<Command, Other> = {
	readonly replica: Replica<Command>;
	readonly directory: {readonly path: string; readonly unlock: () => Promise<void>};
	readonly journal: Journal<Command>;
	readonly httpServer: Server;
	readonly tickMs: number;
	readonly patienceMs: number;
	readonly transport: Omit<SocketTransportOptions<Message<Command> | Other>, OwnTransportOptions>;
	/** What is compared with the other replicas. */
	readonly state: ReturnType<DivergenceDetectorOptions['chat']>;
	readonly replicas: () => number;
	/** Why this replica stops if the majority `against` has another state. */
	readonly diverged: (slot: Slot, against: readonly ReplicaId[]) => Error;
	/** Something that happens to the replica. */
	readonly receive: (from: ReplicaId, messages: ReadonlyArray<Message<Command> | Other>) => void;
	readonly disconnected: (peer: ReplicaId) => void;
	/** One tick of the core. */
	readonly tick: () => void;
	/** When the parts need the next call of `onDue`, which also comes whenever the core has something to do. */
	readonly dueInMs: () => number;
	readonly onDue: () => void;
	/** To be sent to all peers. Everything else that is done about once a second can be done now, too. */
	readonly onReport: (hashes: readonly LogHash[]) => void;
	/** Close the connections of clients, and then the files besides the journal. */
	readonly closeClients?: () => Promise<void>;
	readonly closeFiles: () => Promise<void>;
	/** The replica has stopped for good, because its disk failed or an invariant broke. Called once. */
	readonly onFatal: (error: Error) => void;
};

/**
 * A replica from its start to its end, whatever it replicates: its time, its peers, its journal and their order. The caller adds the
 * state machine, and who uses it. The first error is final: nothing is sent or acknowledged after it.
 */
export class ReplicaRun<Command, Other extends {readonly type: string}> {
	readonly peers: SocketTransport<Message<Command> | Other>;
	/** For the messages of the core. */
	readonly transport: VoteBatching<Message<Command> | Other>;
	readonly divergenceDetector: DivergenceDetector;
	/** The journal, which calls back only while the replica runs. */
	readonly log: DurableLog<Command>;
	readonly #options: ReplicaRunOptions<Command, Other>;
	readonly #tickTimer: TickTimer;
	readonly #reports: ReportTiming;
	#isStopped = false;
	#stopping: Promise<void> | undefined;

	constructor(options: ReplicaRunOptions<Command, Other>) {
		const {replica, directory, journal, httpServer, tickMs, patienceMs, transport, state, replicas} = options;
		const {id, storageId} = replica.options;
		this.#options = options;
		this.log = {
			append: (entries, done) => journal.append(entries, this.guard(done)),
			defer: entries => journal.defer(entries),
		};
		this.peers = new SocketTransport({
			...transport,
			id,
			storageId,
			durableRecords: () => journal.durableRecords,
			httpServer,
			onMessages: this.guard((from, messages) => {
				const {nextDueTick} = replica;
				this.transport.onMessages(from, messages);
				options.receive(from, messages);
				// An idle follower is woken by the heartbeats of the leader, and does everything else then, too.
				if (replica.nextDueTick > nextDueTick) this.#onDue();
			}),
			onDisconnected: this.guard(options.disconnected),
			onStorageLost: peer => this.fail(olderCopy(directory.path, id, peer)),
		});
		this.transport = new VoteBatching(this.peers, () => replica.voters.majority);
		this.divergenceDetector = new DivergenceDetector({
			replicas,
			chat: () => state,
			onDivergence: (...found) => this.fail(options.diverged(...found)),
			log: line => transport.log?.(line),
		});
		this.#reports = new ReportTiming({
			patienceMs,
			hasNews: () => replica.nextDueTick === 1 || !this.divergenceDetector.hasReportedAll,
			send: () => {
				options.onReport(this.divergenceDetector.report());
				this.peers.sendReport();
			},
		});
		this.#tickTimer = new TickTimer({
			tickMs,
			now: () => performance.now(),
			schedule: (run, ms) => {
				const timer = setTimeout(this.guard(run), ms).unref();
				return () => clearTimeout(timer);
			},
			tick: () => {
				options.tick();
				this.transport.tick();
			},
			nextDueTick: () => {
				const ms = Math.min(this.#reports.dueInMs, options.dueInMs());
				return Math.max(1, Math.min(Math.ceil(ms / tickMs), replica.nextDueTick));
			},
			onDue: () => this.#onDue(),
		});
	}

	/** Nothing is sent or acknowledged any more. */
	get isStopped(): boolean {
		return this.#isStopped;
	}

	/** The HTTP server listens. */
	start(): void {
		this.peers.start();
		this.#tickTimer.start();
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
		this.#options.onFatal(toError(error));
	}

	/** Closes connections and files. Resolves when everything is closed. */
	stop(): Promise<void> {
		this.#isStopped = true;
		this.#stopping ??= this.#close();
		return this.#stopping;
	}

	#onDue(): void {
		this.#options.onDue();
		this.#reports.sendWhenDue();
	}

	async #close(): Promise<void> {
		const {httpServer, closeClients, closeFiles, journal, directory} = this.#options;
		// Stop listening first, so that disconnected clients fail fast and try another replica.
		httpServer.close();
		await Promise.all([closeClients?.(), this.peers.close()]);
		httpServer.closeAllConnections();
		const closed = await Promise.allSettled([closeFiles()]);
		closed.push(...(await Promise.allSettled([journal.close()])));
		await directory.unlock();
		for (const each of closed) if (each.status === 'rejected') throw each.reason;
	}
}
