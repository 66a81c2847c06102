import {createHmac} from 'node:crypto';
import {resolve as resolvePath, sep} from 'node:path';
import {messageOf} from '../common/errors.ts';
import type {Logger} from '../common/logger.ts';
import type {ReplicaId, Slot} from '../consensus/index.ts';
import type {
	LockedDirectory,
	Protocol,
	ReplicaIdentity,
	ReplicaSetup,
	RunningReplica,
} from '../replication/index.ts';
import {startReplica} from '../replication/runtime.ts';
import {onAbort} from './abort.ts';
import {typesOf} from './by-type.ts';
import {assertPortable} from './encoding/portability.ts';
import {deserialize, serialize} from './encoding/serialization.ts';
import type {ClusterDescription} from './joining/join.ts';
import type {NodeEnvironment} from './node-environment.ts';
import {
	abortedError,
	backupFailed,
	describeClockDifference,
	describePeerProblem,
	diverged,
	refusal,
	replayDiffers,
	stoppedError,
	toNodeError,
} from './node-errors.ts';
import {NodeMachine, peerAddressOf} from './node-machine.ts';
import {Notifier} from './notifier.ts';
import {checkPath, type NodeOptions, parseAddress} from './options.ts';
import {PendingRequests} from './pending-requests.ts';
import {type Change, type Join, type Member, type NodeRequest, nodeCodecs} from './requests.ts';
import {BackupWriter, type CapturedState} from './snapshots/backup-writer.ts';
import type {SnapshotTransfer} from './snapshots/snapshot-fetcher.ts';
import {isSnapshotFile} from './snapshots/snapshot-files.ts';
import type {NodeState} from './state/node-state.ts';
import type {CallOptions, Node, NodeStatus, SubmitOptions} from './types.ts';
import {nodeProtocolVersion, versionsOf} from './versions.ts';

/** If a quorum read takes longer than this, the node falls back to submitting a no-op through the log. */
const readFallbackMs = 500;
/** The timeout of a read without a signal. An election takes much less time. */
const readTimeoutMs = 5000;
/** How often a node that cannot reach its cluster asks for the current members. */
const memberSearchMs = 5000;
const maxCommandLength = 1_048_576;
const maxIdLength = 200;
const defaultQueueBytes = 268_435_456;

const protocol: Protocol<NodeRequest, SnapshotTransfer> = {
	...nodeCodecs,
	version: nodeProtocolVersion,
	oldestVersion: nodeProtocolVersion,
	rules: 'node',
};

/** The resources that `openNode` prepares before the replica starts. */
type NodeParts = {
	readonly environment: NodeEnvironment;
	readonly directory: LockedDirectory;
	readonly identity: ReplicaIdentity;
	/** The members to ask for the log, if this node has just joined. */
	readonly seeds: readonly Member[];
	readonly log: Logger;
	/** Asks other nodes for the current members. Rejects if they belong to another cluster. */
	findMembers(known: ClusterDescription): Promise<readonly Member[]>;
};

type Application = NodeOptions<unknown, unknown, unknown>;
type NodeReplica = RunningReplica<NodeRequest, SnapshotTransfer, NodeMachine>;

/** Translates an application's calls into requests and reads on a running replica. */
export class RunningNode implements Node<unknown, unknown> {
	readonly #application: Application;
	readonly #parts: NodeParts;
	readonly #replica: NodeReplica;
	readonly #state: NodeState;
	readonly #pending: PendingRequests;
	readonly #notifier: Notifier;
	readonly #backups: BackupWriter;
	/** The `reject` functions of the reads in progress. */
	readonly #pendingReads = new Set<(error: Error) => void>();
	/** Why the node has stopped; undefined while it runs. */
	#stopReason: Error | undefined;
	#isFlushScheduled = false;
	/** When to ask for the members, in monotonic milliseconds; undefined while the cluster is reachable. */
	#searchAtMs: number | undefined;

	/** Starts the replica. Takes ownership of the directory, and unlocks it if the start fails. */
	static async start(application: Application, parts: NodeParts): Promise<RunningNode> {
		const {directory, environment, identity, log, seeds} = parts;
		const own = {id: identity.id, address: application.address};
		const commandTypes = typesOf(application.apply);
		const setup: ReplicaSetup<NodeRequest, SnapshotTransfer> = {
			environment,
			settings: environment.settings,
			directory,
			identity,
			peers: [own, ...seeds.filter(({id}) => id !== own.id)].map(peerAddressOf),
			secret: createHmac('sha256', environment.key).update(identity.cluster).digest(),
			protocol,
			versioning: {
				supportedVersion: versionsOf(application).latest,
				waitsFor: 'replicas',
				isProtocolVersion: false,
				needsSameVersion: commandTypes !== undefined,
				createRequest: version => ({
					version,
					nextId: replica.machine.state.nextId,
					...(commandTypes && {commandTypes}),
				}),
				describeRaise: version =>
					`all members implement version ${version}: the log now requires it, and older code can no longer start`,
			},
			isCheckpointFile: isSnapshotFile,
			sleptMs: environment.sleptMs,
			log,
			replayDiffers,
			onPeerProblem: (peer, problem) => log(`${peer} ${describePeerProblem(problem)}`),
			diverged: divergence => diverged(directory.path, divergence),
		};
		const notifier = new Notifier(application, environment.clock, log);
		// Undefined during journal replay, when no caller can be waiting for an outcome yet.
		let node: RunningNode | undefined;
		const replica: NodeReplica = await startReplica(setup, context =>
			NodeMachine.open(
				{
					application,
					identity,
					path: directory.path,
					host: {clock: environment.clock, disk: context.disk},
					log,
					onOutcome: (sequence, outcome) => {
						if (node) node.#pending.answer(sequence, outcome);
					},
					onCommand: (...applied) => notifier.commandApplied(...applied, node === undefined),
					onUpgrade: (from, context) => notifier.upgraded(from, context, node === undefined),
					onRestore: slot => notifier.snapshotRestored(slot),
					onChange: () => {
						notifier.checkStatus();
						if (node) node.#flushSoon();
					},
				},
				context,
			),
		);
		node = new RunningNode(application, parts, replica, notifier);
		return node;
	}

	private constructor(application: Application, parts: NodeParts, replica: NodeReplica, notifier: Notifier) {
		this.#application = application;
		this.#parts = parts;
		this.#replica = replica;
		this.#notifier = notifier;
		this.#backups = new BackupWriter(parts.environment, parts.directory.path);
		this.#state = replica.machine.state;
		this.#pending = new PendingRequests(application.queueBytes ?? defaultQueueBytes);
		replica.observe({
			// A request to raise the version needs no retry here, because the leader repeats it.
			onRejected: requests => this.#pending.requeue(requests.filter(request => 'change' in request)),
			onClockDifference: differenceMs => parts.log(describeClockDifference(differenceMs)),
			onEvents: () => notifier.checkStatus(),
			onWake: () => {
				// A quorum is lost through silence, which no event reports.
				notifier.checkStatus();
				this.#flushSoon();
				this.#searchIfCutOff();
			},
		});
		void replica.failure.then(error => this.#rejectCalls(toNodeError(error)));
	}

	/** The cluster according to this node's log. It has no members until a joining node has the first slot. */
	get description(): ClusterDescription {
		const {commandTypes, members, nextId} = this.#state;
		return {
			cluster: this.#parts.identity.cluster,
			nextId,
			members,
			version: this.#version,
			commandTypes: this.#version > 0 ? commandTypes : undefined,
		};
	}

	/**
	 * Connects to the members that other nodes report, in case the local log does not list them yet. Rejects if
	 * those nodes belong to another cluster.
	 */
	async searchMembers(): Promise<void> {
		const members = await this.#parts.findMembers(this.description);
		if (this.#replica.isStopped) return;
		this.#replica.peers.introduce(members.map(peerAddressOf));
	}

	/**
	 * Completes start-up: later failures are reported to `onStop`. Rejects if the replica has already failed.
	 */
	async activate(): Promise<void> {
		if (this.#replica.isStopped) throw await this.#replica.failure;
		void this.#replica.failure.then(error => this.#onFailure(error));
		this.#notifier.start(() => this.status());
	}

	async submit(command: unknown, {id, signal}: SubmitOptions = {}): Promise<unknown> {
		if (id !== undefined && !(typeof id === 'string' && id !== '' && id.length <= maxIdLength))
			throw new TypeError(`\`id\` must be a string of 1 to ${maxIdLength} characters`);
		const text = serializeCommand(command);
		if (this.#isLeaving) throw refusal('REMOVED', 'this node was removed from its cluster: use another one');
		return this.#request(id === undefined ? text : {command: text, id, isTimed: true}, signal);
	}

	async read<Value>(query: () => Value, {signal}: CallOptions = {}): Promise<Value> {
		const {clock} = this.#parts.environment;
		const replica = this.#replica;
		if (this.#stopReason) throw stoppedError(this.#stopReason, 'not applied');
		if (signal?.aborted) throw abortedError(signal, 'not applied');
		const {promise, resolve, reject} = Promise.withResolvers<void>();
		const cancelRead = replica.read(resolve);
		const cancelAbort = onAbort(signal, () => reject(abortedError(signal!, 'not applied')));
		this.#pendingReads.add(reject);
		// Count timer intervals, not elapsed time, so that a suspended process does not time out on resuming.
		let waitedMs = 0;
		let isInLog = false;
		const check = () => {
			// Fall back to a no-op in the log: a vote for a value that is never decided would block the quorum read
			// forever.
			if (!isInLog && replica.voters.hasQuorum) {
				isInLog = true;
				this.#request(null).then(
					() => resolve(),
					() => {
						isInLog = false;
					},
				);
			}

			waitedMs += readFallbackMs;
			if (signal || waitedMs < readTimeoutMs) cancelTimer = clock.schedule(check, readFallbackMs);
			else reject(refusal('READ_TIMEOUT', `cannot read: ${this.#readFailureReason}`));
		};
		let cancelTimer = clock.schedule(check, readFallbackMs);
		await promise.finally(() => {
			cancelTimer();
			cancelRead();
			cancelAbort();
			this.#pendingReads.delete(reject);
		});
		// A failed `upgrade` may have left the state half converted.
		if (replica.isStopped)
			throw stoppedError(this.#stopReason ?? toNodeError(await replica.failure), 'not applied');
		return query();
	}

	async backup(path: string, {signal}: CallOptions = {}): Promise<Slot> {
		checkPath('path', path);
		if (path.endsWith(sep)) throw new TypeError('`path` must name a file, not a directory');
		const target = resolvePath(path);
		return this.#backups.write(target, () => this.read(() => this.#capture(target), {signal}), signal);
	}

	async remove(address: string, {signal}: CallOptions = {}): Promise<void> {
		// Validate first: a request with anything but a string could not be decoded from the journal.
		parseAddress(address);
		await this.#request({remove: address}, signal);
	}

	/**
	 * Adds a member on behalf of a node that is joining, and resolves with its id; undefined if the request is
	 * outdated. Rejects without a quorum, so that the node asks another member instead of waiting here.
	 */
	async addMember(join: Join): Promise<ReplicaId | undefined> {
		const {members, nextId} = this.#state;
		const known = members.find(({storageId}) => storageId === join.storageId);
		if (known || join.nextId < nextId) return known?.id;
		if (!this.#reachesCluster) throw new Error('no quorum');
		return (await this.#request({join})) as ReplicaId | undefined;
	}

	status(): NodeStatus {
		const {members, configuration, appliedSlot} = this.#state;
		const {isStopped, versions, voters} = this.#replica;
		const leader = isStopped ? null : voters.leader;
		const {holdingBack} = versions;
		const {decisions, roundTripsMs, syncs} = this.#replica.latency;
		return {
			address: this.#application.address,
			leader: members.find(({id}) => id === leader)?.address,
			hasQuorum: !isStopped && voters.hasQuorum,
			members: members.map(({id, address, isLeaving = false}) => ({
				address,
				isLeaving,
				isVoting: configuration.voters.some(voter => voter.id === id),
				version: versions.supportedBy(id),
			})),
			version: this.#version,
			upgradeWaitsFor: members.flatMap(({id, address}) => (holdingBack.includes(id) ? [address] : [])),
			slot: appliedSlot,
			latency: {
				syncs,
				slowSync: this.#replica.slowSyncOf(this.#parts.identity.id),
				decisions,
				roundTripsMs: Object.fromEntries(
					members.flatMap(({id, address}) =>
						roundTripsMs.has(id) ? [[address, roundTripsMs.get(id)!]] : [],
					),
				),
			},
		};
	}

	stop(): Promise<void> {
		this.#rejectCalls(new Error('the node was stopped'));
		return this.#close();
	}

	/** See `NodeStatus.version`. */
	get #version(): number {
		return this.#state.appliedSlot === 0 ? 0 : this.#state.logVersion.version;
	}

	get #isLeaving(): boolean {
		return this.#state.members.some(({id, isLeaving}) => isLeaving && id === this.#parts.identity.id);
	}

	/**
	 * Whether a request can succeed: this node hears from a majority, or from a leader that it does not
	 * suspect.
	 */
	get #reachesCluster(): boolean {
		const {core, voters} = this.#replica;
		const followsLeader = core.leader !== null && core.leader !== core.options.id;
		return (followsLeader && !core.failureDetector.isSuspecting) || voters.hasQuorum;
	}

	get #readFailureReason(): string {
		const {core, voters} = this.#replica;
		if (!voters.hasQuorum) return 'no quorum';
		return core.hole === null
			? `this node has applied only ${this.#state.appliedSlot} slots`
			: `slot ${core.hole} is a hole`;
	}

	/**
	 * Repeats the search for members while the cluster is unreachable. Nobody dials a node that has been
	 * released, and the members in its log may all be gone, so it would otherwise wait forever.
	 */
	#searchIfCutOff(): void {
		if (this.#reachesCluster) {
			this.#searchAtMs = undefined;
			return;
		}

		const now = this.#parts.environment.clock.now();
		this.#searchAtMs ??= now + memberSearchMs;
		if (now < this.#searchAtMs) return;
		this.#searchAtMs = now + memberSearchMs;
		// Another cluster at these addresses prevents a start, but is no reason to stop a running node.
		this.searchMembers().catch(() => {});
	}

	/** Encodes the state for the backup at `path`. */
	#capture(path: string): CapturedState {
		try {
			return {slot: this.#state.appliedSlot, snapshot: this.#replica.machine.takeSnapshot()};
		} catch (error) {
			const advice = 'shrink or repair the state, or change `snapshot`';
			throw backupFailed(path, `cannot take a snapshot: ${messageOf(error)}; ${advice}`, {cause: error});
		}
	}

	#request(change: Change, signal?: AbortSignal): Promise<unknown> {
		if (this.#stopReason) return Promise.reject(stoppedError(this.#stopReason, 'not applied'));
		const result = this.#pending.add(change, signal);
		this.#flushSoon();
		return result;
	}

	/**
	 * Schedules the requests from this turn of the event loop to be proposed as one batch. They are delayed
	 * while the cluster is unreachable, so that aborting them still guarantees that they are not applied.
	 */
	#flushSoon(): void {
		if (this.#isFlushScheduled || !this.#pending.hasUnsent) return;
		this.#isFlushScheduled = true;
		const flush = () => {
			this.#isFlushScheduled = false;
			if (!this.#reachesCluster) return;
			const sender = {node: this.#parts.identity.id, run: this.#replica.machine.run};
			const requests = this.#pending.take().map(request => ({...sender, ...request}));
			if (requests.length > 0) this.#replica.propose(requests);
		};
		this.#parts.environment.clock.defer(this.#replica.guard(flush));
	}

	#rejectCalls(reason: Error): void {
		if (this.#stopReason) return;
		this.#stopReason = reason;
		this.#notifier.checkStatus();
		this.#pending.rejectAll(outcome => stoppedError(reason, outcome));
		for (const reject of this.#pendingReads) reject(stoppedError(reason, 'not applied'));
	}

	#close(): Promise<void> {
		return this.#replica.stop().finally(this.#parts.environment.onClosed);
	}

	async #onFailure(cause: Error): Promise<void> {
		const error = toNodeError(cause);
		await this.#close().catch(() => {});
		const {onStop = rethrow} = this.#application;
		// Leave this promise, so that the default `onStop` ends the process with an uncaught exception.
		this.#parts.environment.clock.defer(() => onStop.call(this.#application, error));
	}
}

function serializeCommand(command: unknown): string {
	let text: string;
	try {
		text = serialize(command, 'the command', assertPortable);
		// A command in the log that cannot be decoded would stop every node.
		deserialize(text);
	} catch (error) {
		throw refusal('NOT_SERIALIZABLE', messageOf(error), {cause: error});
	}

	if (text.length <= maxCommandLength) return text;
	const message = `the command has ${text.length} characters when serialized: the limit is ${maxCommandLength}`;
	throw refusal('TOO_LARGE', message);
}

function rethrow(error: Error): never {
	throw error;
}
