import {setImmediate as turn} from 'node:timers/promises';
import {encodeValue} from '../../source/chat/protocol/value-codec.ts';
import type {JournalEntry, Request, Value} from '../../source/chat/state/types.ts';
import type {Configuration, ReplicaId, ReplicaOptions, Slot, View} from '../../source/consensus/index.ts';
import {noView} from '../../source/consensus/index.ts';
import type {StepObserver} from '../../source/replication/replica/driver.ts';
import {EventQueue, unitsPerTick} from '../../source/simulation/event-queue.ts';
import {Random} from '../../source/simulation/random.ts';
import {type CoveragePoint, CoverageTracker} from './coverage.ts';
import type {FaultInjector} from './fault-injector.ts';
import {type FaultProfile, noFaults} from './fault-kinds.ts';
import {InvariantChecker} from './invariant-checker.ts';
import {SimulatedNetwork} from './network.ts';
import {Node, storageIdOf} from './node.ts';
import type {SimulatedClient} from './simulated-client.ts';
import {Trace} from './trace.ts';

export type StepObserverFactory = (
	options: ReplicaOptions,
	entries: readonly JournalEntry[],
	snapshot: {readonly slot: Slot; readonly configuration: Configuration},
) => StepObserver<Request>;

/** The options that all replicas of a simulation share. */
export type Settings = Omit<ReplicaOptions, 'id' | 'storageId' | 'skipSlots'>;

export const defaultSettings: Settings = {
	heartbeatTicks: 3,
	suspicionTimeoutTicks: 12,
	staggerTicks: 8,
	holeTimeoutTicks: 12,
	skipHoldTicks: 60,
	windowSlots: 8,
	batchRequests: 8,
	batchBytes: 2000,
	queueRequests: 64,
	retainBytes: 0,
	backlogBytes: 1_000_000,
};

/** Time of day at the start, in Unix milliseconds. */
const startTimeMs = 1_790_000_000_000;

/** A whole cluster with its clients, network, disks and clocks, in one thread and from one seed. */
export class Simulation {
	readonly random: Random;
	readonly eventQueue = new EventQueue();
	readonly trace = new Trace(() => this.clock);
	/** Called when a run of a replica starts; the observer sees every step of its core. */
	createObserver: StepObserverFactory | undefined;
	readonly checker: InvariantChecker;
	readonly replicas: number;
	readonly ids: readonly ReplicaId[];
	/** Slot 1: the first voters, with which the journals are created. */
	readonly firstValue: Value;
	/** Replicas that get a vote for the storage that they use, as soon as they are ready. */
	readonly candidates = new Set<ReplicaId>();
	readonly nodes: readonly Node[];
	readonly network: SimulatedNetwork;
	readonly clients = new Map<string, SimulatedClient>();
	readonly options: Settings;
	/** Sessions that a chat keeps. */
	readonly maxSessions: number;
	faults: FaultProfile;
	/** False if the storage of a replica may have something to do before the next event. */
	isSettled = false;
	/** Requests that were rejected as `busy`. */
	rejectedCount = 0;
	/** Messages and requests that reached a replica, and sudden faults. */
	eventCount = 0;
	/** How often each coverage point was reached and each fault occurred. */
	readonly coverage = new Map<string, number>();
	readonly coverageTracker = new CoverageTracker(this);
	/** Runs that started from an older copy of the storage. */
	readonly olderCopyRuns = new Set<number>();
	#runCount = 0;
	#error: Error | undefined;

	constructor(
		seed: number,
		replicas: number,
		faults: FaultProfile = noFaults,
		options: Partial<Settings & {sessions: number}> = {},
	) {
		this.random = new Random(seed);
		this.replicas = replicas;
		this.ids = Array.from({length: replicas}, (_, id) => id);
		this.faults = faults;
		const {sessions = 100, ...others} = options;
		this.maxSessions = sessions;
		this.options = {...defaultSettings, ...others};
		const voters = this.ids.map(id => ({id, storageId: storageIdOf(id, 0)}));
		this.firstValue = {at: 0, requests: [], next: {epoch: 0, voters}};
		this.checker = new InvariantChecker(this.firstValue.next!);
		this.checker.decided.set(1, encodeValue(this.firstValue));
		this.network = new SimulatedNetwork(this);
		this.nodes = this.ids.map(id => new Node(this, id));
	}

	/** Starts all replicas. Replica 0 skips the slots in `skip`. */
	start(skip: readonly number[] = []): this {
		this.nodes[0]!.skipSlots = skip;
		for (const node of this.nodes) node.start();
		return this;
	}

	nextRunNumber(): number {
		return ++this.#runCount;
	}

	/** Simulated time in ticks, for the trace. */
	get clock(): string {
		return (this.eventQueue.now / unitsPerTick).toFixed(1).padStart(7);
	}

	timeOfDay(id: ReplicaId): number {
		return startTimeMs + this.eventQueue.now + this.nodes[id]!.clockSkewMs;
	}

	get highestView(): View {
		return Math.max(...this.nodes.map(({replica}) => replica?.view ?? noView));
	}

	/** The replica that leads the highest view. */
	get leader(): ReplicaId | undefined {
		const {highestView} = this;
		return this.ids.find(id => {
			const {replica} = this.nodes[id]!;
			return replica?.view === highestView && replica.proposer.phase === 'leading';
		});
	}

	cover(
		situation: CoveragePoint | `fault: ${string}` | `a client was told ${string}` | `a crash ${string}`,
	): void {
		this.coverage.set(situation, (this.coverage.get(situation) ?? 0) + 1);
	}

	/** Sends a request of a client to a replica, which drops it while it is down. */
	submit(id: ReplicaId, request: Request): void {
		this.eventQueue.schedule(this.random.between(1, 3), () => this.nodes[id]!.submit(request));
	}

	/** Peers notice the closed connection after the last messages, if those can reach them at all. */
	crash(id: ReplicaId, isNoticed = true, ...powerCut: Parameters<Node['crash']>): void {
		if (!this.nodes[id]!.currentRun) return;
		this.nodes[id]!.crash(...powerCut);
		if (!isNoticed) return;
		for (const peer of this.ids) {
			if (peer === id || this.network.cutLinks.has(`${id}>${peer}`)) continue;
			this.eventQueue.schedule(this.random.between(8, 15), () => this.nodes[peer]!.onDisconnected(id));
		}
	}

	/** Runs the simulation for `duration` units, with the faults of `faultInjector` if there is one. */
	async advance(duration: number, faultInjector?: FaultInjector): Promise<void> {
		const end = this.eventQueue.now + duration;
		await this.settle();
		while (this.eventQueue.runNext(end)) {
			// Most events write nothing.
			if (!this.isSettled) await this.settle();
			if (faultInjector?.onEvent()) await this.settle();
		}

		this.eventQueue.now = end;
	}

	/** Waits for everything that takes no simulated time: promises of the storage, and starts. */
	async settle(): Promise<void> {
		this.isSettled = true;
		do {
			await turn();
			if (this.#error) throw this.#error;
		} while (this.nodes.some(({currentRun}) => currentRun && !currentRun.replica));
	}

	/** Ends the simulation with an error that occurred in a callback of the storage. */
	fail(error: Error): void {
		this.#error ??= error;
	}
}
