import type {Server as HttpServer} from 'node:http';
import {AccessLog} from '../../common/access-log.ts';
import type {SharedPlaces} from '../../common/shared-places.ts';
import type {Heartbeat, ReplicaId} from '../../consensus/index.ts';
import type {ReplicaPart} from '../../replication/replica/running-replica.ts';
import {addressOf, foundedWith} from '../cluster.ts';
import type {ServerCertificate} from '../directory/certificate.ts';
import {loadReadMarks, saveReadMarks} from '../directory/read-marks-file.ts';
import {ClientGateway} from '../gateway/client-gateway.ts';
import type {ConnectionLimits} from '../gateway/connection-limits.ts';
import {createReplicaHttpServer} from '../gateway/http-server.ts';
import {RequestIntake} from '../gateway/request-intake.ts';
import {clientLimitReasons} from '../protocol/event-text.ts';
import type {AdminRequest, ClusterIdentity, CommandResult} from '../protocol/events.ts';
import type {ChatMembership} from './chat-membership.ts';
import type {ChatMachine, ServerContext} from './chat-replica.ts';
import type {ClusterClock} from './cluster-clock.ts';
import type {DiskSpace} from './disk-space.ts';
import {listen, localDirectory} from './listen.ts';
import {executeFaultCommand} from './monitoring/fault-commands.ts';
import {answerWatcher, type Watched} from './monitoring/metrics.ts';
import {StatusReporter} from './monitoring/status.ts';

export type ChatClientsOptions = ServerContext & {
	readonly identity: ClusterIdentity;
	readonly connectionLimits: ConnectionLimits;
	readonly certificate: ServerCertificate | undefined;
	readonly machine: ChatMachine;
	readonly membership: ChatMembership;
	readonly clock: ClusterClock;
	readonly diskSpace: DiskSpace;
};

/** Serves the chat to clients, monitors and administrators, on the port that the peers use, too. */
export class ChatClients implements ReplicaPart {
	readonly httpServer: HttpServer;
	readonly places: SharedPlaces;
	readonly accessLog: AccessLog;
	readonly peerEvents: ClientGateway['peerEvents'];
	readonly #options: ChatClientsOptions;
	readonly #status: StatusReporter;
	readonly #intake: RequestIntake;
	readonly #gateway: ClientGateway;
	/** Why new requests are refused: the replica is about to stop. */
	#shutdownReason: string | undefined;

	constructor(options: ChatClientsOptions) {
		const {certificate, cluster, connectionLimits, directory, log, machine, membership, run} = options;
		this.#options = options;
		this.#status = new StatusReporter({
			...options,
			service: () => machine.service,
			voterChanges: membership.voterChanges,
			networkFaults: run.faults,
			clients: () => this.#gateway.clients,
			hasMonitors: () => this.#gateway.publisher.hasMonitors,
			sendEvents: events => this.#gateway.publisher.sendEvents(events),
			sendStatus: status => this.#gateway.publisher.sendStatus(status),
		});
		this.accessLog = new AccessLog(log, network =>
			this.#status.report([{type: 'connectionRefused', view: run.replica.view, network}]),
		);
		const {httpServer, places} = createReplicaHttpServer(
			connectionLimits,
			certificate,
			this.accessLog,
			request => answerWatcher(request, directory.secret, () => this.#watched()),
		);
		this.httpServer = httpServer;
		this.places = places;
		this.#intake = this.#createIntake();
		this.#gateway = this.#createGateway();
		this.peerEvents = this.#gateway.peerEvents;
		if (cluster.listed) this.#gateway.publisher.sendReplicas(foundedWith(cluster));
		this.#subscribe();
	}

	async start(): Promise<void> {
		const {cluster, directory, id, log, run} = this.#options;
		// The view in the journal was counted in an earlier run.
		this.#status.counts.viewsEntered = 0;
		this.#gateway.readMarks.add(await loadReadMarks(directory.readMarks));
		if (run.isStopped) return;
		await listen(this.httpServer, id, cluster);
		// For example too many open files: the client tries again.
		this.httpServer.on('error', error => log(`cannot take a connection: ${error.message}`, 'warn'));
		this.#status.reportStart();
	}

	onHeartbeat(_from: ReplicaId, heartbeat: Heartbeat): void {
		this.#status.onHeartbeat(heartbeat);
	}

	dueInMs(): number {
		return this.#intake.isWaiting ? 0 : this.#status.dueInMs;
	}

	onDue(): void {
		this.#intake.submitSoon();
		this.#gateway.publisher.setServiceState(this.#status.serviceState());
		this.#status.onTick();
	}

	/** See Server.quiesce. */
	quiesce(): void {
		this.#shutdownReason ??= `r${this.#options.id} is about to stop`;
	}

	close(): Promise<void> {
		return this.#gateway.close();
	}

	#subscribe(): void {
		const {events, id} = this.#options;
		events.on('applied', (_slot, {requests, next}, {retries}) => {
			this.#intake.submitSoon();
			this.#status.counts.retriesAnswered += retries;
			if (requests.length === 0 && !next) this.#status.counts.noOps++;
		});
		events.on('results', (messages, results) => {
			if (messages.length > 0) this.#gateway.publishMessages(messages);
			if (results.length > 0) this.#gateway.sendResults(results);
		});
		events.on('rejected', requests => this.#intake.reject(requests, `the queue of r${id} is full`));
		events.on('report', reported => this.#status.report(reported));
		events.on('replicas', replicas => this.#gateway.publisher.sendReplicas(replicas));
	}

	#createIntake(): RequestIntake {
		const {cluster, machine, run} = this.#options;
		return new RequestIntake({
			cluster,
			service: () => machine.service,
			members: () => machine.state.members,
			refusalReason: isStranger => this.#refusalReason(isStranger),
			schedule: work => setImmediate(run.guard(work)),
			onAnswered: results => {
				this.#status.counts.retriesAnswered += results.length;
				// The result follows what was appended to the log before.
				machine.files.append('', machine.state.end, () => this.#gateway.sendResults(results));
			},
			onRejected: rejections => this.#gateway.sendResults(rejections),
			onLimited: (address, nick, reason) => {
				if (this.accessLog.add(address, `${nick} ${clientLimitReasons[reason]}`))
					this.#status.report([{type: 'clientLimited', view: run.replica.view, nick, reason}]);
			},
			now: () => performance.now(),
		});
	}

	#createGateway(): ClientGateway {
		const {clock, cluster, directory, hasFaultInjection, id, identity, machine, run} = this.#options;
		const {chatLog, files, state} = machine;
		const {accessLog, httpServer, places} = this;
		return new ClientGateway({
			...{id, hasFaultInjection, accessLog, httpServer, places},
			identity: {...identity, ...localDirectory(this.#options)},
			secret: directory.secret,
			isOpen: cluster.open,
			certificate: addressOf(cluster, id)!.certificate,
			handlers: {
				submit: run.guard((requests, connection) => this.#intake.add(requests, connection)),
				// Never resolves when the replica stops: whoever waits is disconnected.
				readMessages: (...page) =>
					run.isStopped ? new Promise(() => {}) : files.readMessages(state, ...page),
				readSection: (...section) => chatLog.readSection(...section),
				readSlot: slot => chatLog.readSlot(slot),
				lastPosition: () => state.position,
				hash: slot => this.#status.hashAt(slot),
				executeCommand: command => this.#execute(command),
				readDenial: (person, invitation) => state.members.readDenial(person, invitation, clock.now()),
				sendToPeers: (event, data) => run.peers.sendEvent(event, data),
				saveReadMarks: marks => saveReadMarks(directory.readMarks, marks),
				chat: () => state,
				serviceState: () => this.#status.serviceState(),
				status: () => this.#status.status(),
				onError: error => run.fail(error),
			},
		});
	}

	/** Why new requests are refused. */
	#refusalReason(isStranger: boolean): string | undefined {
		const {diskSpace, membership} = this.#options;
		return (
			this.#shutdownReason ?? membership.voterChanges.refusalReason ?? diskSpace.refusalReason(isStranger)
		);
	}

	#watched(): Watched {
		const {clock, cluster, id, membership} = this.#options;
		const {active, heard} = membership.voterChanges;
		return {
			status: this.#status.status(),
			serviceState: this.#status.serviceState(),
			refusalReason: this.#refusalReason(false),
			activeVoters: active,
			deliveredSlots: Array.from(heard.values(), ({deliveredSlot}) => deliveredSlot),
			windowSlots: cluster.windowSlots,
			clockDifferenceMs: clock.differenceMs,
			certificate: addressOf(cluster, id)!.certificate,
		};
	}

	#execute(command: AdminRequest): Promise<CommandResult> {
		const {machine, membership, run} = this.#options;
		if (command.kind === 'replace') return Promise.resolve(membership.voterChanges.replace(command.ids));
		if (command.kind === 'isolate') membership.voterChanges.onIsolated();
		return executeFaultCommand(command, machine.service.driver, run.faults, event =>
			this.#status.report([event]),
		);
	}
}
