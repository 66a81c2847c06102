import {LatencyHistogram} from './latency-histogram.ts';
import {
	initialIntervalMs,
	type Latency,
	type LoadMetrics,
	type LoadProgress,
	latencyBucketsMs,
	type RequestTiming,
} from './load-metrics.ts';

/**
 * The maximum number of intervals. At the limit, adjacent pairs are merged, so the chart always covers the
 * whole run.
 */
const maxIntervals = 480;

/** Collects throughput and latency metrics. All times must come from the clock that times the operations. */
export class LoadMeter {
	readonly #startedAt: number;
	readonly #bucketCounts = Array.from({length: latencyBucketsMs.length + 1}, () => 0);
	readonly #latencies = new LatencyHistogram();
	#acknowledged = 0;
	#unknown = 0;
	#failed = 0;
	#intervalMs = initialIntervalMs;
	#intervalCounts: number[] = [];
	#lastAckAt: number;
	#longestPause: LoadMetrics['longestPause'] = null;

	constructor(startedAt: number) {
		this.#startedAt = startedAt;
		this.#lastAckAt = startedAt;
	}

	add({start, end, status}: RequestTiming): void {
		if (end === null) {
			if (status === 'failed') this.#failed++;
			else this.#unknown++;
			return;
		}

		this.#acknowledged++;
		this.#recordLatency(end - start);
		const index = this.#intervalAt(end);
		while (this.#intervalCounts.length <= index) this.#intervalCounts.push(0);
		this.#intervalCounts[index]!++;
		const durationMs = end - this.#lastAckAt;
		if (durationMs > (this.#longestPause?.durationMs ?? 0))
			this.#longestPause = {durationMs, startedAfterMs: this.#lastAckAt - this.#startedAt};
		this.#lastAckAt = Math.max(this.#lastAckAt, end);
	}

	/** The time of the last acknowledgement, or of the start. */
	get lastAckAt(): number {
		return this.#lastAckAt;
	}

	metricsAt(now: number, progress: LoadProgress | null = null): LoadMetrics {
		// The current interval has no rate yet.
		const full = this.#intervalAt(now);
		const rates = Array.from({length: full}, (_, index) => this.#rate(this.#intervalCounts[index] ?? 0, 1));
		const recent = Math.max(1, Math.min(full, Math.round(1000 / this.#intervalMs)));
		const count = this.#intervalCounts
			.slice(Math.max(0, full - recent), full)
			.reduce((sum, each) => sum + each, 0);
		return {
			acknowledged: this.#acknowledged,
			unknown: this.#unknown,
			failed: this.#failed,
			rates,
			intervalMs: this.#intervalMs,
			currentRate: this.#rate(count, recent),
			latency: this.#latency(),
			longestPause: this.#longestPause,
			elapsedMs: Math.max(0, now - this.#startedAt),
			sinceLastAckMs: Math.max(0, now - this.#lastAckAt),
			progress,
		};
	}

	#rate(count: number, intervals: number): number {
		return Math.round((count * 1000) / (intervals * this.#intervalMs));
	}

	#intervalAt(time: number): number {
		let index = Math.max(0, Math.floor((time - this.#startedAt) / this.#intervalMs));
		while (index >= maxIntervals) {
			const halves = this.#intervalCounts;
			this.#intervalCounts = Array.from(
				{length: Math.ceil(halves.length / 2)},
				(_, pair) => halves[2 * pair]! + (halves[2 * pair + 1] ?? 0),
			);
			this.#intervalMs *= 2;
			index = Math.floor(index / 2);
		}

		return index;
	}

	#recordLatency(ms: number): void {
		const bucket = latencyBucketsMs.findIndex(limitMs => ms <= limitMs);
		const index = bucket === -1 ? latencyBucketsMs.length : bucket;
		this.#bucketCounts[index] = this.#bucketCounts[index]! + 1;
		this.#latencies.record(ms);
	}

	#latency(): Latency {
		const quantile = (share: number) => this.#latencies.quantile(share) ?? 0;
		return {
			p50: quantile(0.5),
			p95: quantile(0.95),
			p99: quantile(0.99),
			max: quantile(1),
			counts: [...this.#bucketCounts],
		};
	}
}
