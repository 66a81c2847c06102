import type {ReplicaOptions} from '../consensus/index.ts';

/** Timeouts and limits of a replica. Durations are in milliseconds. */
export type Settings = {
	/** Length of one tick of the consensus core. */
	readonly tickMs: number;
	/** Interval between the heartbeats of a busy replica. */
	readonly heartbeatMs: number;
	/** How long the leader may be silent, or deliver nothing while work is pending, before it is suspected. */
	readonly electionTimeoutMs: number;
	/** Extra delay for each later candidate, so that only one campaigns at a time. */
	readonly staggerMs: number;
	/** How long a slot may stay undecided below decided ones before the leader is suspected; 0: forever. */
	readonly holeTimeoutMs: number;
	/** Like `holeTimeoutMs`, for a slot that the leader was told to skip. */
	readonly skipHoldMs: number;
	/** Number of slots that may be proposed beyond the last delivered one. */
	readonly windowSlots: number;
	/** Maximum number of commands in one slot. */
	readonly batchRequests: number;
	/** A slot that has reached this size takes no more commands. */
	readonly batchBytes: number;
	/** Size of the log that stays in memory after a checkpoint, for lagging replicas. */
	readonly retainBytes: number;
	/** Log growth after a checkpoint beyond which the replica stops voting until the next one. */
	readonly backlogBytes: number;
	/** Number of queued commands at which further ones are rejected. */
	readonly queueRequests: number;
	/** Size of a journal segment. Each one is filled with zeros before it is used. */
	readonly segmentBytes: number;
};

/** Settings for a network whose round trips take less than 50 ms. */
export const defaultSettings: Settings = {
	tickMs: 10,
	heartbeatMs: 100,
	electionTimeoutMs: 1000,
	staggerMs: 250,
	holeTimeoutMs: 3000,
	skipHoldMs: 60_000,
	windowSlots: 64,
	batchRequests: 1000,
	batchBytes: 131_072,
	retainBytes: 33_554_432,
	backlogBytes: 67_108_864,
	queueRequests: 20_000,
	segmentBytes: 8_388_608,
};

/** Converts settings to options of the consensus core, which counts ticks instead of milliseconds. */
export function toCoreOptions(settings: Settings): Omit<ReplicaOptions, 'id' | 'storageId' | 'skipSlots'> {
	const ticks = (ms: number) => Math.max(1, Math.round(ms / settings.tickMs));
	const ticksOrNever = (ms: number) => (ms === 0 ? Number.POSITIVE_INFINITY : ticks(ms));
	return {
		heartbeatTicks: ticks(settings.heartbeatMs),
		suspicionTimeoutTicks: ticks(settings.electionTimeoutMs),
		staggerTicks: ticks(settings.staggerMs),
		holeTimeoutTicks: ticksOrNever(settings.holeTimeoutMs),
		skipHoldTicks: ticksOrNever(settings.skipHoldMs),
		windowSlots: settings.windowSlots,
		batchRequests: settings.batchRequests,
		batchBytes: settings.batchBytes,
		retainBytes: settings.retainBytes,
		backlogBytes: settings.backlogBytes,
		queueRequests: settings.queueRequests,
	};
}
