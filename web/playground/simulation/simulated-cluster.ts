import {compareLogs} from '../../../source/chat/admin/monitor/log-comparison.ts';
import {MonitorStore} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {notRunning} from '../../../source/chat/client/connection/connection-failure.ts';
import {type ClusterConfig, defaults} from '../../../source/chat/model/configuration/cluster.ts';
import type {CommandResult, FaultRequest} from '../../../source/chat/model/protocol/events.ts';
import type {RequestResult} from '../../../source/chat/model/state/types.ts';
import {createCluster} from '../../../source/chat/storage/directory/create-cluster.ts';
import {newChatLogPath, replicaPath} from '../../../source/chat/storage/directory/paths.ts';
import type {ReplicaId, Slot} from '../../../source/consensus/index.ts';
import {Random} from '../../../source/simulation/random.ts';
import {SimulatedDisk} from '../../../source/simulation/simulated-disk.ts';
import {SimulatedNetwork} from '../../../source/simulation/simulated-network.ts';
import {SimulatedProcess} from '../../../source/simulation/simulated-process.ts';
import {ClusterTrace} from './cluster-trace.ts';
import {PacketNetwork} from './packet-network.ts';
import {createPeerLinks, hostOf} from './peer-links.ts';
import {dataDirectory, SimulatedReplica} from './simulated-replica.ts';
import {timeline} from './virtual-time.ts';

export type ClusterClient = {
	readonly replica: ReplicaId | null;
	/** Called when the client's replica has applied more of the log. */
	onApplied(id: ReplicaId, results: readonly RequestResult[]): void;
	onDisconnected(): void;
};

export type SimulatedSettings = Readonly<Partial<Record<keyof typeof defaults, number>>>;

/** Duration of a sync on the disk of a running replica. */
const syncMs = 2;
/**
 * Far smaller than in production: a restart scans whole segments, which is slow with the browser's `Buffer`.
 */
const segmentBytes = 32_768;

/** The machine of one replica. `process` is set while it runs, and `replica` once it has recovered. */
type Machine = {
	disk: SimulatedDisk;
	process?: SimulatedProcess;
	replica?: SimulatedReplica;
};

/** A whole cluster in one thread: production replicas in simulated processes, each with a disk of its own. */
export class SimulatedCluster {
	readonly config: ClusterConfig;
	readonly ids: readonly ReplicaId[];
	readonly trace = new ClusterTrace(() => this.ids.map(id => this.replica(id)?.chat.replica.core));
	readonly network = new PacketNetwork(arrow => this.trace.onLost(arrow));
	readonly monitor: MonitorStore;
	readonly clients = new Set<ClusterClient>();
	/** The simulated time at which a replica was last started or killed. */
	changedAt = performance.now();
	readonly #random = new Random(Math.floor(Math.random() * 2 ** 32));
	readonly #peerNetwork = new SimulatedNetwork(
		timeline,
		createPeerLinks(this.network, this.trace, id => this.replica(id)),
	);
	/** Indexed by replica id. */
	#machines: Machine[] = [];

	/** Founds a cluster and starts its replicas, which takes no simulated time. */
	static async start(f: number, settings: SimulatedSettings = {}): Promise<SimulatedCluster> {
		const cluster = new SimulatedCluster(f, settings);
		await cluster.#found();
		await Promise.all(cluster.ids.map(id => cluster.#boot(id)));
		return cluster;
	}

	private constructor(f: number, settings: SimulatedSettings) {
		this.ids = Array.from({length: 2 * f + 1}, (_, id) => id);
		const replicas = this.ids.map(id => ({id, host: hostOf(id), port: id + 1, bind: hostOf(id)}));
		this.config = {...defaults, segmentBytes, f, replicas, open: true, ...settings};
		this.monitor = new MonitorStore(replicas, Date.now());
	}

	/** Returns the current run of a replica, or undefined while it is down. */
	replica(id: ReplicaId | null): SimulatedReplica | undefined {
		return id === null ? undefined : this.#machines[id]?.replica;
	}

	/** The ids of the running replicas, in ascending order. */
	get alive(): readonly ReplicaId[] {
		return this.ids.filter(id => this.replica(id));
	}

	chatLog(id: ReplicaId): string {
		const chatLog = newChatLogPath(replicaPath(dataDirectory, id));
		return this.#machines[id]!.disk.contentOf(chatLog).toString();
	}

	clientsOf(id: ReplicaId): readonly ClusterClient[] {
		return [...this.clients].filter(({replica}) => replica === id);
	}

	/** Starts a replica unless it is running. Its recovery takes no simulated time. */
	async restart(id: ReplicaId): Promise<void> {
		if (this.#machines[id]!.process) return;
		this.trace.addNote(id, ['restarts'], 'up');
		await this.#boot(id);
	}

	async #boot(id: ReplicaId): Promise<void> {
		const machine = this.#machines[id]!;
		this.changedAt = performance.now();
		const host = hostOf(id);
		machine.disk.schedule = (run, syncedPath) => {
			// Syncs take time only once the replica has recovered and is listening. That delays its first `prepare`
			// until the peers are connected.
			if (syncedPath !== undefined && this.#peerNetwork.servers.has(host)) timeline.after(syncMs, run);
			else queueMicrotask(run);
		};
		machine.process = this.#spawn(host, machine.disk);
		machine.replica = await SimulatedReplica.start(this, id, machine.process.environment);
	}

	/** Like `kill -9`. The replica's peers and clients notice that their connections are closed. */
	kill(id: ReplicaId): void {
		if (!this.replica(id)) return;
		const {disk, process} = this.#machines[id]!;
		this.trace.addNote(id, ['killed'], 'down');
		process!.kill();
		this.#machines[id] = {disk: disk.killProcess()};
		this.changedAt = performance.now();
		this.monitor.onDisconnected(id, notRunning, Date.now());
		for (const client of this.clientsOf(id)) this.network.send(id, 'clients', () => client.onDisconnected());
	}

	async execute(id: ReplicaId, command: FaultRequest): Promise<CommandResult> {
		return this.replica(id)?.execute(command) ?? {ok: false, reason: `r${id} is already down`};
	}

	/** Updates the monitor with the status of every replica and a comparison of their logs. */
	async observe(): Promise<void> {
		const statuses = this.alive.map(id => this.replica(id)!.status.status());
		for (const status of statuses) this.monitor.onStatus(status, Date.now());
		const hashAt = async (id: ReplicaId, slot: Slot) => this.replica(id)?.status.hashAt(slot) ?? null;
		this.monitor.setAgreement(await compareLogs(statuses, hashAt, this.monitor.expectedSlot(Date.now())));
	}

	/** Creates the secret and the storage of all replicas, and copies them to each machine. */
	async #found(): Promise<void> {
		const disk = new SimulatedDisk(this.#random, new Map());
		await createCluster(this.#spawn('founder', disk).environment, dataDirectory, this.ids);
		const files = disk.contents();
		this.#machines = this.ids.map(() => ({disk: new SimulatedDisk(this.#random, files)}));
	}

	#spawn(host: string, disk: SimulatedDisk): SimulatedProcess {
		return new SimulatedProcess({
			network: this.#peerNetwork,
			host,
			disk,
			random: this.#random,
			time: Date.now,
		});
	}
}
