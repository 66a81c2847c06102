import type {Change, SessionRequest} from '../requests.ts';
import type {Outcome} from './outcome.ts';

/** Limits the total size of a session's results, which are part of every snapshot. */
const maxResultBytes = 4_194_304;

/** The serializable form of a session, as stored in snapshots. */
export type SessionContent = {
	readonly run: number;
	readonly applied: number;
	readonly early: ReadonlyArray<readonly [sequence: number, Change]>;
	readonly outcomes: ReadonlyArray<readonly [sequence: number, Outcome]>;
};

/**
 * Orders and deduplicates the requests from one run of a node. Requests are retransmitted when a connection
 * breaks, so the log may hold them twice or out of order. The sender's window bounds both maps.
 */
export class NodeSession {
	readonly run: number;
	/** The outcomes that the node may not have received yet, by sequence number, in order. */
	readonly outcomes: Map<number, Outcome>;
	/** All requests up to this sequence number are applied. */
	#applied: number;
	/** Requests that were decided out of order, and are waiting for an earlier one. */
	readonly #early: Map<number, Change>;
	#resultBytes = 0;

	constructor({run, applied = 0, early, outcomes}: Pick<SessionContent, 'run'> & Partial<SessionContent>) {
		this.run = run;
		this.outcomes = new Map(outcomes);
		for (const outcome of this.outcomes.values()) this.#resultBytes += resultBytesOf(outcome);
		this.#applied = applied;
		this.#early = new Map(early);
	}

	get content(): SessionContent {
		return {run: this.run, applied: this.#applied, early: [...this.#early], outcomes: [...this.outcomes]};
	}

	/** Returns true if this request has been decided before. */
	has(sequence: number): boolean {
		return sequence <= this.#applied || this.#early.has(sequence);
	}

	/** Adds a new request, and calls `apply` for every request that no longer waits for an earlier one. */
	add(request: SessionRequest, apply: (sequence: number, change: Change) => Outcome): void {
		for (const [sequence, outcome] of this.outcomes) {
			if (sequence > request.answered) break;
			this.outcomes.delete(sequence);
			this.#resultBytes -= resultBytesOf(outcome);
		}

		this.#early.set(request.sequence, request.change);
		while (this.#early.has(this.#applied + 1)) {
			const sequence = ++this.#applied;
			this.#keep(sequence, apply(sequence, this.#early.get(sequence)!));
			this.#early.delete(sequence);
		}
	}

	/** Keeps an outcome for the submitting node, which may catch up from a snapshot instead of applying it. */
	#keep(sequence: number, outcome: Outcome): void {
		const fits = this.#resultBytes + resultBytesOf(outcome) <= maxResultBytes;
		this.outcomes.set(sequence, fits ? outcome : resultNotKept);
		if (fits) this.#resultBytes += resultBytesOf(outcome);
	}
}

const resultNotKept: Outcome = {
	code: 'RESULT_LOST',
	message: 'the command was applied while this node was behind, and its result was too large to keep',
};

const resultBytesOf = (outcome: Outcome): number => ('result' in outcome ? outcome.size : 0);
