import {appendFileSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {AdminClient} from '../../chat/client/admin-client.ts';
import type {ClusterConfig} from '../../chat/cluster.ts';
import {testSettings} from '../../chat/config.ts';
import type {FaultCommand, ReplicaEvent, Status} from '../../chat/protocol/events.ts';
import {monotonicMs} from '../../common/monotonic.ts';
import {type ReplicaId, type Slot, type View, viewName} from '../../consensus/index.ts';
import type {Operation} from '../../load/operation-log.ts';
import {ReplicaProcess} from '../../supervisor/replica-process.ts';
import {stopReplicas} from '../../supervisor/stop-replicas.ts';
import type {ClusterFiles, ClusterFilesOptions} from './cluster-files.ts';
import type {WatchProcessors} from './deadline.ts';
import {expect} from './expectations.ts';
import {IrcWitness} from './irc-witness.ts';
import {type Answer, LoadClients, type LoadClientsOptions} from './load-clients.ts';
import {checkLogs} from './log-check.ts';
import type {Caption, Presenter} from './presenter.ts';
import {watchProcessors} from './processors.ts';
import {Programs} from './programs.ts';
import {ScenarioCluster} from './scenario-cluster.ts';
import {StatusMonitor} from './status-monitor.ts';

export type TestClusterOptions = ClusterFilesOptions & {
	/** Environment variables of each replica. */
	readonly environment?: Readonly<Record<string, string>>;
	/** Heap limit of each replica; by default that of Node. */
	readonly heapMegabytes?: number;
	/** For a scenario with several phases: in which situation this one is. */
	readonly title?: string;
};
export type TestClusterContext = {
	/** Receives progress, line by line. */
	readonly log: (line: string) => void;
	readonly presenter?: Presenter;
	readonly watchProcessors?: WatchProcessors;
};

/** What the clients and the logs have in the end. */
export type PhaseFacts = {
	readonly messages: number;
	readonly acknowledged: number;
	readonly slots: Slot;
	readonly view: View;
	readonly hash: string;
	readonly comparedReplicas: number;
	/** See `outageAfter`. */
	readonly outagesMs: readonly number[];
};

/** A replica that has exited by itself. */
export type Exit = {
	/** `exit code 1` or `SIGKILL` */
	readonly exitStatus: string;
	/** What it has printed since its start. */
	readonly lines: readonly string[];
};

/** A longer explanation stops the clients meanwhile. */
const maxExplanationMs = 20_000;
/** Clients that are stopped for longer give up. */
const maxPresentationSeconds = 3600;
/** More than the interval between two statuses, which is 200 ms. */
const stableStatusMs = 250;

/** A cluster of real processes, with what a scenario does to it, waits for and expects from it. */
export class TestCluster extends ScenarioCluster {
	readonly title: string;
	/** At the start: machines may come and go. */
	readonly replicaCount: number;
	readonly files: ClusterFiles;
	readonly context: TestClusterContext;
	readonly programs: Programs;
	readonly #options: TestClusterOptions;
	readonly #statusMonitor: StatusMonitor;
	/** The last process of each replica that was ever started, and what it has printed. */
	readonly #replicas = new Map<ReplicaId, {readonly process: ReplicaProcess; readonly lines: string[]}>();
	/** Replicas that listen, and have neither been killed nor exited. */
	readonly #alive = new Set<ReplicaId>();
	readonly #adminClient: AdminClient;
	readonly #loadClients: LoadClients[] = [];
	/** Why the phase cannot go on: a status is wrong, a replica exited unexpectedly, or the scenario was aborted. */
	#unexpectedError: Error | undefined;

	constructor(options: TestClusterOptions, files: ClusterFiles, context: TestClusterContext) {
		super(context.watchProcessors ?? watchProcessors);
		const {cluster, secret} = files;
		this.#options = options;
		this.files = files;
		this.context = context;
		this.replicaCount = cluster.replicas.length;
		this.title = options.title ?? `n = ${this.replicaCount}`;
		const statusMonitor = new StatusMonitor(cluster, error => {
			this.#unexpectedError ??= error;
		});
		this.#statusMonitor = statusMonitor;
		this.programs = new Programs(files);
		this.#adminClient = new AdminClient({
			get cluster() {
				return statusMonitor.cluster;
			},
			secret,
			nick: () => 'demo',
		});
	}

	async start(): Promise<void> {
		this.log(`starts ${this.replicaCount} replicas`);
		await this.context.presenter?.show(this.cluster, this.#statusMonitor.store, this.title);
		await Promise.all(this.cluster.replicas.map(({id}) => this.restart(id)));
		await this.waitForLeader();
	}

	// What a scenario sees

	/** With the replicas that there are now. */
	get cluster(): ClusterConfig {
		return this.#statusMonitor.cluster;
	}

	get alive(): readonly ReplicaId[] {
		return [...this.#alive].sort((a, b) => a - b);
	}

	get down(): readonly ReplicaId[] {
		return [...this.#replicas.keys()].filter(id => !this.#alive.has(id));
	}

	status(id: ReplicaId): Status | undefined {
		return this.#alive.has(id) ? this.#statusMonitor.status(id) : undefined;
	}

	get view(): View {
		return this.#statusMonitor.highestView;
	}

	get messages(): number {
		return this.#statusMonitor.highestMessageCount;
	}

	get events(): readonly ReplicaEvent[] {
		return this.#statusMonitor.store.getSnapshot().events;
	}

	answersSince(moment: number): readonly Answer[] {
		return this.#loadClients.flatMap(each => each.answersSince(moment));
	}

	/** What a replica has printed since its start. */
	linesOf(id: ReplicaId): readonly string[] {
		return this.#replicas.get(id)?.lines ?? [];
	}

	chatLog(id: ReplicaId): string {
		return readFileSync(this.files.chatLogPath(id), 'utf8');
	}

	/** @throws Error if the replica does not run. */
	pidOf(id: ReplicaId): number {
		if (!this.#alive.has(id)) throw new Error(`replica ${id} does not run`);
		return this.#replicas.get(id)!.process.pid!;
	}

	// What it does

	startClients(options: LoadClientsOptions = {}): LoadClients {
		const group = this.#loadClients.length;
		const loadClients = new LoadClients(options, {
			programs: this.programs,
			replicaCount: this.replicaCount,
			timeoutSeconds: this.context.presenter === undefined ? 120 : maxPresentationSeconds,
			historyPath: index => join(this.files.directory, `history-${group}-${index}.jsonl`),
		});
		this.log(`starts ${loadClients.processCount} client processes`);
		this.#loadClients.push(loadClients);
		return loadClients;
	}

	async stopClients(): Promise<readonly Operation[]> {
		return (await Promise.all(this.#loadClients.map(each => each.stop()))).flat();
	}

	/** An IRC client, if there is an audience. */
	async startWitness(): Promise<IrcWitness | undefined> {
		return this.context.presenter && IrcWitness.start(this);
	}

	/** kill -9. */
	async kill(id: ReplicaId): Promise<number> {
		expect(`replica ${id} runs`, this.#alive.has(id), 'it does not');
		const status = this.status(id);
		this.#alive.delete(id);
		const exited = this.#replicas.get(id)!.process.kill('SIGKILL');
		const at = monotonicMs();
		const role = status?.role === 'leader' ? `, leader of view ${viewName(status.view)}` : '';
		this.log(`kill -9 of replica ${id}${role}`);
		await exited;
		await this.#waitUntilDisconnected(id);
		return at;
	}

	async restart(id: ReplicaId): Promise<void> {
		this.checkErrors();
		const replica = this.#launch(id);
		if (!(await replica.ready)) {
			this.checkErrors();
			throw new Error(`replica ${id} did not start: ${replica.failure ?? (await replica.exited)}`);
		}

		this.#alive.add(id);
		this.#statusMonitor.onStarted(id);
		await this.waitUntil(`replica ${id} reports its status`, () => this.status(id));
	}

	/** Changes the machines with `paxos-chat add`, `remove` or `replace`, as people do. */
	async changeMachines(command: 'add' | 'remove' | 'replace', ...args: readonly string[]): Promise<void> {
		this.log(`paxos-chat ${command} ${args.join(' ')}`);
		await this.programs.startCommand([command, ...args], {onLine: line => this.log(line)}).expectExit(0);
		// Replicas that the command has started would run on without this process, so they are started again.
		const isOther = ({id}: {readonly id: ReplicaId}) => !this.#alive.has(id);
		const ids = await stopReplicas(this.files.dataDirectory, 0, isOther);
		await Promise.all(ids.map(id => this.restart(id)));
	}

	async skip(leader: ReplicaId): Promise<Slot> {
		const slot = (await this.#sendFaultCommand(leader, {kind: 'skip', slot: null})) ?? 0;
		this.log(`replica ${leader} skips slot ${slot}`);
		return slot;
	}

	async setLoss(probability: number, ids = this.alive): Promise<void> {
		this.log(`replicas ${ids.join(', ')} drop ${probability * 100} % of the messages they get`);
		await Promise.all(ids.map(id => this.#sendFaultCommand(id, {kind: 'loss', probability})));
	}

	/** Cuts a replica off from its peers with a fault command. The returned function heals it. */
	async isolate(id: ReplicaId): Promise<() => Promise<void>> {
		this.log(`replica ${id} is isolated`);
		await this.#sendFaultCommand(id, {kind: 'isolate'});
		await this.waitUntil(
			`replica ${id} reports that it is isolated`,
			() => this.status(id)?.faults?.isIsolated,
		);
		return async () => {
			this.log(`replica ${id} is connected again`);
			await this.#sendFaultCommand(id, {kind: 'heal'});
		};
	}

	/** SIGSTOP, and SIGCONT after the pause. Connections stay open, but the process does not react. Returns the moment. */
	async pause(id: ReplicaId, durationMs: number): Promise<number> {
		const pid = this.pidOf(id);
		this.log(`replica ${id} is stopped for ${durationMs} ms`);
		process.kill(pid, 'SIGSTOP');
		const at = monotonicMs();
		// `close` kills a replica that is still stopped after an error.
		await this.runFor(durationMs);
		process.kill(pid, 'SIGCONT');
		return at;
	}

	/** Removes the storage of a replica that is down. */
	async wipeStorage(id: ReplicaId): Promise<void> {
		this.#statusMonitor.onStorageChanged(id);
		this.log(`removes ${await this.files.wipe(id)}`);
	}

	/** Starts a replica that must refuse to run, and waits for its exit. */
	async startExpectingExit(id: ReplicaId): Promise<Exit> {
		this.log(`starts replica ${id}, which must refuse to run`);
		let exitStatus: string | undefined;
		void this.#launch(id).exited.then(status => {
			exitStatus = status;
		});
		const status = await this.waitUntil(`replica ${id} exits`, () => exitStatus);
		await this.#waitUntilDisconnected(id);
		return {exitStatus: status, lines: this.linesOf(id)};
	}

	async explain(caption: Caption, {keepsStill = false} = {}): Promise<void> {
		const {presenter} = this.context;
		if (presenter === undefined) return;
		// While the audience discusses, the clients must not fill the disk.
		const timer = setTimeout(() => this.#signalClients('SIGSTOP'), maxExplanationMs);
		await presenter.explain(caption).finally(() => clearTimeout(timer));
		this.checkErrors();
		this.#signalClients(keepsStill ? 'SIGSTOP' : 'SIGCONT');
	}

	protected checkErrors(): void {
		if (this.#unexpectedError !== undefined) throw this.#unexpectedError;
	}

	log(line: string): void {
		this.context.log(line);
	}

	// Its end

	/** Stops the clients, waits until all running replicas have the same log, and compares it with what the clients know. */
	async finish(): Promise<PhaseFacts> {
		const operations = await this.stopClients();
		await Promise.all(this.alive.map(id => this.#sendFaultCommand(id, {kind: 'heal'})));
		const lastPosition = operations.reduce((last, {position}) => Math.max(last, position ?? 0), 0);
		const since = Date.now() + stableStatusMs;
		const {appliedSlot, view, hash} = await this.waitUntil('all running replicas have the same log', () => {
			const statuses = this.alive.map(id => this.status(id));
			const [first] = statuses;
			const isCurrent = (status: Status | undefined) =>
				status !== undefined &&
				this.#statusMonitor.store.replica(status.id)!.lastSeenAt! > since &&
				status.messages >= lastPosition &&
				status.appliedSlot === first?.appliedSlot;
			return statuses.every(isCurrent) && first;
		});
		const {alive} = this;
		await this.close();
		this.checkErrors();
		const {reads} = this.#statusMonitor;
		const report = checkLogs({files: this.files, ids: [...this.#replicas.keys()], alive, operations, reads});
		return {
			messages: report.logLength,
			acknowledged: report.acknowledged,
			slots: appliedSlot,
			view,
			hash: hash.slice(0, 16),
			comparedReplicas: alive.length,
			outagesMs: this.outagesMs,
		};
	}

	/** Makes everything that waits for this cluster throw, and kills its processes. */
	abort(error: Error): void {
		this.#unexpectedError ??= error;
		this.programs.killAll();
		void this.#stopReplicas('SIGKILL');
	}

	/** Ends all processes. May be called at any time, and more than once. */
	async close(): Promise<void> {
		this.#statusMonitor.close();
		this.programs.killAll();
		this.#adminClient.close();
		// After an error nothing is checked, so the replicas need no graceful shutdown.
		await this.#stopReplicas(this.#unexpectedError === undefined ? 'SIGTERM' : 'SIGKILL');
		await stopReplicas(this.files.dataDirectory, 0);
		this.#options.proxies?.close();
	}

	#launch(id: ReplicaId): ReplicaProcess {
		const {environment, heapMegabytes} = this.#options;
		const nodeOptions = `--max-old-space-size=${heapMegabytes} ${environment?.NODE_OPTIONS ?? ''}`;
		const lines: string[] = [];
		const replica = new ReplicaProcess({
			id,
			configPath: this.files.replicaConfigPath(id),
			dataDirectory: this.files.replicaDataDirectory(id),
			extraArguments: ['--faults'],
			environment: {...environment, [testSettings]: '1', ...(heapMegabytes && {NODE_OPTIONS: nodeOptions})},
			output: line => {
				lines.push(line);
				// Kept in the directory of a scenario that fails.
				appendFileSync(join(this.files.directory, `replica-${id}.txt`), `${line}\n`);
			},
		});
		this.#replicas.set(id, {process: replica, lines});
		void replica.exited.then(exitStatus => {
			if (this.#alive.delete(id))
				this.#unexpectedError ??= new Error(`replica ${id} exited unexpectedly: ${exitStatus}`);
		});
		return replica;
	}

	async #stopReplicas(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
		this.#alive.clear();
		await Promise.all(Array.from(this.#replicas.values(), replica => replica.process.kill(signal)));
	}

	#signalClients(signal: 'SIGSTOP' | 'SIGCONT'): void {
		for (const loadClients of this.#loadClients) loadClients.signal(signal);
	}

	/** After that, each status comes from the next process of the replica. */
	async #waitUntilDisconnected(id: ReplicaId): Promise<void> {
		await this.waitUntil(
			`the connection to replica ${id} is closed`,
			() => this.#statusMonitor.status(id) === undefined,
		);
	}

	async #sendFaultCommand(id: ReplicaId, command: FaultCommand): Promise<Slot | undefined> {
		const result = await this.#adminClient.execute(id, command);
		if (!result.ok) throw new Error(`replica ${id} rejected the command ${command.kind}: ${result.reason}`);
		return result.slot;
	}
}
