import {createHmac} from 'node:crypto';
import type {Logger} from '../common/logger.ts';
import type {ReplicaId} from '../consensus/index.ts';
import type {
	LockedDirectory,
	Protocol,
	ReplicaIdentity,
	ReplicaSetup,
	RunningReplica,
} from '../replication/index.ts';
import {startReplica} from '../replication/index.ts';
import type {JoinWelcome, NewMember} from './join.ts';
import type {NodeEnvironment} from './node-environment.ts';
import {describePeerProblem, diverged, toNodeError} from './node-errors.ts';
import {NodeMachine, nodeLogVersion, peerAddressOf} from './node-machine.ts';
import type {NodeState} from './node-state.ts';
import type {NodeOptions} from './options.ts';
import {parseAddress} from './options.ts';
import {PendingRequests} from './pending-requests.ts';
import type {Member, NodeRequest} from './requests.ts';
import {nodeCodecs} from './requests.ts';
import type {SnapshotTransfer} from './snapshot-fetcher.ts';
import {toJson} from './to-json.ts';
import type {Node, NodeStatus} from './types.ts';

/** A read that the voters have not answered by then also goes through the log. */
const readFallbackMs = 500;
/** A read fails after this time. An election takes much less. */
const readTimeoutMs = 5000;
const maxCommandLength = 1_048_576;

const protocol: Protocol<NodeRequest, SnapshotTransfer> = {
	...nodeCodecs,
	version: nodeLogVersion.version,
	rules: 'node',
};

/** What `openNode` has prepared before the replica starts. */
type NodeParts = {
	readonly environment: NodeEnvironment;
	readonly directory: LockedDirectory;
	readonly identity: ReplicaIdentity;
	/** The members to ask for the log, if this node has just joined. */
	readonly seeds: readonly Member[];
	/** The key with which nodes authenticate each other. */
	readonly key: Buffer;
	readonly log: Logger;
};

type Application = NodeOptions<unknown, unknown, unknown>;
type NodeReplica = RunningReplica<NodeRequest, SnapshotTransfer, NodeMachine>;

/** The `Node` that applications get: turns their calls into requests and reads of a running replica. */
export class RunningNode implements Node<unknown, unknown> {
	readonly #application: Application;
	readonly #parts: NodeParts;
	readonly #replica: NodeReplica;
	readonly #state: NodeState;
	readonly #pending: PendingRequests;
	/** Rejects the reads in progress. Unlike commands, reads continue while the node is leaving. */
	readonly #pendingReads = new Set<(error: Error) => void>();
	readonly #stopped = new AbortController();
	#isFlushScheduled = false;

	/** Starts the replica. Takes over the directory, and unlocks it if the start fails. */
	static async start(application: Application, parts: NodeParts): Promise<RunningNode> {
		const {directory, environment, identity, key, log, seeds} = parts;
		const own = {id: identity.id, address: application.address};
		const setup: ReplicaSetup<NodeRequest, SnapshotTransfer> = {
			environment,
			settings: environment.settings,
			directory,
			identity,
			peers: [own, ...seeds.filter(({id}) => id !== own.id)].map(member =>
				peerAddressOf(member, application),
			),
			secret: createHmac('sha256', key).update(identity.cluster).digest(),
			protocol,
			log,
			onPeerProblem: (peer, problem) => log(`${peer} ${describePeerProblem(problem)}`),
			diverged: (slot, against) => diverged(slot, against.length),
		};
		// Undefined while the journal is applied, when no caller is waiting for an outcome yet.
		let node: RunningNode | undefined;
		const replica = await startReplica(setup, context =>
			NodeMachine.open(
				{
					application,
					identity,
					path: directory.path,
					host: environment,
					seeds,
					onOutcome: (sequence, outcome) => {
						if (node) node.#pending.answer(sequence, outcome);
					},
					onChange: () => {
						if (node) node.#onStateChange();
					},
				},
				context,
			),
		);
		node = new RunningNode(application, parts, replica);
		return node;
	}

	private constructor(application: Application, parts: NodeParts, replica: NodeReplica) {
		this.#application = application;
		this.#parts = parts;
		this.#replica = replica;
		this.#state = replica.machine.state;
		this.#pending = new PendingRequests(() => this.#flushSoon());
		replica.observe({onRejected: requests => this.#pending.requeue(requests)});
		void replica.failure.then(error => this.#abort(toNodeError(error)));
		this.#checkMembership();
	}

	/** Aborted, with the reason, once the node has been stopped or has failed. */
	get stopped(): AbortSignal {
		return this.#stopped.signal;
	}

	get cluster(): string {
		return this.#parts.identity.cluster;
	}

	/** The members that the log names; empty until a joining node has caught up with the first slot. */
	get members(): readonly Member[] {
		return this.#state.members;
	}

	/** Sets the members from which a node without any log fetches it. */
	setSeeds(seeds: readonly Member[]): void {
		this.#replica.machine.seeds = seeds;
	}

	/**
	 * Completes start-up: later failures are reported to `onStop`. Rejects if the replica has already failed.
	 */
	async activate(): Promise<void> {
		if (this.#replica.isStopped) throw await this.#replica.failure;
		void this.#replica.failure.then(error => this.#onFailure(error));
	}

	async submit(command: unknown): Promise<unknown> {
		const change = toJson(command, 'a command');
		if (change.length > maxCommandLength)
			throw new RangeError(
				`the command has ${change.length} characters as JSON: the limit is ${maxCommandLength}`,
			);
		return this.#pending.add(change);
	}

	async read<Value>(query: () => Value): Promise<Value> {
		const {clock} = this.#parts.environment;
		const replica = this.#replica;
		this.stopped.throwIfAborted();
		const {promise, resolve, reject} = Promise.withResolvers<void>();
		const cancelRead = replica.read(resolve);
		this.#pendingReads.add(reject);
		// Intervals are counted instead of time, so that a suspended process does not time out when it resumes.
		let waitedMs = 0;
		let isInLog = false;
		const check = () => {
			// A vote for a value that is never decided would make the read wait forever.
			if (!isInLog && replica.voters.hasQuorum) {
				isInLog = true;
				this.#pending.add(null).then(() => resolve(), reject);
			}

			waitedMs += readFallbackMs;
			if (waitedMs >= readTimeoutMs) reject(new Error(`cannot read: ${this.#readFailureReason}`));
			else cancelTimer = clock.schedule(check, readFallbackMs);
		};
		let cancelTimer = clock.schedule(check, readFallbackMs);
		await promise.finally(() => {
			cancelTimer();
			cancelRead();
			this.#pendingReads.delete(reject);
		});
		return query();
	}

	async remove(address: string): Promise<void> {
		// Validate first: a request with anything but a string could not be decoded from the journal.
		parseAddress(address);
		await this.#pending.add({remove: address});
	}

	/** Adds a member on behalf of a node that is joining. Resolves once the cluster has decided that. */
	async addMember(member: NewMember): Promise<JoinWelcome> {
		const id = (await this.#pending.add({join: member})) as ReplicaId;
		return {cluster: this.cluster, id, members: this.#state.members};
	}

	status(): NodeStatus {
		const {members, configuration, appliedSlot} = this.#state;
		return {
			address: this.#application.address,
			leader: members.find(({id}) => id === this.#replica.core.leader)?.address,
			hasQuorum: this.#replica.voters.hasQuorum,
			members: members.map(({id, address, isLeaving = false}) => ({
				address,
				isLeaving,
				isVoting: configuration.voters.some(voter => voter.id === id),
			})),
			slot: appliedSlot,
		};
	}

	stop(): Promise<void> {
		this.#abort(new Error('the node was stopped: pending commands are applied once or not at all'));
		return this.#replica.stop();
	}

	/** Why a read cannot complete. */
	get #readFailureReason(): string {
		const {core, voters} = this.#replica;
		if (!voters.hasQuorum) return 'no quorum';
		return core.hole === null
			? `this node has applied only ${this.#state.appliedSlot} slots`
			: `slot ${core.hole} is a hole`;
	}

	/** Proposes the requests of one turn of the event loop together. */
	#flushSoon(): void {
		if (this.#isFlushScheduled) return;
		this.#isFlushScheduled = true;
		const flush = () => {
			this.#isFlushScheduled = false;
			const sender = {node: this.#parts.identity.id, run: this.#replica.machine.run};
			const requests = this.#pending.take().map(request => ({...sender, ...request}));
			if (requests.length > 0) this.#replica.propose(requests);
		};
		this.#parts.environment.clock.defer(this.#replica.guard(flush));
	}

	#onStateChange(): void {
		this.#checkMembership();
		if (this.#pending.hasUnsent) this.#flushSoon();
	}

	/** Rejects all requests once this node is leaving, and stops it once it has left. */
	#checkMembership(): void {
		const {id: self} = this.#parts.identity;
		const own = this.#state.members.find(({id}) => id === self);
		// A new member may not have applied its own join yet.
		if ((own && !own.isLeaving) || self >= this.#state.nextId) return;
		const error = new Error(`${this.#application.address} was removed from its cluster`);
		this.#pending.end(error);
		// The current step of the core finishes first, so that its messages are still sent.
		if (!own) queueMicrotask(() => this.#replica.fail(error));
	}

	#abort(error: Error): void {
		this.#stopped.abort(error);
		this.#pending.end(error);
		for (const reject of this.#pendingReads) reject(error);
	}

	async #onFailure(cause: Error): Promise<void> {
		const error = toNodeError(cause);
		await this.#replica.stop().catch(() => {});
		const {onStop = rethrow} = this.#application;
		// Outside of this promise, so that the default ends the process with an uncaught exception.
		this.#parts.environment.clock.defer(() => onStop(error));
	}
}

function rethrow(error: Error): never {
	throw error;
}
