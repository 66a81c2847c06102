import {Client} from '../../../source/chat/client/client.ts';
import {
	addressOf,
	type ClusterConfig,
	defaults,
	withReplicas,
} from '../../../source/chat/model/configuration/cluster.ts';
import type {Credentials} from '../../../source/chat/model/people/credentials.ts';
import {
	cancelChange,
	isChangePending,
	noChange,
	type ReplicaListState,
} from '../../../source/chat/model/state/replica-list.ts';
import {loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ReplicaPlace} from '../../../source/chat/model/state/types.ts';
import type {ChatReplica} from '../../../source/chat/server/chat-replica.ts';
import {openReplicaDirectory} from '../../../source/chat/storage/directory/replica-directory.ts';
import {releasedError} from '../../../source/replication/disk/release-marker.ts';
import {isReleasedError} from '../../../source/replication/index.ts';
import type {ClientHost} from '../client-network/client-host.ts';
import {hostOf} from '../faults/faulty-links.ts';
import {clusterSecret, dataDirectory, initialFiles} from '../founding.ts';
import type {Crash} from '../simulated-machine.ts';
import type {ReconfigurationSimulation} from './reconfiguration-simulation.ts';
import {type HostStatus, type Move, ReplicaHost} from './replica-host.ts';

/** The contents of DATA/replicas: the latest replica list applied by any replica in that data directory. */
export type KnownReplicasFile = {list: ReplicaListState};

export const createKnownReplicasFile = (): KnownReplicasFile => ({list: noChange});

/** A machine that runs a chat replica, and a client through which its users and the CLI write. */
export class ChatHost extends ReplicaHost {
	readonly largeCommandBytes = 3000;
	readonly hasRetries = false;
	readonly learnsOfRelease: boolean;
	readonly #known: KnownReplicasFile;
	readonly #clientHost: ClientHost;
	readonly #credentials: Credentials;
	#chat: ChatReplica | undefined;
	#client: Client | undefined;

	/**
	 * `shared` models a data directory used by all replicas, as on a single computer. By default each has its
	 * own.
	 */
	constructor(simulation: ReconfigurationSimulation, id: number, shared?: KnownReplicasFile) {
		const {founders} = simulation;
		super(simulation, id, initialFiles(id, id < founders && !simulation.startsEmpty ? founders : 0));
		this.#known = shared ?? createKnownReplicasFile();
		this.#clientHost = simulation.clientNetwork.addHost(`client${id}`);
		this.#credentials = {identity: this.#clientHost.newIdentity(), secret: clusterSecret};
		// Without a shared file, a replica that was down throughout a move may know only peers that were removed.
		this.learnsOfRelease = shared !== undefined;
	}

	get replicaId(): number {
		return this.id;
	}

	get voterIds(): readonly number[] {
		return this.#chat!.state.configuration.voters.map(({id}) => id);
	}

	get status(): HostStatus | undefined {
		if (!this.#chat) return undefined;
		const {state, replica} = this.#chat;
		const replicas = replica.machine.replicaSet.peers.length;
		return {length: state.position, replicas, voters: state.configuration.voters.length};
	}

	/** Opens a session and sends one message in it. Never resolves if the machine crashes first. */
	async submit(text: string): Promise<unknown> {
		const client = this.#connect();
		const session = client.session('zoë', {claimsName: false});
		const result = await session.submit(text, {room: loadRoom});
		if (client !== this.#client) return new Promise(() => {});
		client.remove(session);
		return result.status === 'ok' ? result.position - 1 : `${result.status} (${result.reason})`;
	}

	read(signal?: AbortSignal): Promise<number> {
		const {replica, state} = this.#chat!;
		return new Promise((resolve, reject) => {
			const cancel = replica.read(() => resolve(state.position));
			signal?.addEventListener('abort', () => {
				cancel();
				reject(signal.reason);
			});
		});
	}

	/**
	 * Executes `paxos-chat found`. However often and wherever it runs, at most one founding may become durable.
	 */
	found(): void {
		if (this.#chat!.commands.execute({kind: 'found'}).ok)
			this.simulation.cover('a running cluster was founded');
	}

	/**
	 * Mimics `paxos-chat replace OLD=HOST:PORT…`: commits the new replica list, and then starts the new
	 * replicas.
	 */
	async move({newcomers, leavers, isCancelled}: Move): Promise<boolean> {
		const {cluster, replicas} = this.#chat!.replica.machine.replicaSet;
		if (newcomers.every(({id}) => id < replicas.nextId)) {
			if (isCancelled) return this.#cancel();
			for (const host of newcomers) if (#known in host) host.#remember(replicas);
			for (const host of newcomers) if (host.role === 'off') host.install();
			return true;
		}

		const leaving = [...cluster.replicas.filter(({isLeaving}) => isLeaving), ...leavers].map(({id}) => id);
		const places = [...cluster.replicas, ...newcomers].map(({id}) => ({
			id,
			host: hostOf(id),
			port: 1,
			...(leaving.includes(id) && ({isLeaving: true} as const)),
		}));
		await this.#changeReplicas(places, replicas.slot);
		return false;
	}

	/** Mimics `paxos-chat cancel`. Resolves with true if there is nothing left to cancel. */
	async #cancel(): Promise<boolean> {
		const {replica} = this.#chat!;
		const {replicas} = replica.machine.replicaSet;
		const voters = replica.core.voters.ids;
		if (!isChangePending(replicas, voters)) return true;
		const places = cancelChange(replicas, voters, []);
		if (places) await this.#changeReplicas(places, replicas.slot);
		return false;
	}

	async #changeReplicas(places: readonly ReplicaPlace[], after: number): Promise<void> {
		await this.#connect().administer({type: 'changeReplicas', places, after}, 'zoë');
	}

	override crash(crash?: Crash): void {
		this.#chat = undefined;
		this.#client?.close();
		this.#client = undefined;
		super.crash(crash);
	}

	protected async launch(log: (line: string) => void, onStop: (error: Error) => void): Promise<void> {
		const {id, simulation} = this;
		const process = this.process!;
		const {environment} = process;
		const cluster = withReplicas(this.#configuredCluster, this.#known.list);
		// The CLI refuses to start a replica that has been dropped from the list.
		if (!addressOf(cluster, id)) throw releasedError(id);
		const directory = await openReplicaDirectory({dataDirectory, id, host: environment});
		const {chat} = await simulation.clientNetwork.startServer(process, directory, {
			cluster,
			id,
			log,
			listener: {
				onApplied(_slot, _value, {messages}) {
					for (const {position, text} of messages)
						simulation.check(() => simulation.history.onStored(id, position - 1, text));
				},
			},
		});
		if (!process.isAlive) return;
		const remember = () => this.#remember(chat.replica.machine.replicaSet.replicas);
		remember();
		chat.replica.observe({onReplicaSet: remember});
		void chat.replica.failure.then(onStop);
		this.#chat = chat;
	}

	protected isRelease(error: Error): boolean {
		return isReleasedError(error);
	}

	/** The content of cluster.json, which names only the founders. */
	get #configuredCluster(): ClusterConfig {
		const {checkpointBytes, founders, ids, settings} = this.simulation;
		const replicas = ids.slice(0, founders).map(id => ({id, host: hostOf(id), port: 1, bind: hostOf(id)}));
		// Every command opens a session, which must not expire before its message.
		const {sessions} = defaults;
		return {...defaults, ...settings, sessions, checkpointBytes, f: (founders - 1) / 2, replicas, open: true};
	}

	#remember(list: ReplicaListState): void {
		if (list.slot > this.#known.list.slot) this.#known.list = list;
	}

	/**
	 * Returns the machine's client, which prefers the local replica. After recovery it may use no other,
	 * because then every replica must serve.
	 */
	#connect(): Client {
		const {id, simulation} = this;
		if (simulation.isHealed) this.#clientHost.restrictTo([id]);
		const {f, replicas} = withReplicas(this.#configuredCluster, this.#known.list);
		this.#client ??= new Client({
			withGuests: true,
			cluster: {...this.#configuredCluster, f, replicas},
			credentials: this.#credentials,
			environment: this.#clientHost.environment,
			via: id,
		});
		this.#client.moveTo(id);
		return this.#client;
	}
}
