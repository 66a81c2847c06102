import {createHmac} from 'node:crypto';
import type {Server} from 'node:http';
import {join} from 'node:path';
import {firstLogVersion} from '../chat/state/log-version.ts';
import {
	type Decision,
	defaultOptions,
	majorityOf,
	Replica,
	type ReplicaId,
	type Slot,
} from '../consensus/index.ts';
import type {ReplicaIdentity} from '../replication/disk/replica-identity.ts';
import {Journal} from '../replication/journal/journal.ts';
import {JournalLengths} from '../replication/journal/journal-lengths.ts';
import {type DriverCallbacks, ReplicaDriver} from '../replication/replica/driver.ts';
import {activeVoters, Heartbeats} from '../replication/replica/heartbeats.ts';
import {FreshReads} from '../replication/replica/linearizable-reads.ts';
import {type Assembly, type ReplicaPart, ReplicaRun} from '../replication/replica/running-replica.ts';
import {clusterAt, type NewMember, type Welcome} from './join.ts';
import {nextVotersOf} from './membership.ts';
import type {NodeDirectory} from './node-directory.ts';
import {describeHandshakeError, diverged, toNodeError} from './node-errors.ts';
import {type NodeOptions, parseAddress} from './options.ts';
import {PendingRequests} from './pending-requests.ts';
import {ReplicatedState, type StateMachine} from './replicated-state.ts';
import {
	type Member,
	type NodeMessage,
	nodePackets,
	nodeValues,
	type Request,
	requestFunctions,
} from './requests.ts';
import {SnapshotFetcher, type SnapshotRequest} from './snapshot-fetcher.ts';
import {SnapshotFiles} from './snapshot-files.ts';
import {toJson} from './to-json.ts';
import type {Node, NodeStatus} from './types.ts';

/** Length of a tick of the core. */
const tickMs = 10;
/** Between repetitions of questions that may have been lost. */
const repeatMs = 100;
/** For how long a heartbeat counts. */
const electionTimeoutMs = 1000;
/** A read that the voters have not answered by then also goes through the log. */
const readFallbackMs = 500;
/** A read fails after this time. An election takes much less. */
const readLimitMs = 5000;
const segmentBytes = 8_388_608;
const defaultSnapshotBytes = 16_777_216;
const maxCommandLength = 1_048_576;

/** What is open before a node runs. */
export type NodeParts = {
	readonly identity: ReplicaIdentity;
	/** Whom to ask for the log, if this node has just joined. */
	readonly members: readonly Member[];
	readonly askForMembers: () => Promise<readonly Member[]>;
	readonly log: (line: string) => void;
	readonly key: Buffer;
	readonly directory: NodeDirectory;
	readonly httpServer: Server;
};

/** Recovers the journal, the core and the state of the application. */
async function recoverNode(machine: StateMachine, parts: NodeParts, onError: (error: Error) => void) {
	const {directory, identity, log} = parts;
	const journalLengths = await JournalLengths.open({path: join(directory.path, 'peers'), onError, log});
	const {journal, start, entries, tornAt} = await Journal.open({
		values: nodeValues,
		directory: join(directory.path, 'journal'),
		segmentBytes,
		onError,
		lengths: journalLengths,
	});
	try {
		if (tornAt) log(`the last write before this start was unfinished: it is discarded, ${tornAt.path}`);
		const state = new ReplicatedState(machine);
		const {files: snapshots, content} = await SnapshotFiles.open(directory.path, start);
		if (content !== undefined) state.restore(content);
		const {id, storageId} = identity;
		const replica = new Replica({...defaultOptions, id, storageId}, requestFunctions, entries, {
			slot: state.appliedSlot,
			configuration: state.configuration,
		});
		return {journalLengths, journal, snapshots, state, replica};
	} catch (error) {
		await journal.close();
		throw error;
	}
}
type Storage = Awaited<ReturnType<typeof recoverNode>>;

/** The core on a journal, snapshots and sockets, with the state machine of the application. */
export class RunningNode implements Node<unknown, unknown> {
	readonly #options: NodeOptions<unknown, unknown, unknown>;
	readonly #parts: NodeParts;
	readonly #storage: Storage;
	readonly #state: ReplicatedState;
	readonly #run: ReplicaRun<Request, NodeMessage>;
	readonly #replica: Replica<Request>;
	#driver!: ReplicaDriver<Request, NodeMessage>;
	readonly #heartbeats: Heartbeats;
	readonly #freshReads: FreshReads<Request>;
	readonly #fetcher: SnapshotFetcher;
	readonly #pending = new PendingRequests(() => this.#flushSoon());
	/** Reads that begin with the next question to the voters. */
	#newReads: Array<() => void> = [];
	#isFlushScheduled = false;
	#knownMembers: readonly Member[] = [];
	#isCompacting = false;
	#compaction: Promise<void> = Promise.resolve();

	/** Unlocks the directory if it rejects. */
	static async open(options: NodeOptions<unknown, unknown, unknown>, parts: NodeParts): Promise<RunningNode> {
		const {node} = await ReplicaRun.start({
			directory: parts.directory,
			recover: onError => recoverNode(options, parts, onError),
			assemble(run: ReplicaRun<Request, NodeMessage>, storage) {
				const node = new RunningNode(options, parts, storage, run);
				return {...node.#assemble(), node};
			},
		});
		return node;
	}

	private constructor(
		options: NodeOptions<unknown, unknown, unknown>,
		parts: NodeParts,
		storage: Storage,
		run: ReplicaRun<Request, NodeMessage>,
	) {
		const {replica, state} = storage;
		const now = () => performance.now();
		const send = (to: ReplicaId, message: NodeMessage) => run.transport.send(to, [message]);
		this.#options = options;
		this.#parts = parts;
		this.#storage = storage;
		this.#state = state;
		this.#replica = replica;
		this.#run = run;
		this.#heartbeats = new Heartbeats({electionTimeoutMs, senderOf: peer => run.peers.senderOf(peer), now});
		this.#freshReads = new FreshReads({
			replica,
			appliedSlot: () => state.appliedSlot,
			storageIdOf: peer => run.peers.senderOf(peer)?.storageId,
			broadcast: message => run.transport.broadcast([message]),
			send,
		});
		this.#fetcher = new SnapshotFetcher({
			send,
			onProgress: () => this.#driver.onFetchProgress(),
			onSnapshot: (slot, content) => this.#install(slot, content),
			now,
		});
	}

	#assemble(): Assembly<Request, NodeMessage> {
		const {identity, log, key, httpServer, members} = this.#parts;
		const {id, storageId, cluster} = identity;
		const own = {id, address: this.#options.address, storageId};
		const membership: ReplicaPart = {
			start: () => this.#findPeers(),
			onHeartbeat: (from, {deliveredSlot}) => this.#onHeartbeat(from, deliveredSlot),
		};
		const reads: ReplicaPart = {
			dueInMs: () => (this.#freshReads.isWaiting ? repeatMs : Number.POSITIVE_INFINITY),
			onDue: () => this.#freshReads.repeat(),
		};
		return {
			machine: {
				connect: () => this.#connect(),
				isCompactionDue: journalBytes => journalBytes > this.#snapshotBytes,
				compact: () => this.#isCompacting || this.#compact(this.#state.encode()),
				closeFiles: () => this.#compaction,
			},
			parts: [membership, reads],
			timing: {tickMs, electionTimeoutMs},
			transport: {
				httpServer,
				packets: nodePackets,
				cluster: {
					...defaultOptions,
					replicas: [own, ...members.filter(each => each.id !== id)].map(this.#placeOf),
				},
				identity: {cluster, rules: 'node'},
				logVersion: () => firstLogVersion,
				freeReserves: () => 0,
				secret: createHmac('sha256', key).update(cluster).digest(),
				onReport: () => {},
				log: (text, _level, error) => log(error ? describeHandshakeError(error) : text),
			},
			replicas: () => this.#state.members.length,
			diverged: (slot, against) => diverged(slot, against.length),
			onFatal: error => this.#onFatal(error),
		};
	}

	#connect(): ReplicaDriver<Request, NodeMessage> {
		const {replica, log, transport} = this.#run;
		const callbacks: DriverCallbacks<Request, NodeMessage> = {
			apply: decisions => this.#apply(decisions),
			isObsolete: request => this.#state.isObsolete(request),
			reject: requests => this.#pending.putBack(requests),
			fetchState: peer => {
				// Otherwise it was fetched, and is being written.
				if (this.#state.appliedSlot === replica.learner.deliveredSlot) this.#fetcher.requestFrom(peer);
			},
			onPeerMessage: (from, message) => this.#onNodeMessage(from, message),
			onEvents: () => {},
		};
		this.#driver = new ReplicaDriver(replica, log, transport, callbacks, Date.now);
		return this.#driver;
	}

	async submit(command: unknown): Promise<unknown> {
		const change = toJson(command, 'a command');
		if (change.length > maxCommandLength)
			throw new RangeError(
				`the command has ${change.length} characters as JSON: at most ${maxCommandLength} are possible`,
			);
		return this.#pending.add(change);
	}

	async read<Value>(query: () => Value): Promise<Value> {
		const {promise, resolve, reject} = Promise.withResolvers<void>();
		// Count intervals instead of reading the clock, so that a suspended process does not time out when it resumes.
		let waitedMs = 0;
		let isInLog = false;
		const timer = setInterval(() => {
			// A vote for something that is never decided would let it wait for ever.
			if (!isInLog && (this.#hasQuorum || this.#run.isStopped)) {
				isInLog = true;
				this.#pending.add(null).then(() => resolve(), reject);
			}

			waitedMs += readFallbackMs;
			if (waitedMs < readLimitMs) return;
			this.#freshReads.cancel(resolve);
			reject(new Error(`cannot read: ${this.#obstacle}`));
		}, readFallbackMs);
		this.#newReads.push(resolve);
		this.#flushSoon();
		await promise.finally(() => clearInterval(timer));
		return query();
	}

	get #hasQuorum(): boolean {
		return activeVoters(this.#replica, this.#heartbeats.heard).length >= this.#replica.voters.majority;
	}

	/** Why the state is not fresh. */
	get #obstacle(): string {
		const {hole} = this.#replica;
		if (!this.#hasQuorum) return 'no quorum';
		return hole === null
			? `this node has applied only ${this.#state.appliedSlot} slots`
			: `slot ${hole} is a hole`;
	}

	async remove(address: string): Promise<void> {
		// Validate first: a request with anything but a string could not be decoded from the journal.
		parseAddress(address);
		await this.#pending.add({remove: address});
	}

	get cluster(): string {
		return this.#parts.identity.cluster;
	}

	async addMember(member: NewMember): Promise<Welcome> {
		const id = (await this.#pending.add({join: member})) as ReplicaId;
		return {cluster: this.cluster, id, members: this.#state.members};
	}

	status(): NodeStatus {
		const {members, configuration, appliedSlot} = this.#state;
		return {
			address: this.#options.address,
			leader: members.find(({id}) => id === this.#replica.leader)?.address,
			hasQuorum: this.#hasQuorum,
			members: members.map(({id, address, isLeaving = false}) => ({
				address,
				isLeaving,
				isVoting: configuration.voters.some(voter => voter.id === id),
			})),
			slot: appliedSlot,
		};
	}

	stop(): Promise<void> {
		this.#pending.end(
			new Error('the node was stopped: what it had not answered is applied once or not at all'),
		);
		return this.#run.stop();
	}

	async #findPeers(): Promise<void> {
		this.#updateMembers();
		const {members, askForMembers} = this.#parts;
		const own = this.#state.members.find(({id}) => id === this.#parts.identity.id);
		if (own && own.address !== this.#options.address)
			throw new Error(
				`the cluster knows this node as ${own.address}: start it with that address, or with an empty directory and \`join\``,
			);
		if (members.length === 0) await this.#refuseOtherCluster();
		// It has joined, and stopped before it got the log.
		if (this.#state.members.length + members.length === 0) this.#setPeers(await askForMembers());
	}

	/**
	 * Rejects if nobody of the cluster of this directory answers, and another cluster does: where the node is told to join, or in place
	 * of most members. One member alone may have founded another cluster by mistake.
	 */
	async #refuseOtherCluster(): Promise<void> {
		const {address: own, directory, join: entries = [], tls} = this.#options;
		const members = this.#state.members.map(({address}) => address);
		const asked = [...new Set([...entries, ...members])].filter(address => address !== own);
		const clusters = await Promise.all(
			asked.map(address => clusterAt(address, this.#parts.key, tls?.ca ?? tls?.cert)),
		);
		if (clusters.includes(this.cluster)) return;
		const others = asked.filter((_, index) => clusters[index] !== undefined);
		if (others.length < majorityOf(members.length) && others.every(address => members.includes(address)))
			return;
		throw new Error(
			`${directory} belongs to another cluster than ${others.join(' and ')}: start this node with its own directory, or with an empty one and \`join\``,
		);
	}

	/** What comes in one turn of the event loop goes to the core together. */
	#flushSoon(): void {
		if (this.#isFlushScheduled) return;
		this.#isFlushScheduled = true;
		setImmediate(
			this.#run.guard(() => {
				this.#isFlushScheduled = false;
				this.#flush();
			}),
		);
	}

	#flush(): void {
		if (this.#newReads.length > 0) {
			const reads = this.#newReads;
			this.#newReads = [];
			this.#freshReads.begin(reads);
		}

		const requests = this.#pending.take();
		const sender = {node: this.#parts.identity.id, run: this.#storage.journal.run};
		if (requests.length > 0) this.#driver.propose(requests.map(request => ({...sender, ...request})));
	}

	#onHeartbeat(from: ReplicaId, deliveredSlot: Slot): void {
		this.#heartbeats.add(from, deliveredSlot);
		if (this.#replica.proposer.phase !== 'leading') return;
		const next = nextVotersOf(this.#state.members, this.#replica, this.#heartbeats.heard);
		if (next) this.#driver.changeVoters(next);
	}

	#onNodeMessage(from: ReplicaId, message: NodeMessage): void {
		const {type} = message;
		if (type === 'snapshotRequest') void this.#sendSnapshot(from, message);
		else if (type === 'snapshotPart') this.#fetcher.onPart(from, message);
		else if (type !== 'logHash') this.#freshReads.onMessage(from, message);
	}

	async #sendSnapshot(to: ReplicaId, request: SnapshotRequest): Promise<void> {
		try {
			const part = await this.#storage.snapshots.read(request);
			if (part && !this.#run.isStopped) this.#run.transport.send(to, [part]);
		} catch (error) {
			this.#run.fail(error);
		}
	}

	#apply(decisions: ReadonlyArray<Decision<Request>>): void {
		const {id} = this.#parts.identity;
		const {run} = this.#storage.journal;
		for (const {slot, value} of decisions) {
			// A snapshot of a peer may have it already.
			if (slot <= this.#state.appliedSlot) continue;
			this.#state.apply(slot, value, ({node, run: itsRun, sequence}, outcome) => {
				if (node === id && itsRun === run) this.#pending.answer(sequence, outcome);
			});
		}

		this.#onStateChange();
	}

	#onStateChange(): void {
		this.#updateMembers();
		this.#freshReads.check();
		if (this.#pending.hasUnsent) this.#flushSoon();
	}

	/** Machines have come or gone, if the log says so. */
	#updateMembers(): void {
		const {members} = this.#state;
		if (members === this.#knownMembers || members.length === 0) return;
		this.#knownMembers = members;
		this.#setPeers(members);
		const {id: self} = this.#parts.identity;
		const own = members.find(({id}) => id === self);
		// A new member may not have read yet that it is one.
		if ((own && !own.isLeaving) || self >= this.#state.nextId) return;
		const error = new Error(`${this.#options.address} was removed from its cluster`);
		this.#pending.end(error);
		if (!own) queueMicrotask(() => this.#run.fail(error));
	}

	#setPeers(members: readonly Member[]): void {
		// New storage at the address of a member that has lost its own.
		const isReplaced = ({id, address}: Member) =>
			members.some(other => other.address === address && other.id > id);
		this.#run.peers.setReplicas(
			members.filter(member => !isReplaced(member)).map(this.#placeOf),
			this.#state.nextId,
		);
	}

	readonly #placeOf = ({id, address}: Member) => {
		const {tls} = this.#options;
		const certificate = tls?.ca ?? tls?.cert;
		const {host, port} = parseAddress(address);
		return {id, host, port, bind: host, ...(certificate !== undefined && {certificate})};
	};

	/** How many bytes of journal lead to the next snapshot. A large state is not written for every few commands. */
	get #snapshotBytes(): number {
		const {snapshotBytes = defaultSnapshotBytes} = this.#options;
		return Math.max(snapshotBytes, Math.min(this.#storage.snapshots.latestBytes, 2 * defaultSnapshotBytes));
	}

	/** The state of a peer that has more of the log. */
	#install(slot: Slot, content: string): void {
		if (slot <= this.#state.appliedSlot) return;
		this.#state.restore(content);
		const {identity} = this.#parts;
		const outcomes = this.#state.outcomesFor(identity.id, this.#storage.journal.run);
		for (const [sequence, outcome] of outcomes) this.#pending.answer(sequence, outcome);
		this.#compact(content);
		this.#onStateChange();
	}

	/** Lets the journal begin with this state. It is durable before the core drops what it covers, and votes stay (rule R8). */
	#compact(content: string): void {
		const {journal, snapshots} = this.#storage;
		const {appliedSlot, configuration} = this.#state;
		this.#isCompacting = true;
		const compact = async () => {
			const start = await snapshots.write(appliedSlot, content);
			await journal.readyToRotate();
			if (this.#run.isStopped) return;
			this.#driver.compact(appliedSlot, configuration);
			await journal.rotate({start, entries: this.#replica.toEntries()});
			await snapshots.removeOthers(start);
			this.#isCompacting = false;
		};
		this.#compaction = this.#compaction.then(compact).catch(error => this.#run.fail(error));
	}

	#onFatal(cause: Error): void {
		const error = toNodeError(cause);
		this.#pending.end(error);
		const {
			onStop = thrown => {
				throw thrown;
			},
		} = this.#options;
		void this.#run
			.stop()
			.catch(() => {})
			.then(() => setImmediate(onStop, error));
	}
}
