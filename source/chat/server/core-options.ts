import type {ReplicaId, ReplicaOptions, Slot} from '../../consensus/index.ts';
import type {ClusterConfig} from '../cluster.ts';

/** Limit of the backlog, whatever `checkpointBytes` is: a smaller one would stop replicas for nothing. */
const minBacklogBytes = 8_388_608;

/** The options of the consensus core: durations in ticks instead of milliseconds. */
export function coreOptions(
	config: ClusterConfig,
	id: ReplicaId,
	storageId: string,
	skipSlots: readonly Slot[],
): ReplicaOptions {
	const ticks = (ms: number) => Math.max(1, Math.round(ms / config.tickMs));
	const {windowSlots, batchRequests, batchBytes, retainBytes, queueRequests} = config;
	return {
		id,
		storageId,
		heartbeatTicks: ticks(config.heartbeatMs),
		suspicionTimeoutTicks: ticks(config.electionTimeoutMs),
		staggerTicks: ticks(config.staggerMs),
		holeTimeoutTicks: config.holeTimeoutMs === 0 ? Number.POSITIVE_INFINITY : ticks(config.holeTimeoutMs),
		skipHoldTicks: ticks(config.skipHoldMs),
		windowSlots,
		batchRequests,
		batchBytes,
		retainBytes,
		// Twice as much as makes a snapshot due.
		backlogBytes: Math.max(minBacklogBytes, 2 * config.checkpointBytes),
		queueRequests,
		skipSlots,
	};
}
