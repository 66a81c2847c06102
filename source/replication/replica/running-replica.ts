import {messageOf} from '../../common/errors.ts';
import type {
	Configuration,
	Heartbeat,
	JournalEntry,
	ProtocolEvent,
	ReplicaId,
	Slot,
} from '../../consensus/index.ts';
import {Replica} from '../../consensus/index.ts';
import {writeAtomically} from '../disk/disk.ts';
import {releasedError, releaseMarkerPath} from '../disk/release-marker.ts';
import type {Cancel} from '../environment.ts';
import type {Journal} from '../journal/journal.ts';
import {type JournalLengths, olderCopyError} from '../journal/journal-lengths.ts';
import {DecisionTimer} from '../latency/decision-timer.ts';
import type {Durations} from '../latency/histogram.ts';
import {PeerTimings} from '../latency/peer-timings.ts';
import type {SlowSync} from '../latency/sync-timer.ts';
import {BusyLinks} from '../peers/busy-links.ts';
import {FlowControl} from '../peers/flow-control.ts';
import {MessageBatching} from '../peers/message-batching.ts';
import {NetworkFaults} from '../peers/network-faults.ts';
import {PeerTransport} from '../peers/peer-transport.ts';
import {RetransmissionLimiter} from '../peers/retransmission-limiter.ts';
import {toCoreOptions} from '../settings.ts';
import type {Guard, ReplicaSet, StateMachine, TransferChannel} from '../state-machine.ts';
import type {LibraryMessage, LogHash, PeerMessage, Probe, Receipt, Tagged} from '../wire/messages.ts';
import {isLibraryMessage} from '../wire/messages.ts';
import {createPacketCodec} from '../wire/packet-codec.ts';
import type {PeerReport} from '../wire/peer-events.ts';
import {Checkpoints} from './checkpoints.ts';
import {ClusterClock} from './cluster-clock.ts';
import {type Divergence, DivergenceDetector} from './divergence-detector.ts';
import {type DriverCallbacks, ReplicaDriver} from './driver.ts';
import type {FileKeeper} from './file-keeper.ts';
import {HandOver} from './hand-over.ts';
import type {Lifecycle} from './lifecycle.ts';
import {LinearizableReads} from './linearizable-reads.ts';
import {ResultRecorder} from './replay-check.ts';
import type {ReplicaSetup} from './replica-setup.ts';
import {ReportTimer} from './report-timer.ts';
import {TickTimer} from './tick-timer.ts';
import {type Verdicts, writeVerdict} from './verdicts.ts';
import {VersionPolicy} from './version-policy.ts';
import {VoterPolicy} from './voter-policy.ts';

/** Hooks through which an application observes its replica. An exception in a hook stops the replica. */
export type ReplicaObserver<Command> = {
	/** Called with protocol events, such as view changes, for logging and monitoring. */
	onEvents?(events: readonly ProtocolEvent[]): void;
	/** Called with proposed commands that were dropped because the queue was full. */
	onRejected?(commands: readonly Command[]): void;
	/** Called when a peer's heartbeat arrives, before the core handles it. */
	onHeartbeat?(from: ReplicaId, heartbeat: Heartbeat): void;
	onPeerReport?(peer: ReplicaId, report: PeerReport): void;
	/**
	 * Called with the milliseconds by which this replica's clock is ahead of the cluster's when it becomes an
	 * outlier, and with 0 when it agrees again.
	 */
	onClockDifference?(differenceMs: number): void;
	/** Called when this replica's disk has become slow or much slower, and with null when that has ended. */
	onSlowSync?(sync: SlowSync | null): void;
	onReplicaSet?(): void;
	/** Called about once a second, when the replica reports to its peers; less often while it is idle. */
	onReport?(): void;
	/** Called whenever the replica wakes up, so that periodic work needs no timer of its own. */
	onWake?(): void;
	/** Returns how long an idle replica may sleep before it must call `onWake`, in milliseconds. */
	wakeInMs?(): number;
	/** Closes the application's connections when the replica stops. The files are still open. */
	close?(): Promise<void>;
};

/** A state machine, and the checkpoint at which it was opened. It may have replayed later slots since. */
export type OpenMachine<Machine> = {
	readonly machine: Machine;
	readonly checkpoint: {readonly slot: Slot; readonly configuration: Configuration};
};

/** The latencies that a replica has measured since it started. */
export type ReplicaLatency = {
	/** The time to write and sync each journal record. */
	readonly syncs: Durations;
	/** The time from proposing each command on this replica to delivering its decision. */
	readonly decisions: Durations;
	/** The latest round-trip time to each connected peer, in milliseconds. */
	readonly roundTripsMs: ReadonlyMap<ReplicaId, number>;
};

/** The state that `startReplica` has recovered from disk. */
type Recovered<Command, Machine> = OpenMachine<Machine> & {
	readonly lifecycle: Lifecycle;
	readonly journal: Journal<Command>;
	readonly lengths: JournalLengths;
	readonly files: FileKeeper;
	readonly entries: readonly JournalEntry<Command>[];
};

/**
 * The run loop of a replica. It connects the consensus core with the journal, the peers, the clock and the
 * state machine. Created by `startReplica`; once it has stopped, its methods have no effect.
 *
 * A replica passes through three stages, and never returns to an earlier one:
 *
 * 1. It recovers until it clears `#earlyEvents` or stops. The state machine applies decisions and the core
 *    may write to the journal, but the tick timer has not started, and protocol events are delayed.
 *    `#replicaSet` is undefined until `connect`, so an intermediate replica set in the replayed journal
 *    cannot release the replica.
 * 2. It runs. Timers, the peers' messages and completed writes reach the core through `guard`, which first
 *    delivers the ticks that an idle core has slept through, and turns an exception into a failure.
 * 3. It has stopped once `isStopped` is true: after `stop` or a failure, and already while a verdict is being
 *    written. Guarded callbacks then do nothing, so a write that completes late sends no vote.
 *
 * `stop` waits for the checkpoint in progress, the release marker and the verdict, and then for the last
 * writes of the state machine and the journal. It unlocks the directory last, so that no successor opens a
 * file that is still being written.
 */
export class RunningReplica<
	Command,
	Transfer extends Tagged,
	Machine extends StateMachine<Command, Transfer>,
> {
	readonly machine: Machine;
	/** The consensus core. Read its state freely, but change it only through the methods of this class. */
	readonly core: Replica<Command>;
	readonly peers: PeerTransport<PeerMessage<Command, Transfer>>;
	readonly voters: VoterPolicy<Command>;
	readonly versions: VersionPolicy<Command>;
	readonly clusterClock: ClusterClock;
	/** Injected message loss and isolation; see also `isolate`, `skip` and `heal`. */
	readonly faults: NetworkFaults<PeerMessage<Command, Transfer>>;
	/** The state machine's side of state transfers. */
	readonly transfers: TransferChannel<Transfer>;
	readonly #setup: ReplicaSetup<Command, Transfer>;
	readonly #lifecycle: Lifecycle;
	readonly #journal: Journal<Command>;
	readonly #files: FileKeeper;
	readonly #batching: MessageBatching<PeerMessage<Command, Transfer>>;
	readonly #handOver: HandOver<PeerMessage<Command, Transfer>>;
	readonly #flowControl: FlowControl<Command, LibraryMessage | Transfer>;
	readonly #retransmissions: RetransmissionLimiter<Command>;
	readonly #busyLinks: BusyLinks<Command>;
	readonly #driver: ReplicaDriver<Command, LibraryMessage | Transfer>;
	readonly #checkpoints: Checkpoints<Command>;
	readonly #reads: LinearizableReads<Command>;
	readonly #divergence: DivergenceDetector;
	readonly #results: ResultRecorder | undefined;
	readonly #reportTimer: ReportTimer;
	readonly #tickTimer: TickTimer;
	readonly #decisionTimer: DecisionTimer;
	readonly #peerTimings: PeerTimings;
	/** The slow sync that the peers and observers were last told about. */
	#slowSync: SlowSync | null = null;
	readonly #observers: ReplicaObserver<Command>[] = [];
	/** The events of the recovery, queued until observers have been added. Undefined once the loop runs. */
	#earlyEvents: ProtocolEvent[] | undefined = [];
	#replicaSet: ReplicaSet | undefined;
	/** The pending write of the release marker; set when the cluster releases this replica. Never rejects. */
	#releasing: Promise<void> | undefined;
	/** The pending write of a verdict. Never rejects. */
	#writingVerdict: Promise<void> | undefined;
	#stopping: Promise<void> | undefined;

	/** Creates the replica and synchronously applies the decisions in the journal. */
	constructor(setup: ReplicaSetup<Command, Transfer>, recovered: Recovered<Command, Machine>) {
		const {environment, identity, protocol, settings, skipSlots = []} = setup;
		const {checkpoint, entries, journal, lengths, lifecycle, machine} = recovered;
		const {clock} = environment;
		const {id, storageId} = identity;
		this.#setup = setup;
		this.#lifecycle = lifecycle;
		this.#journal = journal;
		this.#files = recovered.files;
		this.machine = machine;
		this.clusterClock = new ClusterClock({
			wallClock: clock.time,
			steadyClock: clock.now,
			sleptMs: setup.sleptMs ?? (() => 0),
		});

		const coreOptions = {...toCoreOptions(settings), id, storageId, skipSlots};
		const core = new Replica(coreOptions, protocol.commands, entries, checkpoint);
		this.core = core;
		this.#decisionTimer = new DecisionTimer({now: clock.now, isPending: key => core.requests.has(key)});
		this.#peerTimings = new PeerTimings(id, clock.now);

		// Outgoing messages pass through flow control, batching, the hand-over filter and fault injection.
		this.peers = this.#createTransport(lengths);
		this.faults = new NetworkFaults({
			random: environment.random,
			receive: (from, messages) => this.#receive(from, messages),
			disconnected: peer => this.#driver.onDisconnected(peer),
		});
		this.#handOver = new HandOver(machine, this.faults.wrap(this.peers), () => this.peers.ids);
		this.#batching = new MessageBatching(this.#handOver, () => this.#twoPeers);
		this.#busyLinks = new BusyLinks({
			commands: protocol.commands,
			heartbeatMs: settings.heartbeatMs,
			now: clock.now,
			progress: () => `${core.view} ${core.learner.deliveredSlot}`,
			send: (to, receipt) => this.#batching.send(to, [receipt]),
			onBusy: this.guard((peer, direction, ms) =>
				this.#driver.onLinkBusy(peer, direction, Math.round(ms / settings.tickMs)),
			),
		});
		this.#flowControl = new FlowControl(this.#batching, protocol.commands, clock.now, peer =>
			this.#busyLinks.isReceivingFrom(peer),
		);
		this.#retransmissions = new RetransmissionLimiter({
			self: id,
			commands: protocol.commands,
			now: clock.now,
			isBehind: () => this.voters.isBehind,
			peers: () => this.peers.ids,
			send: (to, probe) => this.#batching.send(to, [probe]),
		});
		this.transfers = this.#createTransferChannel();

		this.voters = new VoterPolicy({
			core,
			clock,
			electionTimeoutMs: settings.electionTimeoutMs,
			replicaSet: () => machine.replicaSet,
			storageIdOf: peer => this.peers.senderOf(peer)?.storageId,
			changeVoters: next => this.changeVoters(next),
		});
		this.versions = new VersionPolicy({
			versioning: setup.versioning,
			core,
			machine,
			voters: this.voters,
			reportedBy: peer => this.peers.supportedVersionOf(peer),
			propose: request => this.propose([request]),
			log: setup.log,
		});
		this.#reads = new LinearizableReads({
			core,
			clock: {now: clock.now, defer: run => clock.defer(this.guard(run))},
			machine,
			storageIdOf: peer => this.peers.senderOf(peer)?.storageId,
			transport: this.#batching,
		});
		this.#divergence = new DivergenceDetector({
			machine,
			voters: () => core.voters.configuration.voters,
			storageIdOf: peer => this.peers.senderOf(peer)?.storageId,
			onDivergence: divergence => this.#onDivergence(divergence),
			log: setup.log,
		});
		this.#checkpoints = new Checkpoints({
			machine,
			journal,
			lifecycle,
			files: this.#files,
			compact: (point, rotate) => this.#input(() => this.#driver.compact(point, rotate)),
		});
		this.#results =
			setup.replayDiffers &&
			new ResultRecorder({
				disk: environment.disk,
				directory: setup.directory.path,
				journal,
				machine,
				lifecycle,
			});
		this.#reportTimer = new ReportTimer({
			now: clock.now,
			electionTimeoutMs: settings.electionTimeoutMs,
			hasNews: () => core.nextDueTick === 1 || !this.#divergence.hasReportedAll || this.#slowSync !== null,
			send: () => this.#report(),
		});
		this.#tickTimer = new TickTimer({
			tickMs: settings.tickMs,
			now: clock.now,
			schedule: (run, ms) => clock.schedule(this.guard(run), ms),
			tick: () => {
				this.#driver.tick();
				this.#batching.tick();
				journal.syncs.tick(settings.tickMs);
			},
			nextDueTick: () => this.#ticksUntilWake(),
			onDue: () => this.#onWake(),
		});
		this.#driver = new ReplicaDriver(
			core,
			{
				append: (written, done) => {
					journal.append(written, this.guard(done));
					this.#results?.onJournaled(core.learner.deliveredSlot);
				},
				defer: written => {
					journal.defer(written);
					this.#results?.onJournaled(core.learner.deliveredSlot);
				},
			},
			this.#flowControl,
			this.#createDriverCallbacks(),
			() => this.clusterClock.now(),
			setup.traceCore?.(coreOptions, entries, checkpoint),
		);
	}

	/** True after `stop` or a failure: nothing is sent or acknowledged any more. */
	get isStopped(): boolean {
		return this.#lifecycle.isStopped;
	}

	/**
	 * Resolves with the error that has stopped the replica for good, such as a disk failure, a broken
	 * invariant or its release from the cluster. Call `stop` then to close its files. Stays pending after a
	 * normal stop.
	 */
	get failure(): Promise<Error> {
		return this.#lifecycle.failure;
	}

	get latency(): ReplicaLatency {
		const roundTrips = [...this.#peerTimings.roundTripsMs].filter(([peer]) => this.peers.senderOf(peer));
		return {
			syncs: this.#journal.syncs.histogram.durations,
			decisions: this.#decisionTimer.histogram.durations,
			roundTripsMs: new Map(roundTrips),
		};
	}

	/** Returns the evidence that the disk of this replica or of a peer is slow, or null if there is none. */
	slowSyncOf(id: ReplicaId): SlowSync | null {
		return id === this.core.options.id ? this.#slowSync : this.#peerTimings.slowSyncOf(id);
	}

	/** Adds an observer. Observers are called in the order in which they were added. */
	observe(observer: ReplicaObserver<Command>): void {
		this.#observers.push(observer);
	}

	/**
	 * Proposes commands, and retries them until they are decided or obsolete. Returns those that are already
	 * obsolete. A command may be decided in two slots, so the state machine must deduplicate.
	 */
	propose(commands: readonly Command[]): readonly Command[] {
		if (this.isStopped) return [];
		const obsolete = this.#input(() => this.#driver.propose(commands));
		const last = commands.findLast(command => !this.machine.isObsolete(command));
		if (last !== undefined)
			this.#decisionTimer.onProposed(
				this.#setup.protocol.commands.keyOf(last),
				commands.length - obsolete.length,
			);
		return obsolete;
	}

	/**
	 * Linearizable read: calls `done` once the state machine has applied everything that any replica had
	 * acknowledged before this call. Waits indefinitely without a quorum.
	 */
	read(done: () => void): Cancel {
		return this.#reads.add(done);
	}

	/** Takes a checkpoint now, or after the one in progress. */
	requestCheckpoint(): void {
		this.#checkpoints.request();
	}

	/** On the leader, proposes the voters of the next epoch, bypassing the checks in `VoterPolicy`. */
	changeVoters(next: Configuration): void {
		this.guard(() => this.#driver.changeVoters(next))();
	}

	/**
	 * Bootstraps a cluster whose only voter is this replica, with these commands in its first slot. The caller
	 * must make sure that no other replica has a log or bootstraps one. Like every decision, the slot is
	 * durable before the replica sends anything in the new epoch.
	 */
	found(requests: readonly Command[]): void {
		const {id, storageId} = this.core.options;
		const first = {at: 0, requests, next: {epoch: 0, voters: [{id, storageId}]}};
		this.guard(() =>
			this.#driver.receive(id, [{type: 'logEntries', fromSlot: 1, values: [first], deliveredSlot: 1}]),
		)();
	}

	/** Fault injection: makes the leader skip this slot, leaving a hole. */
	skip(slot: Slot): void {
		this.guard(() => this.#driver.skip(slot))();
	}

	/** Fault injection: drops all messages to and from peers. */
	isolate(): void {
		this.faults.isolate();
		this.voters.forgetPeers();
	}

	/** Ends all injected faults. */
	heal(): void {
		this.guard(() => {
			this.faults.heal();
			this.#driver.heal();
		})();
	}

	/** Like `MachineContext.guard`, and first delivers the ticks that an idle core has slept through. */
	readonly guard: Guard = run => this.#lifecycle.guard((...args) => this.#input(() => run(...args)));

	/** Stops the replica permanently, and resolves `failure` with the error. */
	fail(error: unknown): void {
		this.#lifecycle.fail(error);
	}

	/** Closes connections and files, and unlocks the directory. Rejects if the last writes fail. */
	stop(): Promise<void> {
		this.#lifecycle.isStopped = true;
		this.#stopping ??= this.#close();
		return this.#stopping;
	}

	/** Listens for peers, and starts the loop on the next turn. Only `startReplica` calls this. */
	async connect(): Promise<void> {
		this.#results?.onJournaled(this.core.learner.deliveredSlot);
		this.#updateReplicaSet();
		await this.peers.listen();
		this.#setup.environment.clock.defer(
			this.guard(() => {
				const events = this.#earlyEvents ?? [];
				this.#earlyEvents = undefined;
				if (events.length > 0) this.#onEvents(events);
				this.peers.start();
				this.#tickTimer.start();
			}),
		);
	}

	#createTransport(journalLengths: JournalLengths): PeerTransport<PeerMessage<Command, Transfer>> {
		const {directory, environment, identity, protocol, settings, versioning} = this.#setup;
		return new PeerTransport({
			environment,
			id: identity.id,
			storageId: identity.storageId,
			peers: this.#setup.peers,
			cluster: {cluster: identity.cluster, rules: protocol.rules},
			secret: this.#setup.secret,
			version: protocol.version,
			oldestVersion: protocol.oldestVersion,
			logVersion: () => (versioning.isProtocolVersion ? this.machine.logVersion : {version: 0, slot: 0}),
			supportedVersion: versioning.supportedVersion,
			founding: () => this.machine.founding ?? null,
			packets: createPacketCodec(protocol),
			// A new leader proposes a whole window at once, which must not be mistaken for a slow consumer.
			maxBurstBytes: 4 * settings.windowSlots * settings.batchBytes,
			journalLengths,
			durableRecords: () => this.#journal.durableRecords,
			timings: () => this.#peerTimings.report(this.#slowSync),
			onBytes: this.#lifecycle.guard((peer, count) => {
				if (!this.faults.isIsolated) this.#busyLinks.onBytes(peer, count);
			}),
			onSideEvent: peer => this.#busyLinks.reset(peer),
			onMessages: this.guard((from, messages) => {
				this.#busyLinks.onMessages(from, messages);
				this.faults.receive(from, messages);
			}),
			onReport: this.guard((peer, report) => {
				this.#busyLinks.reset(peer);
				this.clusterClock.updatePeer(peer, report.time);
				this.#peerTimings.onReport(peer, report.timings);
				for (const observer of this.#observers) observer.onPeerReport?.(peer, report);
			}),
			onDisconnected: this.guard(peer => this.faults.disconnected(peer)),
			onStorageLost: peer =>
				this.#failForGood('outdated', {peer}, olderCopyError(directory.path, identity.id, peer)),
			onReleased: () => this.#release(),
			onProblem: this.#setup.onPeerProblem,
			onRefused: this.#setup.onRefused,
			log: this.#setup.log,
		});
	}

	#createTransferChannel(): TransferChannel<Transfer> {
		const flowControl = this.#flowControl;
		return {
			send: (to, message) => flowControl.send(to, [message]),
			pageBytes: (to, offset) =>
				this.#handOver.departed.includes(to) ? 0 : flowControl.pageBytes(to, offset),
			sendPage: (to, message, page) => flowControl.sendPage(to, message, page),
			leader: () => this.core.leader,
			onProgress: () => this.#driver.onFetchProgress(),
			onComplete: () => this.#checkpoints.request(),
			onMismatch: peer => this.#divergence.record(peer, this.machine.appliedSlot, false),
		};
	}

	#createDriverCallbacks(): DriverCallbacks<Command, LibraryMessage | Transfer> {
		const {core, machine} = this;
		return {
			apply: decisions => {
				this.#decisionTimer.onDelivered();
				// Skip the decisions that a state transfer has already covered.
				const missing = decisions.filter(({slot}) => slot > machine.appliedSlot);
				if (missing.length === 0) return;
				machine.apply(missing);
				this.#onStateChanged();
			},
			isObsolete: command => machine.isObsolete(command),
			keyOf: this.#setup.protocol.commands.keyOf,
			reject: commands => {
				for (const observer of this.#observers) observer.onRejected?.(commands);
			},
			fetchState: peer => {
				const isInstalling = this.#checkpoints.isRunning && machine.appliedSlot > core.learner.deliveredSlot;
				if (!isInstalling) machine.fetchState(peer);
			},
			onPeerMessage: (from, message) => this.#onPeerMessage(from, message),
			onEvents: events => this.#onEvents(events),
			filterMessages: messages => this.#retransmissions.filter(messages),
		};
	}

	/**
	 * Runs an operation that feeds the core, after delivering any ticks that an idle core has slept through.
	 */
	#input<Result>(run: () => Result): Result {
		this.#tickTimer.beforeInput();
		const result = run();
		this.#tickTimer.afterInput();
		return result;
	}

	#receive(from: ReplicaId, messages: readonly PeerMessage<Command, Transfer>[]): void {
		const {nextDueTick} = this.core;
		// A replica that has diverged must not apply or answer anything more, not even the rest of this packet.
		for (const message of messages) if (isLogHash(message)) this.#divergence.onHash(from, message);
		if (this.isStopped) return;
		for (const message of messages) {
			this.#flowControl.onMessage(from, message);
			if (!isHeartbeat(message)) continue;
			this.voters.onHeartbeat(from, message.deliveredSlot);
			for (const observer of this.#observers) observer.onHeartbeat?.(from, message);
		}

		this.#batching.onMessages(from, messages);
		this.#driver.receive(from, messages);
		// An idle follower is woken by the leader's heartbeats, and does its periodic work then.
		if (!this.isStopped && this.core.nextDueTick > nextDueTick) this.#onWake();
	}

	#onPeerMessage(from: ReplicaId, message: LibraryMessage | Transfer): void {
		if (!isLibraryMessage(message)) {
			this.machine.onTransfer(from, message);
			this.#onStateChanged();
		} else if (isProbe(message)) this.#retransmissions.onProbe(from, message);
		else if (isReceipt(message)) this.#busyLinks.onReceipt(from, message);
		else if (!isLogHash(message)) this.#reads.onMessage(from, message);
	}

	#onEvents(events: readonly ProtocolEvent[]): void {
		if (this.#earlyEvents) for (const event of events) this.#earlyEvents.push(event);
		else for (const observer of this.#observers) observer.onEvents?.(events);
	}

	#onStateChanged(): void {
		// During journal replay, skip the intermediate replica sets; only the last one matters.
		if (this.#replicaSet) this.#updateReplicaSet();
		this.#reads.check();
	}

	#updateReplicaSet(): void {
		const {replicaSet} = this.machine;
		if (replicaSet === this.#replicaSet) return;
		this.#replicaSet = replicaSet;
		this.peers.setReplicas(replicaSet);
		this.clusterClock.retainPeers(replicaSet.peers.map(({id}) => id));
		for (const observer of this.#observers) observer.onReplicaSet?.();
		if (this.peers.isReleased(this.core.options.id)) this.#release();
	}

	#onDivergence(divergence: Divergence): void {
		const error = this.#setup.diverged(divergence);
		// A tie is no verdict: it also stops the intact half, which must be able to start again.
		if (divergence.isTie) this.fail(error);
		else this.#failForGood('diverged', divergence, error);
	}

	/** Stops at once, but reports the error, which may end the process, only when the verdict is durable. */
	#failForGood<Kind extends keyof Verdicts>(kind: Kind, evidence: Verdicts[Kind], error: Error): void {
		if (this.isStopped) return;
		const {directory, environment, log} = this.#setup;
		this.#writingVerdict = writeVerdict(environment.disk, directory.path, kind, evidence).catch(cause =>
			log(`cannot mark ${directory.path} as ${kind}: ${messageOf(cause)}; do not start it again`, 'warn'),
		);
		this.#lifecycle.failWith(this.#writingVerdict.then(() => error));
	}

	/** Records the release durably, and only then stops with the error that reports it (rule R13). */
	#release(): void {
		if (this.isStopped) return;
		const {directory, environment, identity} = this.#setup;
		this.#releasing ??= writeAtomically(releaseMarkerPath(directory.path), '', environment.disk).then(
			() => this.fail(releasedError(identity.id)),
			this.#lifecycle.fail,
		);
	}

	/** The other two replicas, if there are exactly three and every connected one is a voter. */
	get #twoPeers(): readonly ReplicaId[] | undefined {
		const {voters} = this.core.voters.configuration;
		if (voters.length !== 3 || this.machine.replicaSet.peers.length !== 3) return undefined;
		if (voters.some(({id, storageId}) => (this.peers.senderOf(id)?.storageId ?? storageId) !== storageId))
			return undefined;
		return voters.map(({id}) => id).filter(id => id !== this.core.options.id);
	}

	/** Returns 1 while the replica is busy, and otherwise the number of ticks for which it may sleep. */
	#ticksUntilWake(): number {
		const {nextDueTick} = this.core;
		if (nextDueTick === 1) return 1;
		let ms = Math.min(this.#reportTimer.dueInMs, this.#reads.dueInMs);
		for (const observer of this.#observers) ms = Math.min(ms, observer.wakeInMs?.() ?? ms);
		return Math.max(1, Math.min(Math.ceil(ms / this.#setup.settings.tickMs), nextDueTick));
	}

	#onWake(): void {
		this.#updateReplicaSet();
		this.#reportSlowSync();
		for (const observer of this.#observers) observer.onWake?.();
		if (this.#handOver.departed.length > 0) this.voters.confirmHandOver();
		this.#reads.repeatIfDue();
		if (this.#needsCheckpoint && !this.#checkpoints.isRunning) this.#checkpoints.request();
		else this.#checkpoints.takeIfDue();
		this.#reportTimer.sendIfDue();
	}

	/**
	 * True if the core or the journal needs a checkpoint. A fragmented journal waits for a leader, by which
	 * time a peer has checked its length: the checkpoint's records could make an older copy look current.
	 */
	get #needsCheckpoint(): boolean {
		const {leader, learner} = this.core;
		return learner.isBacklogFull || (this.#journal.isFragmented && leader !== null);
	}

	#reportSlowSync(): void {
		const {slow} = this.#journal.syncs;
		if (slow === this.#slowSync) return;
		this.#slowSync = slow;
		this.peers.sendReport();
		for (const observer of this.#observers) observer.onSlowSync?.(slow);
	}

	#report(): void {
		this.#batching.broadcast(this.#divergence.report());
		const differenceMs = this.clusterClock.check();
		if (differenceMs !== undefined)
			for (const observer of this.#observers) observer.onClockDifference?.(differenceMs);
		for (const observer of this.#observers) observer.onReport?.();
		this.versions.raiseIfSupported();
		this.#results?.record();
		this.#files.check().catch(this.#lifecycle.fail);
		this.peers.sendReport();
	}

	async #close(): Promise<void> {
		// Retry failed copies now, because a sync may be waiting for one. Closing the files reports any error.
		this.#files.check().catch(() => {});
		// Close the peer transport first: that stops the listener, so clients fail over quickly.
		await Promise.all([this.peers.close(), ...this.#observers.map(observer => observer.close?.())]);
		await Promise.all([this.#checkpoints.close(), this.#releasing, this.#writingVerdict]);
		const results = await Promise.allSettled([this.machine.close()]);
		results.push(...(await Promise.allSettled([this.#journal.close()])));
		results.push(...(await Promise.allSettled([this.#results?.close()])));
		results.push(...(await Promise.allSettled([this.#files.close()])));
		await this.#setup.directory.unlock();
		for (const result of results) if (result.status === 'rejected') throw result.reason;
	}
}

const isLogHash = (message: Tagged): message is LogHash => message.type === 'logHash';
const isProbe = (message: Tagged): message is Probe => message.type === 'ping' || message.type === 'pong';
const isReceipt = (message: Tagged): message is Receipt => message.type === 'receipt';
const isHeartbeat = (message: Tagged): message is Heartbeat => message.type === 'heartbeat';
