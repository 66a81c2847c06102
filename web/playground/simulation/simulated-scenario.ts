import type {FaultCommand, ReplicaEvent, Status} from '../../../source/chat/model/protocol/events.ts';
import {monotonicMs} from '../../../source/common/monotonic.ts';
import type {ReplicaId, Slot, View} from '../../../source/consensus/index.ts';
import {expect} from '../../../source/demo/harness/expectations.ts';
import type {Answer, LoadClientsOptions} from '../../../source/demo/harness/load-clients.ts';
import type {Caption} from '../../../source/demo/harness/presenter.ts';
import {
	type ClientGroup,
	ScenarioCluster,
	type Witness,
} from '../../../source/demo/harness/scenario-cluster.ts';
import type {Operation} from '../../../source/load/operation-log.ts';
import {type LoadOptions, RunningLoad} from '../../../source/load/running-load.ts';
import {SimulatedClient} from './simulated-client.ts';
import type {SimulatedCluster} from './simulated-cluster.ts';

/** Runs a load on a simulated cluster. `onClient` is called with each client that the load creates. */
export const startSimulatedLoad = (
	cluster: SimulatedCluster,
	options: Omit<LoadOptions, 'cluster' | 'messageBytes' | 'timeoutMs'>,
	onClient: (client: SimulatedClient) => void = () => {},
): RunningLoad =>
	new RunningLoad(
		{cluster: cluster.config, messageBytes: 100, timeoutMs: Number.POSITIVE_INFINITY, ...options},
		({via}) => {
			const client = new SimulatedClient(cluster, Number(via ?? 0), options.nick);
			onClient(client);
			return client;
		},
	);

/** Runs demo scenarios on a simulated cluster, with the same steps and checks as on real processes. */
export class SimulatedScenarioCluster extends ScenarioCluster {
	readonly log: (line: string) => void;
	readonly #cluster: SimulatedCluster;
	readonly #present: (caption: Caption) => Promise<void>;
	readonly #loads: RunningLoad[] = [];
	readonly #clients: SimulatedClient[] = [];
	readonly #operations: Operation[] = [];

	/** `present` shows a caption, and resolves when the next step may begin. */
	constructor(
		cluster: SimulatedCluster,
		present: (caption: Caption) => Promise<void>,
		log: (line: string) => void,
	) {
		super(() => () => false);
		this.#cluster = cluster;
		this.#present = present;
		this.log = log;
	}

	get replicaCount(): number {
		return this.#cluster.ids.length;
	}

	get alive(): readonly ReplicaId[] {
		return this.#cluster.alive;
	}

	get down(): readonly ReplicaId[] {
		return this.#cluster.ids.filter(id => !this.#cluster.replica(id));
	}

	status(id: ReplicaId): Status | undefined {
		return this.#cluster.replica(id)?.status.status();
	}

	get view(): View {
		return Math.max(...this.alive.map(id => this.status(id)!.view));
	}

	get messages(): number {
		return Math.max(0, ...this.alive.map(id => this.#cluster.replica(id)!.chat.state.position));
	}

	get events(): readonly ReplicaEvent[] {
		return this.#cluster.monitor.getSnapshot().events;
	}

	answersSince(moment: number): readonly Answer[] {
		return this.#operations.flatMap(({client, start, end}) =>
			end !== null && end > moment ? {client, start, end} : [],
		);
	}

	chatLog(id: ReplicaId): string {
		return this.#cluster.chatLog(id);
	}

	startClients({processes = 2, clients = 4, via}: LoadClientsOptions = {}): ClientGroup {
		const own: Operation[] = [];
		for (let index = 0; index < processes; index++) {
			const load = {
				messages: Number.MAX_SAFE_INTEGER,
				clients,
				nick: `client-${index}`,
				via: via ?? index % this.replicaCount,
				onOperation: (operation: Operation) => {
					own.push(operation);
					this.#operations.push(operation);
				},
			};
			this.#loads.push(startSimulatedLoad(this.#cluster, load, client => this.#clients.push(client)));
		}

		return {
			answeredClients: (since = 0) =>
				new Set(own.flatMap(({client, end}) => (end !== null && end > since ? client : []))).size,
		};
	}

	async stopClients(): Promise<readonly Operation[]> {
		this.#pauseClients(false);
		for (const load of this.#loads) load.stop();
		await Promise.all(this.#loads.map(({ended}) => ended));
		return this.#operations;
	}

	async startWitness(): Promise<Witness | undefined> {
		return undefined;
	}

	async kill(id: ReplicaId): Promise<number> {
		this.log(`kill -9 of replica ${id}`);
		this.#cluster.kill(id);
		return monotonicMs();
	}

	async restart(id: ReplicaId): Promise<void> {
		this.log(`replica ${id} starts`);
		await this.#cluster.restart(id);
	}

	async skip(leader: ReplicaId): Promise<Slot> {
		const slot = (await this.#execute(leader, {kind: 'skip', slot: null})) ?? 0;
		this.log(`replica ${leader} skips slot ${slot}`);
		return slot;
	}

	async setLoss(probability: number, ids = this.alive): Promise<void> {
		this.log(`dropping ${probability * 100}% of incoming messages at ${ids.map(id => `r${id}`).join(' ')}`);
		await Promise.all(ids.map(id => this.#execute(id, {kind: 'loss', probability})));
	}

	async explain(caption: Caption, {pausesClients = false} = {}): Promise<void> {
		await this.#present(caption);
		this.#pauseClients(pausesClients);
	}

	/**
	 * Stops the clients, then checks that all logs are identical and hold every acknowledged message at its
	 * position. Returns the number of acknowledged messages.
	 */
	async finish(): Promise<number> {
		await this.stopClients();
		for (const id of this.alive) await this.#execute(id, {kind: 'heal'});
		await this.waitUntil('all running replicas have the same log', () => {
			const ends = this.alive.map(id => this.#cluster.replica(id)!.chat.state.hash);
			return new Set(ends).size === 1;
		});
		const {messages} = this.#cluster.replica(this.alive[0]!)!;
		const acknowledged = this.#operations.filter(({status}) => status === 'ok');
		const lost = acknowledged.filter(({position, text}) => messages[position! - 1]?.text !== text).length;
		expect('every acknowledged message is in its place', lost === 0, `${lost} are not`);
		return acknowledged.length;
	}

	protected checkErrors(): void {}

	#pauseClients(isPaused: boolean): void {
		for (const client of this.#clients) client.isPaused = isPaused;
	}

	async #execute(id: ReplicaId, command: FaultCommand): Promise<Slot | undefined> {
		const result = await this.#cluster.execute(id, {...command, by: 'demo'});
		if (!result.ok) throw new Error(`replica ${id} rejected the command ${command.kind}: ${result.reason}`);
		return result.slot;
	}
}
