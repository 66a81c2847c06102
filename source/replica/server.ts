import type {Server as HttpServer} from 'node:http';
import type {AddressInfo} from 'node:net';
import {noChange} from '../chat/replica-list.ts';
import type {ReplicatedState} from '../chat/replicated-state.ts';
import {requestFunctions} from '../chat/requests.ts';
import type {Request} from '../chat/types.ts';
import {addressOf, type ClusterConfig, foundedWith, rulesHash, withReplicas} from '../cluster.ts';
import {AccessLog} from '../common/access-log.ts';
import {UserError} from '../common/errors.ts';
import {isSystemError, toUserError} from '../common/system-errors.ts';
import {Replica, type ReplicaId, type Slot} from '../consensus/index.ts';
import {ClientGateway} from '../gateway/client-gateway.ts';
import {type ConnectionLimits, chooseConnectionLimits} from '../gateway/connection-limits.ts';
import {createReplicaHttpServer} from '../gateway/http-server.ts';
import {PeerEvents} from '../gateway/peer-events.ts';
import type {ReadMessages} from '../gateway/subscriptions.ts';
import {CatchUpFlowControl} from '../peers/catch-up-flow-control.ts';
import {NetworkFaults} from '../peers/fault-injection.ts';
import {clientLimitReasons} from '../protocol/event-text.ts';
import type {AdminRequest, CommandResult, MessageRange} from '../protocol/events.ts';
import type {LogMessage, Message} from '../protocol/messages.ts';
import {chatPackets} from '../protocol/peer-codec.ts';
import {stopCachingText} from '../protocol/value-codec.ts';
import {type ServerCertificate, serverCertificate} from '../storage/certificate.ts';
import {realFileSystem} from '../storage/file-system.ts';
import {ensureFounded} from '../storage/founding.ts';
import {knownReplicasPath, writeKnownReplicas} from '../storage/known-replicas.ts';
import {type OpenStorage, openStorage} from '../storage/open-storage.ts';
import {loadReadMarks, saveReadMarks} from '../storage/read-marks-file.ts';
import {openReplicaDirectory, type ReplicaDirectory} from '../storage/replica-directory.ts';
import {applyJournal} from './apply-journal.ts';
import {ClusterClock} from './cluster-clock.ts';
import {coreOptions} from './core-options.ts';
import {DiskSpace} from './disk-space.ts';
import type {StepObserver} from './driver.ts';
import {executeFaultCommand} from './fault-commands.ts';
import {FileStorage} from './file-storage.ts';
import {listen, localDirectory, tryBeforeFirstStart} from './listen.ts';
import {answerWatcher, type Watched} from './metrics.ts';
import {ReplicaRun} from './replica-run.ts';
import {RequestIntake} from './request-intake.ts';
import {stateDiverged} from './server-errors.ts';
import type {ServerOptions} from './server-options.ts';
import {ReplicaService, type ServiceOptions} from './service.ts';
import {StatusReporter} from './status.ts';
import {VoterChanges} from './voter-changes.ts';

/** What is open before there is a server. */
type ServerParts = {
	readonly connectionLimits: ConnectionLimits;
	readonly certificate: ServerCertificate | undefined;
	readonly directory: ReplicaDirectory;
	readonly storage: OpenStorage;
	readonly journalStart: ServiceOptions['journalStart'];
	readonly replica: Replica<Request>;
	readonly observer: StepObserver<Request> | undefined;
};

/** One replica on real files and sockets, with its clients. */
export class Server {
	readonly id: ReplicaId;
	readonly #options: ServerOptions;
	readonly #directory: ReplicaDirectory;
	readonly #storage: OpenStorage;
	readonly #files: FileStorage;
	readonly #diskSpace: DiskSpace;
	readonly #clock: ClusterClock;
	readonly #httpServer: HttpServer;
	readonly #networkFaults: NetworkFaults;
	readonly #run: ReplicaRun<Request, LogMessage>;
	readonly #peerEvents: PeerEvents;
	/** To the peers, with flow control and fault injection. */
	readonly #transport: CatchUpFlowControl;
	readonly #gateway: ClientGateway;
	readonly #service: ReplicaService;
	readonly #status: StatusReporter;
	readonly #voterChanges: VoterChanges;
	/** With the replicas that the log names. */
	#cluster: ClusterConfig;
	#knownReplicas = noChange;
	readonly #intake: RequestIntake;
	/** Why new requests are refused: the replica is about to stop. */
	#shutdownReason: string | undefined;

	/** Opens and applies the storage, then accepts connections. Throws a UserError if the replica must not start. */
	static async start(options: ServerOptions): Promise<Server> {
		const {cluster, id, dataDirectory, fileSystem = realFileSystem, log} = options;
		const connectionLimits = chooseConnectionLimits(cluster, log);
		await tryBeforeFirstStart(id, cluster, dataDirectory);
		await ensureFounded(dataDirectory, cluster);
		const directory = await openReplicaDirectory({dataDirectory, id});
		const opened = [directory.unlock];
		let server: Server | undefined;
		try {
			let fatalError: Error | undefined;
			const onError = (error: Error) => {
				fatalError ??= error;
				if (server) server.#run.fail(error);
			};
			directory.lost.catch(onError);
			const own = addressOf(cluster, id);
			if (!own) throw new UserError(`there is no replica ${id} in this cluster`, 2);
			const certificate = await serverCertificate(own, dataDirectory, directory.secret);
			const files = {paths: directory, onError, log, fileSystem};
			const {entries, ...storage} = await openStorage({...cluster, ...files});
			const {journal, chatLog, chat} = storage;
			opened.push(...[journal, chatLog].map(each => () => each.close()));
			const core = coreOptions(cluster, id, directory.storageId, options.skipSlots);
			const start = {slot: chat.appliedSlot, configuration: chat.configuration};
			const replica = new Replica(core, requestFunctions, entries, start);
			const observer = options.recorder?.startRun(core, entries, start);
			const journalStart = await applyJournal(replica.learner.decided, chat, chatLog);
			// The disk may have failed meanwhile, as the journal prepares its next segment.
			if (fatalError) throw fatalError;
			const parts = {connectionLimits, certificate, directory, storage, journalStart, replica, observer};
			server = new Server(options, parts);
			await server.#listen();
			return server;
		} catch (error) {
			if (server) await server.stop();
			else for (const close of opened.reverse()) await close();
			throw error;
		}
	}

	private constructor(options: ServerOptions, parts: ServerParts) {
		const {cluster, id, log, fileSystem = realFileSystem} = options;
		const {directory, storage, replica} = parts;
		const {journal, chatLog, chat} = storage;
		const identity = {cluster: directory.clusterId, rules: rulesHash(cluster)};
		this.id = id;
		this.#options = options;
		this.#cluster = cluster;
		this.#directory = directory;
		this.#storage = storage;
		this.#files = new FileStorage({
			chatLog,
			journal,
			paths: directory,
			fileSystem,
			isStopped: () => this.#run.isStopped,
			onError: error => this.#run.fail(error),
		});
		this.#diskSpace = new DiskSpace({
			id,
			reserveBytes: cluster.reserveBytes,
			f: () => replica.voters.majority - 1,
			freeBytes: () =>
				fileSystem.freeBytes(directory.path).catch((error: unknown) => {
					throw toUserError(directory.path, error);
				}),
			onChange: () => this.#run.peers.sendReport(),
			report: event => this.#status.report([{...event, view: replica.view}]),
		});
		const now = () => performance.now();
		this.#clock = new ClusterClock({
			wallClock: Date.now,
			steadyClock: now,
			report: event => this.#status.report([{...event, view: replica.view}]),
		});
		const accessLog = new AccessLog(log, network =>
			this.#status.report([{type: 'connectionRefused', view: replica.view, network}]),
		);
		const {httpServer, places} = createReplicaHttpServer(
			parts.connectionLimits,
			parts.certificate,
			accessLog,
			request => answerWatcher(request, directory.secret, () => this.#watched()),
		);
		this.#httpServer = httpServer;
		this.#networkFaults = new NetworkFaults({
			random: Math.random,
			receive: (from, messages) => this.#onMessages(from, messages),
			disconnected: peer => this.#service.driver.onDisconnected(peer),
		});
		this.#networkFaults.setLoss(options.loss);
		this.#peerEvents = new PeerEvents(
			() => this.#gateway,
			(...event) => this.#run.peers.sendEvent(...event),
		);
		this.#run = new ReplicaRun({
			replica,
			directory,
			journal,
			httpServer,
			...{tickMs: cluster.tickMs, patienceMs: cluster.patienceMs},
			transport: {
				packets: chatPackets,
				cluster,
				identity,
				logVersion: () => chat.logVersion,
				freeReserves: () => this.#diskSpace.freeReserves,
				journalLengths: storage.journalLengths,
				secret: directory.secret,
				onReport: (peer, {freeReserves, time}) => {
					this.#diskSpace.updatePeer(peer, freeReserves);
					this.#clock.updatePeer(peer, time);
				},
				otherEvents: this.#peerEvents,
				onIdentified: socket => places.free(socket),
				onRefused: (address, reason) => accessLog.refuse(address, `as a replica, it ${reason}`),
				log,
			},
			state: chat,
			replicas: () => this.#cluster.replicas.length,
			diverged: (slot, against) => stateDiverged(directory, id, slot, against),
			receive: (from, messages) => this.#networkFaults.receive(from, messages),
			disconnected: peer => this.#networkFaults.disconnected(peer),
			tick: () => this.#service.driver.tick(),
			dueInMs: () => (this.#intake.isWaiting ? 0 : this.#status.dueInMs),
			onDue: () => this.#onDue(),
			onReport: hashes => {
				this.#transport.broadcast(hashes);
				this.#clock.check();
				this.#voterChanges.check();
			},
			closeClients: () => this.#gateway.close(),
			closeFiles: async () => {
				await this.#files.close();
				await chatLog.close();
			},
			onFatal: error => options.onFatal(isSystemError(error) ? toUserError(directory.path, error) : error),
		});
		this.#gateway = new ClientGateway({
			id,
			identity: {...identity, ...localDirectory(options)},
			accessLog,
			secret: directory.secret,
			isOpen: cluster.open,
			certificate: addressOf(cluster, id)!.certificate,
			hasFaultInjection: options.hasFaultInjection,
			httpServer,
			places,
			handlers: {
				submit: this.#run.guard((requests, connection) => this.#intake.add(requests, connection)),
				readMessages: (...page) => this.#readMessages(...page),
				readSection: (...section) => chatLog.readSection(...section),
				readSlot: slot => chatLog.readSlot(slot),
				lastPosition: () => this.#service.chat.position,
				hash: slot => this.#status.hashAt(slot),
				executeCommand: command => this.#executeFaultCommand(command),
				readDenial: (person, invitation) =>
					this.#service.chat.members.readDenial(person, invitation, this.#clock.now()),
				sendPeople: people => this.#peerEvents.sendPeople(people),
				onReadMarks: marks => {
					this.#peerEvents.sendReadMarks(marks);
					return saveReadMarks(directory.readMarks, this.#gateway.readMarks.all);
				},
				chat: () => this.#service.chat,
				serviceState: () => this.#status.serviceState(),
				status: () => this.#status.status(),
				onError: error => this.#run.fail(error),
			},
		});
		if (cluster.listed) this.#gateway.sendReplicas(foundedWith(cluster));
		this.#transport = new CatchUpFlowControl(this.#networkFaults.wrap(this.#run.transport), now);
		this.#voterChanges = new VoterChanges({
			patienceMs: cluster.patienceMs,
			cluster: () => this.#cluster,
			hasChanged: () => this.#knownReplicas.slot > 0,
			driver: () => this.#service.driver,
			senderOf: peer => this.#run.peers.senderOf(peer),
			logVersion: () => chat.logVersion,
			now,
			log,
		});
		this.#status = new StatusReporter({
			id,
			cluster,
			service: () => this.#service,
			voterChanges: this.#voterChanges,
			diskSpace: this.#diskSpace,
			networkFaults: this.#networkFaults,
			hasFaultInjection: options.hasFaultInjection,
			clients: () => this.#gateway.clients,
			log,
			hasMonitors: () => this.#gateway.hasMonitors,
			sendEvents: events => this.#gateway.sendEvents(events),
			sendStatus: status => this.#gateway.sendStatus(status),
		});
		this.#intake = new RequestIntake({
			cluster,
			service: () => this.#service,
			members: () => this.#service.chat.members,
			refusalReason: isStranger => this.#refusalReason(isStranger),
			schedule: run => setImmediate(this.#run.guard(run)),
			onAnswered: results => {
				this.#status.counts.retriesAnswered += results.length;
				// The result follows what was appended to the log before.
				this.#files.append('', chat.end, () => this.#gateway.sendResults(results));
			},
			onRejected: rejections => this.#gateway.sendResults(rejections),
			onLimited: (address, nick, reason) => {
				if (accessLog.add(address, `${nick} ${clientLimitReasons[reason]}`))
					this.#status.report([{type: 'clientLimited', view: replica.view, nick, reason}]);
			},
			now,
		});
		this.#service = new ReplicaService({
			replica,
			chat,
			journalStart: parts.journalStart,
			journal: this.#run.log,
			storage: this.#files,
			transport: this.#transport,
			time: () => this.#clock.now(),
			fetcher: {
				bytesFor: (peer, fromByte) => this.#transport.bytesFor(peer, fromByte),
				leader: () => replica.leader,
				onMismatch: peer => this.#run.divergenceDetector.record(peer, chat.appliedSlot, false),
				now,
				schedule: (run, ms) => setTimeout(this.#run.guard(run), ms),
			},
			callbacks: {
				onApplied: (_slot, {requests, next}, {retries}) => {
					this.#intake.submitSoon();
					this.#status.counts.retriesAnswered += retries;
					if (requests.length === 0 && !next) this.#status.counts.noOps++;
					this.#updateReplicas(chat);
				},
				onResults: (messages, results) => {
					if (messages.length > 0) this.#gateway.publishMessages(messages);
					if (results.length > 0) this.#gateway.sendResults(results);
				},
				onRejected: requests => this.#intake.reject(requests, `the queue of r${id} is full`),
				onFetched: () => this.#updateReplicas(chat),
				onLogHash: (from, message) => this.#run.divergenceDetector.onHash(from, message),
				onEvents: events => this.#status.report(events),
			},
			observer: parts.observer,
		});
		this.#updateReplicas(chat);
		// The view in the journal was counted in an earlier run.
		this.#status.counts.viewsEntered = 0;
	}

	get port(): number {
		return (this.#httpServer.address() as AddressInfo).port;
	}

	/** Resolves when all peers were tried: false if one has proved that this replica has lost its storage. */
	get isAccepted(): Promise<boolean> {
		return this.#run.peers.allTried.then(() => !this.#run.isStopped);
	}

	get appliedSlot(): Slot {
		return this.#service.chat.appliedSlot;
	}

	/** Refuses new requests of clients, so that all logs become equal before the operator stops the whole cluster. */
	quiesce() {
		this.#shutdownReason ??= `r${this.id} is about to stop`;
	}

	/** Closes connections and files. Resolves when everything is closed. */
	stop(): Promise<void> {
		return this.#run.stop();
	}

	async #listen() {
		await this.#diskSpace.measure();
		this.#gateway.readMarks.add(await loadReadMarks(this.#directory.readMarks));
		await listen(this.#httpServer, this.id, this.#options.cluster);
		// For example too many open files: the client tries again.
		this.#httpServer.on('error', error => this.#options.log(`cannot take a connection: ${error.message}`));
		this.#status.reportStart();
		this.#run.start();
		this.#files.startChecks(this.#options.cluster.scrubMs);
	}

	/** Machines have come or gone, if the log says so. */
	#updateReplicas({replicas: {state}}: ReplicatedState) {
		if (state === this.#knownReplicas || state.slot === 0) return;
		this.#knownReplicas = state;
		this.#cluster = withReplicas(this.#options.cluster, state);
		this.#run.peers.setReplicas(this.#cluster.replicas, state.nextId);
		this.#gateway.sendReplicas(state);
		writeKnownReplicas(knownReplicasPath(this.#options.dataDirectory), state);
	}

	#onDue() {
		const {replica} = this.#service;
		this.#diskSpace.measureWhenDue(replica.nextDueTick === 1).catch(error => this.#run.fail(error));
		this.#intake.submitSoon();
		this.#diskSpace.evaluate(this.#voterChanges.active);
		this.#gateway.setServiceState(this.#status.serviceState());
		this.#status.onTick();
		// The journal grows by elections, too, and while the log is fetched only the log grows.
		const newBytes = Math.max(this.#storage.journal.bytesSinceRotation, this.#service.bytesSinceCompaction);
		if (replica.learner.isBacklogFull || newBytes > this.#options.cluster.checkpointBytes)
			this.#service.compact();
	}

	#onMessages(from: ReplicaId, messages: readonly Message[]) {
		for (const message of messages) {
			if (message.type !== 'heartbeat') continue;
			this.#status.onHeartbeat(message);
			this.#voterChanges.onHeartbeat(from, message.deliveredSlot);
		}

		const {driver, replica} = this.#service;
		// Behind a hole, values may wait for long: their text would take memory twice.
		if (replica.hole !== null)
			for (const message of messages) if (message.type === 'accept') stopCachingText(message.value);
		driver.receive(from, messages);
	}

	/** Never resolves when the replica stops: whoever waits is disconnected. */
	readonly #readMessages = (...page: Parameters<ReadMessages>): Promise<MessageRange> =>
		this.#run.isStopped ? new Promise(() => {}) : this.#files.readMessages(this.#service.chat, ...page);

	/** Why new requests are refused. */
	#refusalReason(isStranger: boolean): string | undefined {
		return (
			this.#shutdownReason ?? this.#voterChanges.refusalReason ?? this.#diskSpace.refusalReason(isStranger)
		);
	}

	#watched(): Watched {
		return {
			status: this.#status.status(),
			serviceState: this.#status.serviceState(),
			refusalReason: this.#refusalReason(false),
			activeVoters: this.#voterChanges.active,
			deliveredSlots: Array.from(this.#voterChanges.heard.values(), ({deliveredSlot}) => deliveredSlot),
			windowSlots: this.#cluster.windowSlots,
			clockDifferenceMs: this.#clock.differenceMs,
			certificate: addressOf(this.#options.cluster, this.id)!.certificate,
		};
	}

	#executeFaultCommand(command: AdminRequest): Promise<CommandResult> {
		if (command.kind === 'replace') return Promise.resolve(this.#voterChanges.replace(command.ids));
		if (command.kind === 'isolate') this.#voterChanges.onIsolated();
		const {driver} = this.#service;
		return executeFaultCommand(command, driver, this.#networkFaults, event => this.#status.report([event]));
	}
}
