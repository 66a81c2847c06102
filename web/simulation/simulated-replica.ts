import {ReplicatedState} from '../../source/chat/replicated-state.ts';
import {requestFunctions} from '../../source/chat/requests.ts';
import type {ChatMessage, JournalEntry, RequestResult} from '../../source/chat/types.ts';
import type {ClusterConfig} from '../../source/cluster.ts';
import {Replica, type ReplicaId} from '../../source/consensus/index.ts';
import {NetworkFaults} from '../../source/peers/fault-injection.ts';
import type {Transport} from '../../source/peers/transport.ts';
import {
	type CommandResult,
	type FaultRequest,
	protocolVersion,
	type ReplicaEvent,
	type Status,
} from '../../source/protocol/events.ts';
import type {Message} from '../../source/protocol/messages.ts';
import {coreOptions} from '../../source/replica/core-options.ts';
import {executeFaultCommand} from '../../source/replica/fault-commands.ts';
import {ReplicaService} from '../../source/replica/service.ts';
import {StatusReporter} from '../../source/replica/status.ts';
import {VoterChanges} from '../../source/replica/voter-changes.ts';

/** Milliseconds until a write is on the disk. */
const writeMs = 2;
/** Between two checks of the voters, which raise the version of a new log. */
const ticksPerCheck = 100;

const notNeeded = (): never => {
	throw new Error('the journal was never truncated');
};

/** What survives a crash. */
export type SimulatedDisk = {
	/** The whole journal: it is never truncated, so no replica needs the chat log of another one. */
	readonly journal: JournalEntry[];
	/** Written again from the journal at each start. */
	chatLog: string;
};

export type SimulatedReplicaOptions = {
	readonly id: ReplicaId;
	readonly cluster: ClusterConfig;
	readonly disk: SimulatedDisk;
	readonly transport: Transport<Message>;
	readonly storageIdOf: (id: ReplicaId) => string;
	readonly clients: () => number;
	/** The chat log has grown, and these requests have results. */
	readonly onResults: (results: readonly RequestResult[]) => void;
	readonly onStatus: (status: Status) => void;
	readonly onEvents: (events: readonly ReplicaEvent[]) => void;
	readonly onError: (error: unknown) => void;
	readonly kill: () => void;
};

/** One run of a replica, from its start to a crash: the service of production on a simulated disk and network. */
export class SimulatedReplica {
	/** All that were applied, in order. */
	readonly messages: ChatMessage[] = [];
	readonly service: ReplicaService;
	readonly status: StatusReporter;
	readonly #options: SimulatedReplicaOptions;
	readonly #faults: NetworkFaults;
	readonly #voterChanges: VoterChanges;
	#deferred: readonly JournalEntry[] = [];
	readonly #timer: ReturnType<typeof setInterval>;
	#ticks = 0;
	#isStopped = false;

	constructor(options: SimulatedReplicaOptions) {
		this.#options = options;
		const {id, cluster, disk, storageIdOf} = options;
		const chat = new ReplicatedState(cluster);
		disk.chatLog = '';
		// Nothing waits until the journal is truncated, as it never is.
		const core = {...coreOptions(cluster, id, storageIdOf(id), []), backlogBytes: Number.POSITIVE_INFINITY};
		const start = {slot: chat.appliedSlot, configuration: chat.configuration};
		const replica = new Replica(core, requestFunctions, disk.journal, start);
		const now = () => performance.now();
		this.#faults = new NetworkFaults({
			random: Math.random,
			receive: (from, messages) => this.#onMessages(from, messages),
			disconnected: peer => this.service.driver.onDisconnected(peer),
		});
		this.#voterChanges = new VoterChanges({
			patienceMs: cluster.patienceMs,
			cluster: () => cluster,
			hasChanged: () => false,
			driver: () => this.service.driver,
			senderOf: peer => ({storageId: storageIdOf(peer), version: protocolVersion}),
			logVersion: () => chat.logVersion,
			now,
			log: () => {},
		});
		this.status = new StatusReporter({
			id,
			cluster,
			service: () => this.service,
			voterChanges: this.#voterChanges,
			diskSpace: {fullDisks: [], isLow: false},
			networkFaults: this.#faults,
			hasFaultInjection: true,
			clients: options.clients,
			log: () => {},
			hasMonitors: () => true,
			sendEvents: options.onEvents,
			sendStatus: options.onStatus,
		});
		this.service = new ReplicaService({
			replica,
			chat,
			journal: {
				append: (entries, done) => {
					const written = [...this.#deferred, ...entries];
					this.#deferred = [];
					this.#later(() => {
						disk.journal.push(...written);
						done();
					});
				},
				defer: entries => {
					this.#deferred = [...this.#deferred, ...entries];
				},
			},
			storage: {
				append: (text, _end, done) => {
					disk.chatLog += text;
					this.#later(done, 0);
				},
				compact: notNeeded,
				read: notNeeded,
			},
			transport: this.#faults.wrap(options.transport),
			time: Date.now,
			fetcher: {
				bytesFor: notNeeded,
				leader: () => replica.leader,
				onMismatch: notNeeded,
				now,
				schedule: (run, ms) => this.#later(run, ms),
			},
			callbacks: {
				onApplied: (_slot, {requests, next}, {messages, retries}) => {
					this.messages.push(...messages);
					this.status.counts.retriesAnswered += retries;
					if (requests.length === 0 && !next) this.status.counts.noOps++;
				},
				onResults: (_messages, results) => options.onResults(results),
				onRejected: () => {},
				onFetched: notNeeded,
				onEvents: events => this.status.report(events),
			},
		});
		Object.assign(this.status.counts, {retriesAnswered: 0, viewsEntered: 0, noOps: 0});
		this.status.reportStart();
		this.#timer = setInterval(() => this.handle(() => this.#tick()), cluster.tickMs);
	}

	/** Everything that happens to the replica happens here, unless it was killed. */
	readonly handle = (event: () => void): void => {
		if (this.#isStopped) return;
		try {
			event();
		} catch (error) {
			this.#options.onError(error);
		}
	};

	receive(from: ReplicaId, messages: readonly Message[]): void {
		this.handle(() => this.#faults.receive(from, messages));
	}

	onDisconnected(peer: ReplicaId): void {
		this.handle(() => this.#faults.disconnected(peer));
	}

	execute(command: FaultRequest): Promise<CommandResult> {
		if (command.kind === 'isolate') this.#voterChanges.onIsolated();
		const {kill} = this.#options;
		const report = (event: Parameters<StatusReporter['report']>[0][number]) => this.status.report([event]);
		return new Promise(resolve =>
			this.handle(() =>
				resolve(executeFaultCommand(command, this.service.driver, this.#faults, report, kill)),
			),
		);
	}

	/** Nothing more happens to this run. */
	stop(): void {
		this.#isStopped = true;
		clearInterval(this.#timer);
	}

	#tick(): void {
		this.service.driver.tick();
		this.status.onTick();
		if (++this.#ticks % ticksPerCheck === 0) this.#voterChanges.check();
	}

	#later(run: () => void, ms = writeMs): void {
		setTimeout(() => this.handle(run), ms);
	}

	#onMessages(from: ReplicaId, messages: readonly Message[]): void {
		for (const message of messages) {
			if (message.type !== 'heartbeat') continue;
			this.status.onHeartbeat(message);
			this.#voterChanges.onHeartbeat(from, message.deliveredSlot);
		}

		this.service.driver.receive(from, messages);
	}
}
