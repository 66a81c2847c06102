import type {EventEmitter} from 'node:events';
import {Replica} from '../../consensus/index.ts';
import {realFileSystem} from '../../replication/disk/file-system.ts';
import {CatchUpFlowControl} from '../../replication/peers/flow-control.ts';
import type {Assembly, ReplicaMachine, ReplicaRun} from '../../replication/replica/running-replica.ts';
import type {ReplicaDirectory} from '../directory/replica-directory.ts';
import {applyJournal} from '../log/apply-journal.ts';
import type {ChatLog} from '../log/chat-log.ts';
import {type ChatDriver, ReplicaService, type ServiceCallbacks} from '../log/chat-machine.ts';
import {FileStorage} from '../log/file-storage.ts';
import {openStorage} from '../log/open-storage.ts';
import type {KnownReplicas, ReportedEvent} from '../protocol/events.ts';
import type {LogMessage} from '../protocol/messages.ts';
import type {ReplicatedState} from '../state/replicated-state.ts';
import {requestFunctions} from '../state/requests.ts';
import type {Request} from '../state/types.ts';
import type {ClusterClock} from './cluster-clock.ts';
import {coreOptions} from './core-options.ts';
import type {ServerOptions} from './server-options.ts';

/** What a part of the server tells the parts that are built after it. */
export type ServerEvents = {
	applied: Parameters<ServiceCallbacks['onApplied']>;
	fetched: [];
	results: Parameters<ServiceCallbacks['onResults']>;
	rejected: Parameters<ServiceCallbacks['onRejected']>;
	/** For the log of the process, and for monitors. */
	report: [readonly ReportedEvent[]];
	/** Machines have come or gone. */
	replicas: [KnownReplicas];
};

export type ChatAssembly = Assembly<Request, LogMessage>;

/** What each part of the server gets. */
export type ServerContext = ServerOptions & {
	readonly directory: ReplicaDirectory;
	readonly run: ReplicaRun<Request, LogMessage>;
	readonly events: EventEmitter<ServerEvents>;
};

/** Recovers the journal, the core and the chat. Rejects with a UserError if the storage is damaged. */
export async function recoverChat(
	options: ServerOptions,
	directory: ReplicaDirectory,
	onError: (error: Error) => void,
) {
	const {cluster, id, log, fileSystem = realFileSystem} = options;
	const {entries, chat, ...files} = await openStorage({
		...cluster,
		paths: directory,
		onError,
		log,
		fileSystem,
	});
	try {
		const core = coreOptions(cluster, id, directory.storageId, options.skipSlots);
		const start = {slot: chat.appliedSlot, configuration: chat.configuration};
		const replica = new Replica(core, requestFunctions, entries, start);
		const observer = options.recorder?.startRun(core, entries, start);
		const journalStart = await applyJournal(replica.learner.decided, chat, files.chatLog);
		return {...files, state: chat, replica, observer, journalStart};
	} catch (error) {
		await files.chatLog.close();
		await files.journal.close();
		throw error;
	}
}
export type RecoveredChat = Awaited<ReturnType<typeof recoverChat>>;

/** The chat as the state machine of a replica: its service on real files. Its log takes the place of snapshots. */
export class ChatMachine implements ReplicaMachine<Request, LogMessage> {
	readonly state: ReplicatedState;
	readonly chatLog: ChatLog;
	readonly files: FileStorage;
	/** From `connect` on. */
	service!: ReplicaService;
	readonly #context: ServerContext;
	readonly #recovered: RecoveredChat;
	readonly #clock: ClusterClock;

	constructor(context: ServerContext, recovered: RecoveredChat, clock: ClusterClock) {
		const {directory, fileSystem, run} = context;
		this.#context = context;
		this.#recovered = recovered;
		this.#clock = clock;
		this.state = recovered.state;
		this.chatLog = recovered.chatLog;
		this.files = new FileStorage({
			...recovered,
			paths: directory,
			fileSystem,
			isStopped: () => run.isStopped,
			onError: error => run.fail(error),
		});
	}

	connect(): ChatDriver {
		const {cluster, events, run} = this.#context;
		const now = () => performance.now();
		const transport = new CatchUpFlowControl(run.transport, now);
		this.service = new ReplicaService({
			...this.#recovered,
			chat: this.state,
			journal: run.log,
			storage: this.files,
			transport,
			time: () => this.#clock.now(),
			fetcher: {
				bytesFor: (peer, fromByte) => transport.bytesFor(peer, fromByte),
				leader: () => run.replica.leader,
				onMismatch: peer => run.divergenceDetector.record(peer, this.state.appliedSlot, false),
				now,
				schedule: (work, ms) => setTimeout(run.guard(work), ms),
			},
			callbacks: {
				onApplied: (...applied) => events.emit('applied', ...applied),
				onFetched: () => events.emit('fetched'),
				onResults: (messages, results) => events.emit('results', messages, results),
				onRejected: requests => events.emit('rejected', requests),
				onEvents: reported => events.emit('report', reported),
			},
		});
		this.files.startChecks(cluster.scrubMs);
		return this.service.driver;
	}

	isCompactionDue(journalBytes: number): boolean {
		// The journal grows by elections, too, and while the log is fetched only the log grows.
		return Math.max(journalBytes, this.service.bytesSinceCompaction) > this.#context.cluster.checkpointBytes;
	}

	compact(): void {
		this.service.compact();
	}

	async closeFiles(): Promise<void> {
		await this.files.close();
		await this.chatLog.close();
	}
}
