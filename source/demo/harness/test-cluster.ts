import {appendFileSync, readFileSync} from 'node:fs';
import {join} from 'node:path';
import {AdminClient} from '../../chat/admin/monitor/admin-client.ts';
import type {ClusterConfig} from '../../chat/model/configuration/cluster.ts';
import {testSettings} from '../../chat/model/configuration/config.ts';
import type {FaultCommand, ReplicaEvent, Status} from '../../chat/model/protocol/events.ts';
import {monotonicMs} from '../../common/monotonic.ts';
import {countOf} from '../../common/text/count-of.ts';
import {type ReplicaId, type Slot, type View, viewName} from '../../consensus/index.ts';
import type {Operation} from '../../load/operation-log.ts';
import {ReplicaProcess} from '../../supervisor/replica-process.ts';
import {stopReplicas} from '../../supervisor/stop-replicas.ts';
import type {ClusterFiles, ClusterFilesOptions} from './cluster-files.ts';
import {expect} from './expectations.ts';
import {IrcWitness} from './irc-witness.ts';
import {type Answer, LoadClients, type LoadClientsOptions} from './load-clients.ts';
import {checkLogs} from './log-check.ts';
import type {Caption, Presenter} from './presenter.ts';
import {watchProcessors} from './processors.ts';
import {Programs} from './programs.ts';
import {ScenarioCluster, type WatchProcessors} from './scenario-cluster.ts';
import {StatusMonitor} from './status-monitor.ts';

export type TestClusterOptions = ClusterFilesOptions & {
	/** Environment variables of each replica. */
	readonly environment?: Readonly<Record<string, string>>;
	/** Heap limit of each replica. Default: Node's own limit. */
	readonly heapMegabytes?: number;
	/** The name of this phase, if the scenario has several. */
	readonly title?: string;
};
export type TestClusterContext = {
	/** Receives progress, line by line. */
	readonly log: (line: string) => void;
	readonly presenter?: Presenter;
	readonly watchProcessors?: WatchProcessors;
};

/** Summary of the client histories and the replica logs at the end of a phase. */
export type PhaseFacts = {
	readonly messages: number;
	readonly acknowledged: number;
	readonly slots: Slot;
	readonly view: View;
	readonly hash: string;
	readonly comparedReplicas: number;
	/** The outages that `outageAfter` has measured, in milliseconds. */
	readonly outagesMs: readonly number[];
};

/** The outcome of a replica process that exited on its own. */
export type Exit = {
	/** How the process ended, for example `exit code 1` or `SIGKILL`. */
	readonly exitStatus: string;
	readonly exitCode: number | null;
	/** The lines that the process has printed. */
	readonly lines: readonly string[];
};

/** The clients are suspended if a caption stays on screen for longer than this. */
const maxExplanationMs = 20_000;
/** The client timeout during a presentation, where clients may be suspended for a long time. */
const maxPresentationSeconds = 3600;
/** Long enough for every replica to send a fresh status, which it does every 200 ms. */
const stableStatusMs = 250;

/** A `ScenarioCluster` whose replicas and clients are real processes. */
export class TestCluster extends ScenarioCluster {
	readonly title: string;
	readonly replicaCount: number;
	readonly files: ClusterFiles;
	readonly context: TestClusterContext;
	readonly programs: Programs;
	readonly #options: TestClusterOptions;
	readonly #statusMonitor: StatusMonitor;
	/** The most recent process of each replica, with its output. */
	readonly #replicas = new Map<ReplicaId, {readonly process: ReplicaProcess; readonly lines: string[]}>();
	/** The replicas that a reconfiguration releases, which exit by themselves. */
	readonly #leaving = new Set<ReplicaId>();
	/** The replicas that are listening and have neither been killed nor exited. */
	readonly #alive = new Set<ReplicaId>();
	readonly #adminClient: AdminClient;
	readonly #loadClients: LoadClients[] = [];
	/** The first error that ends the phase: an invariant violation, an unexpected replica exit, or an abort. */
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
		this.log(`starting ${countOf(this.replicaCount, 'replica')}`);
		await this.context.presenter?.show(this.cluster, this.#statusMonitor.store, this.title);
		await Promise.all(this.cluster.replicas.map(({id}) => this.restart(id)));
		await this.waitForLeader();
	}

	// Observations

	/** The cluster configuration with the current replica set. */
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

	/** Returns the lines that a replica has printed since its last start. */
	linesOf(id: ReplicaId): readonly string[] {
		return this.#replicas.get(id)?.lines ?? [];
	}

	chatLog(id: ReplicaId): string {
		return readFileSync(this.files.chatLogPath(id), 'utf8');
	}

	/** @throws Error if the replica is not running. */
	pidOf(id: ReplicaId): number {
		if (!this.#alive.has(id)) throw new Error(`replica ${id} is not running`);
		return this.#replicas.get(id)!.process.pid!;
	}

	// Actions

	startClients(options: LoadClientsOptions = {}): LoadClients {
		const group = this.#loadClients.length;
		const loadClients = new LoadClients(options, {
			programs: this.programs,
			replicaCount: this.replicaCount,
			timeoutSeconds: this.context.presenter === undefined ? 120 : maxPresentationSeconds,
			historyPath: index => join(this.files.directory, `history-${group}-${index}.jsonl`),
		});
		this.log(`starting ${countOf(loadClients.processCount, 'client process', 'client processes')}`);
		this.#loadClients.push(loadClients);
		return loadClients;
	}

	async stopClients(): Promise<readonly Operation[]> {
		return (await Promise.all(this.#loadClients.map(each => each.stop()))).flat();
	}

	/** Starts an IRC client as a witness, but only during a presentation. */
	async startWitness(): Promise<IrcWitness | undefined> {
		return this.context.presenter && IrcWitness.start(this);
	}

	async kill(id: ReplicaId): Promise<number> {
		expect(`replica ${id} is running`, this.#alive.has(id), 'it is down');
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

	/** Changes the replica set by running `paxos-chat add`, `remove` or `replace`, as an operator would. */
	async changeMachines(command: 'add' | 'remove' | 'replace', ...args: readonly string[]): Promise<void> {
		this.log(`paxos-chat ${command} ${args.join(' ')}`);
		await this.programs.startCommand([command, ...args], {onLine: line => this.log(line)}).expectExit(0);
		// The CLI starts new replicas as detached processes. Restart them as children, so they cannot outlive
		// this process.
		const isOther = ({id}: {readonly id: ReplicaId}) => !this.#alive.has(id) && !this.#leaving.has(id);
		const ids = await stopReplicas(this.files.dataDirectory, 0, isOther);
		await Promise.all(ids.map(id => this.restart(id)));
	}

	/** Lets these replicas exit with code 0 from now on, for a removal that may or may not succeed. */
	allowRelease(ids: readonly ReplicaId[]): void {
		for (const id of ids) this.#leaving.add(id);
	}

	/** Runs a reconfiguration that releases the running replicas `ids`, and waits until they exit. */
	async release(ids: readonly ReplicaId[], ...change: Parameters<typeof this.changeMachines>): Promise<void> {
		const exits: string[] = [];
		for (const id of ids) {
			expect(`replica ${id} is running`, this.#alive.delete(id), 'it is down');
			this.#leaving.add(id);
			void this.#replicas.get(id)!.process.exited.then(status => exits.push(status));
		}

		await this.changeMachines(...change);
		await this.waitUntil('the released replicas exit', () => exits.length === ids.length);
		const isClean = ids.map(id => this.#replicas.get(id)!.process).every(({exitCode}) => exitCode === 0);
		expect('the released replicas exit with code 0', isClean, exits.join(', '));
		for (const id of ids) await this.#waitUntilDisconnected(id);
	}

	async skip(leader: ReplicaId): Promise<Slot> {
		const slot = (await this.#sendFaultCommand(leader, {kind: 'skip', slot: null})) ?? 0;
		this.log(`replica ${leader} skips slot ${slot}`);
		return slot;
	}

	async setLoss(probability: number, ids = this.alive): Promise<void> {
		this.log(`dropping ${probability * 100}% of incoming messages at ${ids.map(id => `r${id}`).join(' ')}`);
		await Promise.all(ids.map(id => this.#sendFaultCommand(id, {kind: 'loss', probability})));
	}

	/** Isolates a replica from its peers with a fault command. Resolves with a function that reconnects it. */
	async isolate(id: ReplicaId): Promise<() => Promise<void>> {
		this.log(`replica ${id} is isolated`);
		await this.#sendFaultCommand(id, {kind: 'isolate'});
		await this.waitUntil(
			`replica ${id} reports that it is isolated`,
			() => this.status(id)?.faults?.isIsolated,
		);
		return async () => {
			this.log(`replica ${id} is reconnected`);
			await this.#sendFaultCommand(id, {kind: 'heal'});
		};
	}

	/**
	 * Suspends a replica with SIGSTOP for `durationMs`, during which its connections stay open. Resolves with
	 * the monotonic time at which the pause began.
	 */
	async pause(id: ReplicaId, durationMs: number): Promise<number> {
		const pid = this.pidOf(id);
		this.log(`replica ${id} is paused for ${durationMs} ms`);
		process.kill(pid, 'SIGSTOP');
		const at = monotonicMs();
		// If this throws, `close` kills the suspended replica.
		await this.runFor(durationMs);
		process.kill(pid, 'SIGCONT');
		return at;
	}

	/** Removes the storage of a replica that is down. */
	async wipeStorage(id: ReplicaId): Promise<void> {
		this.#statusMonitor.onStorageChanged(id);
		this.log(`removed ${await this.files.wipe(id)}`);
	}

	/** Starts a replica that must refuse to run, and waits for its exit. */
	async startExpectingExit(id: ReplicaId): Promise<Exit> {
		this.log(`starting replica ${id}, which must refuse to run`);
		let exitStatus: string | undefined;
		const replica = this.#launch(id);
		void replica.exited.then(status => {
			exitStatus = status;
		});
		const status = await this.waitUntil(`replica ${id} exits`, () => exitStatus);
		await this.#waitUntilDisconnected(id);
		return {exitStatus: status, exitCode: replica.exitCode, lines: this.linesOf(id)};
	}

	async explain(caption: Caption, {pausesClients = false} = {}): Promise<void> {
		const {presenter} = this.context;
		if (presenter === undefined) return;
		// Keep the clients from filling the disk during a long discussion.
		const timer = setTimeout(() => this.#signalClients('SIGSTOP'), maxExplanationMs);
		await presenter.explain(caption).finally(() => clearTimeout(timer));
		this.checkErrors();
		this.#signalClients(pausesClients ? 'SIGSTOP' : 'SIGCONT');
	}

	protected checkErrors(): void {
		if (this.#unexpectedError !== undefined) throw this.#unexpectedError;
	}

	log(line: string): void {
		this.context.log(line);
	}

	// Shutdown

	/** Stops the clients, lets the replicas converge, and checks the logs against the histories. */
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

	/** Kills the processes of the cluster and makes every pending wait reject with `error`. */
	abort(error: Error): void {
		this.#unexpectedError ??= error;
		this.programs.killAll();
		void this.#stopReplicas('SIGKILL');
	}

	/** Stops all processes. Idempotent, and safe to call at any time. */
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
		this.#statusMonitor.beginRun(id);
		const replica = new ReplicaProcess({
			id,
			configPath: this.files.replicaConfigPath(id),
			dataDirectory: this.files.replicaDataDirectory(id),
			extraArguments: ['--faults'],
			environment: {...environment, [testSettings]: '1', ...(heapMegabytes && {NODE_OPTIONS: nodeOptions})},
			output: line => {
				lines.push(line);
				// Save the output for debugging: the directory is kept if the scenario fails.
				appendFileSync(join(this.files.directory, `replica-${id}.txt`), `${line}\n`);
			},
		});
		this.#replicas.set(id, {process: replica, lines});
		void replica.exited.then(exitStatus => {
			const isReleased = this.#leaving.has(id) && replica.exitCode === 0;
			if (this.#alive.delete(id) && !isReleased)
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

	/**
	 * Waits until the monitor is disconnected, so that any later status comes from the replica's next process.
	 */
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
