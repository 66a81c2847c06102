import type {ReplicaOptions} from './types.ts';

type NumericOption = Exclude<keyof ReplicaOptions, 'id' | 'storageId' | 'skipSlots'>;

const isCount = (value: number) => Number.isSafeInteger(value) && value >= 0;

/** Throws a TypeError that names the first invalid option. Timeouts and limits may be infinite. */
export function checkReplicaOptions(options: ReplicaOptions): void {
	const {heartbeatTicks, id, skipSlots, storageId} = options;
	if (!isCount(id)) throw new TypeError('`id` must be a non-negative integer');
	if (typeof storageId !== 'string') throw new TypeError('`storageId` must be a string');
	const minimums: Record<NumericOption, number> = {
		heartbeatTicks: 0,
		suspicionTimeoutTicks: 0,
		staggerTicks: 2 * heartbeatTicks + 2,
		holeTimeoutTicks: 0,
		skipHoldTicks: 0,
		windowSlots: 1,
		batchRequests: 1,
		batchBytes: 1,
		retainBytes: 0,
		backlogBytes: 1,
		queueRequests: 1,
	};
	for (const [name, minimum] of Object.entries(minimums)) {
		const value = options[name as NumericOption];
		const isValid = typeof value === 'number' && value >= minimum;
		if (!isValid) throw new TypeError(`\`${name}\` must be a number of at least ${minimum}`);
	}

	// The queue would exceed a fractional limit, which violates an invariant.
	if (options.queueRequests % 1 > 0) throw new TypeError('`queueRequests` must be an integer or Infinity');
	if (!Array.isArray(skipSlots) || !skipSlots.every(isCount))
		throw new TypeError('`skipSlots` must be an array of slots');
}
