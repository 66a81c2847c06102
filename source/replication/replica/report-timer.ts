import type {ClusterConfig} from '../../chat/cluster.ts';

/** Between two reports to the other replicas. */
const intervalMs = 1000;
/** The same while there is nothing new to say. */
const quietIntervalMs = 5000;

export type ReportTimingOptions = Pick<ClusterConfig, 'electionTimeoutMs'> & {
	readonly hasNews: () => boolean;
	readonly send: () => void;
};

/** Has no timer of its own, so that an idle replica and its peers are woken once for a report and a heartbeat. */
export class ReportTiming {
	readonly #options: ReportTimingOptions;
	#sentAtMs = performance.now();

	constructor(options: ReportTimingOptions) {
		this.#options = options;
	}

	/** When `sendWhenDue` must be called. */
	get dueInMs(): number {
		const {hasNews, electionTimeoutMs} = this.#options;
		// Otherwise only the reports show often enough that this replica runs: see `PeerConnection.isWithOther`.
		const hasFrequentHeartbeats = electionTimeoutMs <= 3 * intervalMs;
		const isQuiet = hasFrequentHeartbeats && !hasNews();
		return this.#sentAtMs + (isQuiet ? quietIntervalMs : intervalMs) - performance.now();
	}

	sendWhenDue(): void {
		if (this.dueInMs > 0) return;
		this.#sentAtMs = performance.now();
		this.#options.send();
	}
}
