import type {View} from '../consensus/index.ts';

/** Latencies of all acknowledged messages, in milliseconds; 0 if there are none. */
export type Latency = {
	readonly p50: number;
	readonly p95: number;
	readonly p99: number;
	readonly max: number;
	/** Number of latencies up to `latencyBucketsMs[index]`; the last bucket counts the longer ones. */
	readonly counts: readonly number[];
};

/** Submission and result of a message, on one clock. `end` is null unless it was acknowledged. */
export type RequestTiming = {
	readonly start: number;
	readonly end: number | null;
	readonly status: 'ok' | 'unknown' | 'failed';
};

/** What the clients of a load know now. */
export type LoadProgress = {
	readonly view: View | null;
	/** State of the first connection, for people. */
	readonly description: string;
	readonly inFlight: number;
	/** Messages with a result that were sent more than once. */
	readonly retried: number;
};

export type LoadMetrics = {
	readonly acknowledged: number;
	readonly unknown: number;
	readonly failed: number;
	/** Acknowledged messages per second in each interval of `intervalMs`, from the start on. */
	readonly rates: readonly number[];
	readonly intervalMs: number;
	readonly currentRate: number;
	readonly latency: Latency;
	/** The longest finished time without an acknowledgement. */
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
