/** The intervals between reports to the peers: normally, and while there is nothing new to report. */
const intervalMs = 1000;
const quietIntervalMs = 5000;

type ReportTimerOptions = {
	/** Returns monotonic time in milliseconds. */
	now(): number;
	readonly electionTimeoutMs: number;
	hasNews(): boolean;
	send(): void;
};

/**
 * Decides when a replica reports to its peers. It has no timer of its own, so that an idle replica wakes only
 * once for a report and a heartbeat.
 */
export class ReportTimer {
	readonly #options: ReportTimerOptions;
	#sentAtMs: number;

	constructor(options: ReportTimerOptions) {
		this.#options = options;
		this.#sentAtMs = options.now();
	}

	/** Milliseconds until `sendIfDue` has something to do. */
	get dueInMs(): number {
		const {electionTimeoutMs, hasNews, now} = this.#options;
		// If heartbeats are infrequent, reports must serve as the liveness signal; see `isConnectedToOtherRun`.
		const hasFrequentHeartbeats = electionTimeoutMs <= 3 * intervalMs;
		const isQuiet = hasFrequentHeartbeats && !hasNews();
		return this.#sentAtMs + (isQuiet ? quietIntervalMs : intervalMs) - now();
	}

	sendIfDue(): void {
		if (this.dueInMs > 0) return;
		this.#sentAtMs = this.#options.now();
		this.#options.send();
	}
}
