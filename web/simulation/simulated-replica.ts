import type {MonitorStore} from '../../source/chat/client/monitor-store.ts';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {completeRequest} from '../../source/chat/gateway/request-completion.ts';
import {ReplicaService} from '../../source/chat/log/chat-machine.ts';
import {type CommandResult, type FaultRequest, protocolVersion} from '../../source/chat/protocol/events.ts';
import type {Message} from '../../source/chat/protocol/messages.ts';
import {decodePacket, encodePacket} from '../../source/chat/protocol/peer-codec.ts';
import {coreOptions} from '../../source/chat/server/core-options.ts';
import {executeFaultCommand} from '../../source/chat/server/monitoring/fault-commands.ts';
import {isNoOp} from '../../source/chat/server/monitoring/slot-summary.ts';
import {StatusReporter} from '../../source/chat/server/monitoring/status.ts';
import {VoterChanges} from '../../source/chat/server/voter-changes.ts';
import {ReplicatedState} from '../../source/chat/state/replicated-state.ts';
import {requestFunctions} from '../../source/chat/state/requests.ts';
import type {ChatMessage, ClientRequest, JournalEntry, RequestResult} from '../../source/chat/state/types.ts';
import {Replica, type ReplicaId} from '../../source/consensus/index.ts';
import {NetworkFaults} from '../../source/replication/peers/fault-injection.ts';
import type {PacketNetwork} from './packet-network.ts';

/** Milliseconds until a write is on the disk. */
const writeMs = 2;
/** Between two checks of the voters, which raise the version of a new log. */
const ticksPerCheck = 100;

const notNeeded = (): never => {
	throw new Error('the journal was never truncated');
};

export const storageIdOf = (id: ReplicaId): string => `${id}`.padStart(32, '0');

/** What a replica needs of the cluster around it. */
type Cluster = {
	readonly config: ClusterConfig;
	readonly ids: readonly ReplicaId[];
	readonly network: PacketNetwork;
	readonly monitor: MonitorStore;
	replica(id: ReplicaId): SimulatedReplica | undefined;
	clientsOf(
		id: ReplicaId,
	): ReadonlyArray<{onApplied(id: ReplicaId, results: readonly RequestResult[]): void}>;
	kill(id: ReplicaId): void;
};

/** One run of a replica, from its start to a crash: the service of production on a simulated disk and network. */
export class SimulatedReplica {
	/** All that survives a crash. It is never truncated, so no replica needs the chat log of another one. */
	readonly journal: JournalEntry[];
	/** Written again from the journal at each start. */
	chatLog = '';
	/** All that were applied, in order. */
	readonly messages: ChatMessage[] = [];
	readonly service: ReplicaService;
	readonly status: StatusReporter;
	/** Gets what arrives from peers. */
	readonly faults: NetworkFaults;
	/** Nothing more happens to this run. */
	isStopped = false;
	readonly #id: ReplicaId;
	readonly #cluster: Cluster;
	readonly #voterChanges: VoterChanges;
	readonly #deferred: JournalEntry[] = [];

	constructor(cluster: Cluster, id: ReplicaId, journal: JournalEntry[]) {
		this.#id = id;
		this.#cluster = cluster;
		this.journal = journal;
		const {config, ids, monitor} = cluster;
		const chat = new ReplicatedState(config);
		// Nothing waits until the journal is truncated, as it never is.
		const core = {...coreOptions(config, id, storageIdOf(id), []), backlogBytes: Number.POSITIVE_INFINITY};
		const start = {slot: chat.appliedSlot, configuration: chat.configuration};
		const replica = new Replica(core, requestFunctions, journal, start);
		const now = () => performance.now();
		this.faults = new NetworkFaults({
			random: Math.random,
			receive: (from, messages) => this.#onMessages(from, messages),
			disconnected: peer => this.service.driver.onDisconnected(peer),
		});
		this.#voterChanges = new VoterChanges({
			electionTimeoutMs: config.electionTimeoutMs,
			cluster: () => config,
			hasChanged: () => false,
			driver: () => this.service.driver,
			senderOf: peer => ({storageId: storageIdOf(peer), version: protocolVersion}),
			logVersion: () => chat.logVersion,
			now,
			log: () => {},
		});
		this.status = new StatusReporter({
			id,
			cluster: config,
			service: () => this.service,
			voterChanges: this.#voterChanges,
			diskSpace: {fullDisks: [], isLow: false},
			networkFaults: this.faults,
			hasFaultInjection: true,
			clients: () => cluster.clientsOf(id).length,
			log: () => {},
			hasMonitors: () => true,
			sendEvents: events => monitor.onEvents(events, Date.now()),
			sendStatus: status => monitor.onStatus(status, Date.now()),
		});
		const peers = ids.filter(peer => peer !== id);
		this.service = new ReplicaService({
			replica,
			chat,
			journal: {
				append: (entries, done) => {
					const written = [...this.#deferred.splice(0), ...entries];
					this.#later(() => {
						journal.push(...written);
						done();
					}, writeMs);
				},
				defer: entries => this.#deferred.push(...entries),
			},
			storage: {
				append: (text, _end, done) => {
					this.chatLog += text;
					this.#later(done, 0);
				},
				compact: notNeeded,
				read: notNeeded,
			},
			transport: this.faults.wrap({
				broadcast: messages => this.#send(peers, messages),
				send: (to, messages) => this.#send([to], messages),
			}),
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
				onResults: (_messages, results) => {
					for (const client of cluster.clientsOf(id)) client.onApplied(id, results);
				},
				onRejected: () => {},
				onFetched: notNeeded,
				onEvents: events => this.status.report(events),
			},
		});
		Object.assign(this.status.counts, {retriesAnswered: 0, viewsEntered: 0, noOps: 0});
		this.status.reportStart();
		this.#later(() => this.#tick(1), config.tickMs);
	}

	/** Returns the results that are known already; others come later. */
	submit(request: ClientRequest, person: string): readonly RequestResult[] {
		const visitor = {person, isTrusted: true, invitation: null};
		const completed = completeRequest(request, visitor, this.service.chat, true);
		const {client} = request;
		const nonce = request.type === 'message' ? '' : request.nonce;
		if (typeof completed === 'string')
			return [{status: 'denied', denial: completed, client, nonce, session: 0, sequence: 0}];
		const {results} = this.service.submit([completed]);
		this.status.counts.retriesAnswered += results.length;
		return results;
	}

	execute(command: FaultRequest): Promise<CommandResult> {
		if (command.kind === 'isolate') this.#voterChanges.onIsolated();
		const kill = () => this.#cluster.kill(this.#id);
		return executeFaultCommand(
			command,
			this.service.driver,
			this.faults,
			event => this.status.report([event]),
			kill,
		);
	}

	#tick(count: number): void {
		this.service.driver.tick();
		this.status.onTick();
		if (count % ticksPerCheck === 0) this.#voterChanges.check();
		this.#later(() => this.#tick(count + 1), this.#cluster.config.tickMs);
	}

	#later(run: () => void, ms: number): void {
		setTimeout(() => this.isStopped || run(), ms);
	}

	/** Each message is encoded and decoded as on the wire. */
	#send(to: readonly ReplicaId[], messages: readonly Message[]): void {
		const packet = JSON.stringify(encodePacket(messages));
		const labels = messages.map(labelOf);
		for (const peer of to)
			this.#cluster.network.send(this.#id, peer, labels, () =>
				this.#cluster.replica(peer)?.faults.receive(this.#id, decodePacket(JSON.parse(packet))!),
			);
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

/** The type of a message, and the slots that it is about. */
function labelOf(message: Message): string {
	if (message.type === 'accept' && isNoOp(message.value)) return `accept ${message.slot} no-op`;
	if (message.type !== 'promise') return 'slot' in message ? `${message.type} ${message.slot}` : message.type;
	const slots = message.accepted.map(({slot}) => slot);
	const lasts = slots.filter(slot => !slots.includes(slot + 1));
	const firsts = slots.filter(slot => !slots.includes(slot - 1));
	const ranges = firsts.map((first, at) => (first === lasts[at] ? first : `${first}–${lasts[at]}`));
	return `promise ${ranges.join(', ') || '(no slot)'}`;
}
