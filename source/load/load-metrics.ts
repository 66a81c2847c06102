import type {View} from '../consensus/index.ts';
import type {Operation} from './operation-log.ts';

/** Latencies of all acknowledged messages, in milliseconds; 0 if there are none. */
export type Latency = {
	readonly p50: number;
	readonly p95: number;
	readonly p99: number;
	readonly max: number;
	/** The count in each bucket of `latencyBucketsMs`, and last of those above the highest bound. */
	readonly counts: readonly number[];
};

/** The start and end time of a request, on the same clock. `end` is null unless it was acknowledged. */
export type RequestTiming = Pick<Operation, 'start' | 'end' | 'status'>;

/** The current state of the clients of a running load. */
export type LoadProgress = {
	readonly view: View | null;
	/** Human-readable state of the first connection. */
	readonly description: string;
	readonly inFlight: number;
	/** The number of completed messages that were sent more than once. */
	readonly retried: number;
};

export type LoadMetrics = {
	readonly acknowledged: number;
	readonly unknown: number;
	readonly failed: number;
	/** Acknowledged messages per second, for each interval of `intervalMs` since the start. */
	readonly rates: readonly number[];
	readonly intervalMs: number;
	readonly currentRate: number;
	readonly latency: Latency;
	/** The longest gap that ended with an acknowledgement; null before the first one. */
	readonly longestPause: {readonly durationMs: number; readonly startedAfterMs: number} | null;
	readonly elapsedMs: number;
	/** Time since the last acknowledgement, or since the start. */
	readonly sinceLastAckMs: number;
	readonly progress: LoadProgress | null;
};

export const latencyBucketsMs = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 2000] as const;
/** Initial length of an interval of `rates`. */
export const initialIntervalMs = 250;

/** Metrics of a load that has not started. */
export const emptyMetrics: LoadMetrics = {
	acknowledged: 0,
	unknown: 0,
	failed: 0,
	rates: [],
	intervalMs: initialIntervalMs,
	currentRate: 0,
	latency: {
		p50: 0,
		p95: 0,
		p99: 0,
		max: 0,
		counts: Array.from({length: latencyBucketsMs.length + 1}, () => 0),
	},
	longestPause: null,
	elapsedMs: 0,
	sinceLastAckMs: 0,
	progress: null,
};
