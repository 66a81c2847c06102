import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {defaults} from '../../source/chat/model/configuration/cluster.ts';
import {encodeValue} from '../../source/chat/model/protocol/value-codec.ts';
import {createFoundingRequest} from '../../source/chat/model/state/log-version.ts';
import type {ApplyResult} from '../../source/chat/model/state/replicated-state.ts';
import type {ChatValue} from '../../source/chat/model/state/types.ts';
import type {EndpointLimits} from '../../source/chat/server/endpoint/limits.ts';
import type {ReplicaId, ReplicaOptions, Slot, View} from '../../source/consensus/index.ts';
import {noView} from '../../source/consensus/index.ts';
import type {Settings as LibrarySettings} from '../../source/replication/settings.ts';
import {type CoveragePoint, CoverageTracker} from './checkers/coverage.ts';
import {InvariantChecker} from './checkers/invariant-checker.ts';
import {type FaultProfile, noFaults} from './faults/fault-kinds.ts';
import {hostOf} from './faults/faulty-links.ts';
import {foundingId, storageIdOf} from './founding.ts';
import {ReplicaMachine} from './replica-machine.ts';
import {decodePacket} from './running-chat-replica.ts';
import type {SimulatedClient} from './simulated-client.ts';
import type {Crash} from './simulated-machine.ts';
import {tickMs} from './time-units.ts';
import {World} from './world.ts';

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

/** Overrides of the default simulation settings. */
export type SimulationOptions = Partial<Settings> & {
	/** The number of sessions that the chat keeps. */
	readonly sessions?: number;
	/** The replicas from 0 to `founders` - 1 start with a vote; the others join. Default: all. */
	readonly founders?: number;
	/** Whether anyone may read and write without an invitation. Default: true. */
	readonly open?: boolean;
	readonly writeBytesPerSecond?: number;
	readonly endpointLimits?: Partial<EndpointLimits>;
	/** See `InvariantChecker.checksClients`. Default: true. */
	readonly checksClients?: boolean;
};

/** A small segment size, so that a journal spans many segments. */
const segmentBytes = 2048;

/**
 * A deterministic, single-threaded simulation of a chat cluster with its clients, network, disks and clocks.
 */
export class Simulation extends World {
	/** Called with every line that a replica logs. */
	onLogLine: (id: ReplicaId, line: string, level: string) => void = () => {};
	/** Called whenever any replica applies a slot. */
	onApplied: (slot: Slot, value: ChatValue, result: ApplyResult) => void = () => {};
	readonly checker: InvariantChecker;
	readonly replicas: number;
	readonly founders: number;
	readonly options: Settings;
	/** The configuration that a replica reads when it starts. */
	cluster: ClusterConfig;
	readonly endpointLimits: Partial<EndpointLimits>;
	readonly machines: readonly ReplicaMachine[];
	readonly clients: SimulatedClient[] = [];
	readonly coverageTracker = new CoverageTracker(this);
	/** The replicas for which an administrator has requested `replace`. */
	readonly candidates = new Set<ReplicaId>();
	/**
	 * If false, leaders change the voters only on request, and accept client requests with any number of
	 * voters.
	 */
	hasVoterPolicy = true;
	/** The number of requests rejected as `busy`. */
	rejectedCount = 0;
	/** The number of messages that the replicas have sent. */
	sentCount = 0;
	#runCount = 0;

	constructor(
		seed: number,
		replicas: number,
		faults: FaultProfile = noFaults,
		options: SimulationOptions = {},
	) {
		super(seed, replicas, faults);
		const {
			sessions = 100,
			founders = replicas,
			open = true,
			writeBytesPerSecond = defaults.writeBytesPerSecond,
			endpointLimits = {},
			checksClients = true,
			...settings
		} = options;
		this.endpointLimits = endpointLimits;
		this.replicas = replicas;
		this.founders = founders;
		this.options = {...defaultSettings, ...settings};
		const addresses = this.ids.map(id => ({id, host: hostOf(id), port: 1, bind: hostOf(id)}));
		this.cluster = {
			...defaults,
			...toLibrarySettings(this.options),
			sessions,
			checkpointBytes: faults.checkpointBytes,
			f: (replicas - 1) / 2,
			replicas: addresses,
			// The fault 'voter change' shrinks the voters, which only a list that supersedes cluster.json permits.
			// The simulations of reconfiguration start from the file alone.
			listed: addresses,
			open,
			writeBytesPerSecond,
		};
		const voters = this.ids.slice(0, founders).map(id => ({id, storageId: storageIdOf(id, 0)}));
		const next = {epoch: 0, voters};
		this.checker = new InvariantChecker(next, checksClients);
		this.checker.decided.set(1, encodeValue({at: 0, requests: [createFoundingRequest(foundingId)], next}));
		this.machines = this.ids.map(id => new ReplicaMachine(this, id));
		this.links.onArrival = (from, to, packet) =>
			this.#onArrival(this.machines[from]!, this.machines[to]!, packet);
	}

	/** Starts all replicas. Replica 0 skips the slots in `skip`. */
	start(skip: readonly number[] = []): this {
		this.machines[0]!.skipSlots = skip;
		for (const machine of this.machines) machine.start();
		return this;
	}

	nextRunNumber(): number {
		return ++this.#runCount;
	}

	get highestView(): View {
		return Math.max(...this.machines.map(({core}) => core?.view ?? noView));
	}

	/** The replica that leads the highest view. */
	get leader(): ReplicaId | undefined {
		const {highestView} = this;
		return this.machines.find(({core}) => core?.view === highestView && core.proposer.phase === 'leading')
			?.id;
	}

	override cover(
		situation:
			| CoveragePoint
			| 'a majority of the voters lost its storage'
			| `fault: ${string}`
			| `a client received the status ${string}`
			| `a replica crashed ${string}`,
	): void {
		super.cover(situation);
	}

	/** Crashes a replica if it is running. */
	crash(id: ReplicaId, crash?: Crash): void {
		const machine = this.machines[id]!;
		if (machine.currentRun) machine.crash(crash);
	}

	#onArrival(from: ReplicaMachine, to: ReplicaMachine, packet: string): void {
		const receives = (one: ReplicaMachine, other: ReplicaMachine) =>
			one.core !== undefined && one.currentRun!.replica.peers.senderOf(other.id) !== undefined;
		if (to.isOlderCopy && receives(to, from)) this.checker.noOlderCopyIsAccepted(to.id, from.id);
		const rows = JSON.parse(packet);
		this.transfers.onRows(from.id, to.id, rows);
		this.coverageTracker.onReceived(to, decodePacket(rows));
	}
}

/** Converts the settings of a simulation, which count ticks, to those that a replica is started with. */
export function toLibrarySettings(settings: Settings): LibrarySettings {
	const {heartbeatTicks, suspicionTimeoutTicks, staggerTicks, holeTimeoutTicks, skipHoldTicks, ...limits} =
		settings;
	const toMs = (ticks: number) => (Number.isFinite(ticks) ? ticks * tickMs : 0);
	return {
		...limits,
		tickMs,
		heartbeatMs: toMs(heartbeatTicks),
		electionTimeoutMs: toMs(suspicionTimeoutTicks),
		staggerMs: toMs(staggerTicks),
		holeTimeoutMs: toMs(holeTimeoutTicks),
		skipHoldMs: toMs(skipHoldTicks),
		segmentBytes,
	};
}
