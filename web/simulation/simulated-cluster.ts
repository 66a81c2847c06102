import {compareLogs} from '../../source/chat/client/log-comparison.ts';
import {MonitorStore} from '../../source/chat/client/monitor-store.ts';
import {type ClusterConfig, defaults} from '../../source/chat/cluster.ts';
import type {CommandResult, FaultRequest} from '../../source/chat/protocol/events.ts';
import type {RequestResult} from '../../source/chat/state/types.ts';
import type {ReplicaId, Slot} from '../../source/consensus/index.ts';
import {PacketNetwork} from './packet-network.ts';
import {SimulatedReplica, storageIdOf} from './simulated-replica.ts';

/** What a cluster tells a client that is connected to one of its replicas. */
export type ClusterClient = {
	readonly replica: ReplicaId | null;
	/** The chat log of its replica has grown. */
	onApplied(id: ReplicaId, results: readonly RequestResult[]): void;
	onDisconnected(): void;
};

/** What differs from the defaults. */
export type SimulatedSettings = Readonly<Partial<Record<keyof typeof defaults, number>>>;

/** A whole cluster in one thread: replicas with the classes of production, on a simulated network and simulated disks. */
export class SimulatedCluster {
	readonly config: ClusterConfig;
	readonly ids: readonly ReplicaId[];
	readonly network = new PacketNetwork();
	readonly monitor: MonitorStore;
	readonly clients = new Set<ClusterClient>();
	/** When a replica was started or killed last. */
	changedAt = performance.now();
	/** The latest run of each replica, by id. */
	readonly #runs: SimulatedReplica[];

	/** Founds the cluster, and starts its replicas. */
	constructor(f: number, settings: SimulatedSettings = {}) {
		this.ids = Array.from({length: 2 * f + 1}, (_, id) => id);
		const replicas = this.ids.map(id => ({id, host: 'simulated', port: id + 1, bind: 'simulated'}));
		this.config = {...defaults, f, replicas, open: true, ...settings};
		this.monitor = new MonitorStore(replicas, Date.now());
		const voters = this.ids.map(id => ({id, storageId: storageIdOf(id)}));
		const value = {at: 0, requests: [], next: {epoch: 0, voters}};
		this.#runs = this.ids.map(id => new SimulatedReplica(this, id, [{type: 'decided', slot: 1, value}]));
	}

	/** Undefined while it does not run. */
	replica(id: ReplicaId | null): SimulatedReplica | undefined {
		return id === null || this.#runs[id]?.isStopped ? undefined : this.#runs[id];
	}

	/** The replicas that run, in order of id. */
	get alive(): readonly ReplicaId[] {
		return this.ids.filter(id => this.replica(id));
	}

	chatLog(id: ReplicaId): string {
		return this.#runs[id]!.chatLog;
	}

	clientsOf(id: ReplicaId): readonly ClusterClient[] {
		return [...this.clients].filter(({replica}) => replica === id);
	}

	restart(id: ReplicaId): void {
		if (this.replica(id)) return;
		this.changedAt = performance.now();
		this.#runs[id] = new SimulatedReplica(this, id, this.#runs[id]!.journal);
	}

	/** Ends a replica at once. Its peers and clients notice that the connections are closed. */
	kill(id: ReplicaId): void {
		const run = this.replica(id);
		if (!run) return;
		run.isStopped = true;
		this.changedAt = performance.now();
		this.monitor.onDisconnected(id, 'refused', Date.now());
		for (const peer of this.ids)
			this.network.send(id, peer, [], () => this.replica(id) ?? this.replica(peer)?.faults.disconnected(id));
		for (const client of this.clientsOf(id))
			this.network.send(id, 'clients', [], () => client.onDisconnected());
	}

	async execute(id: ReplicaId, command: FaultRequest): Promise<CommandResult> {
		return this.replica(id)?.execute(command) ?? {ok: false, reason: `r${id} is down already`};
	}

	/** Lets the monitor know the present state of all replicas, and whether their logs are the same. */
	async observe(): Promise<void> {
		const statuses = this.alive.map(id => this.replica(id)!.status.status());
		for (const status of statuses) this.monitor.onStatus(status, Date.now());
		const hashAt = async (id: ReplicaId, slot: Slot) => this.replica(id)?.status.hashAt(slot) ?? null;
		this.monitor.setAgreement(await compareLogs(statuses, hashAt));
	}
}
