import type {MonitorStore} from '../../../source/chat/admin/monitor/monitor-store.ts';
import {systemClock} from '../../../source/chat/client/system-clock.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {createRejection} from '../../../source/chat/model/protocol/client-codec.ts';
import type {CommandResult, FaultRequest, Rejection} from '../../../source/chat/model/protocol/events.ts';
import type {ChatPeerMessage} from '../../../source/chat/model/protocol/messages.ts';
import {newNonce} from '../../../source/chat/model/protocol/nonce.ts';
import type {ChatMessage, ClientRequest, RequestResult} from '../../../source/chat/model/state/types.ts';
import {type ChatReplica, startChatReplica} from '../../../source/chat/server/chat-replica.ts';
import {completeRequest} from '../../../source/chat/server/endpoint/request-completion.ts';
import {executeFaultCommand} from '../../../source/chat/server/monitoring/fault-commands.ts';
import {StatusReporter} from '../../../source/chat/server/monitoring/status.ts';
import {openReplicaDirectory} from '../../../source/chat/storage/directory/replica-directory.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import type {Environment} from '../../../source/replication/index.ts';

/** The data directory on each simulated disk. */
export const dataDirectory = '/data';

/** The parts of `SimulatedCluster` that a replica uses. */
type Cluster = {
	readonly config: ClusterConfig;
	readonly monitor: MonitorStore;
	clientsOf(
		id: ReplicaId,
	): ReadonlyArray<{onApplied(id: ReplicaId, results: readonly RequestResult[]): void}>;
	kill(id: ReplicaId): void;
};

/** The playground has no process log. The monitor shows the events. */
const log = () => {};

/** Status reports and commands keep the viewer's time, even in slow motion. */
const browserClock = {...systemClock, time: () => Date.now()};

/** One run of a production replica, which serves simulated clients as `ChatClients` serves real ones. */
export class SimulatedReplica {
	readonly chat: ChatReplica;
	readonly status: StatusReporter;
	/** All messages in the chat log, in order. */
	readonly messages: ChatMessage[];
	readonly #id: ReplicaId;
	readonly #cluster: Cluster;

	/** Recovers the replica from the environment's disk, and connects it to its peers. */
	static async start(cluster: Cluster, id: ReplicaId, environment: Environment): Promise<SimulatedReplica> {
		const directory = await openReplicaDirectory({dataDirectory, id, host: environment});
		const chat = await startChatReplica(environment, directory, {cluster: cluster.config, id, log});
		const {storage} = chat.replica.machine;
		// The slots that were replayed from the journal may still be queued.
		await new Promise<void>(resolve => storage.append('', chat.state.end, resolve));
		const {messages} = await storage.chatLog.read(0, Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
		return new SimulatedReplica(cluster, id, chat, messages);
	}

	private constructor(cluster: Cluster, id: ReplicaId, chat: ChatReplica, recovered: readonly ChatMessage[]) {
		const {config, monitor} = cluster;
		this.#id = id;
		this.#cluster = cluster;
		this.chat = chat;
		this.messages = [...recovered];
		this.status = new StatusReporter({
			chat,
			clock: browserClock,
			cluster: config,
			hasFaultInjection: true,
			clients: () => cluster.clientsOf(id).length,
			log,
			hasMonitors: () => true,
			sendEvents: events => monitor.onEvents(events, Date.now()),
			sendStatus: status => monitor.onStatus(status, Date.now()),
		});
		chat.replica.machine.listeners.push({
			onResults: (messages, results) => {
				for (const message of messages) this.messages.push(message);
				for (const client of cluster.clientsOf(id)) client.onApplied(id, results);
			},
		});
		// No simulated fault explains a failure, so it is thrown from a timer, which stops the simulation.
		void chat.replica.failure.then(error =>
			setTimeout(() => {
				throw error;
			}),
		);
		this.status.start();
	}

	/** Submits a request. Returns the results that are already known; the rest arrive through `onApplied`. */
	submit(request: ClientRequest, person: string): ReadonlyArray<RequestResult | Rejection> {
		const principal = {device: person, isTrusted: true, invitation: null};
		const completed = completeRequest(request, principal, this.chat.state, true, newNonce);
		if (typeof completed === 'string') return [createRejection(request, 'refused', completed)];
		if ('denial' in completed) return [createRejection(request, 'refused', completed.denial)];
		const {results} = this.chat.submit([completed]);
		this.status.counts.retriesAnswered += results.length;
		return results;
	}

	execute(command: FaultRequest): Promise<CommandResult> {
		const result = executeFaultCommand(
			command,
			this.chat.replica,
			event => this.status.report([event]),
			() => {},
			browserClock,
		);
		// Kill the replica at once. A real one runs briefly to flush its report, but in slow motion it would be
		// seen voting.
		if (command.kind === 'kill') this.#cluster.kill(this.#id);
		return result;
	}

	/** Delivers messages that have outlived their connection. Injected faults still apply. */
	receiveLate(from: ReplicaId, messages: readonly ChatPeerMessage[]): void {
		const {replica} = this.chat;
		replica.guard(() => replica.faults.receive(from, messages))();
	}
}
