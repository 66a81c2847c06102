import type {Outcome} from './outcome.ts';
import type {Change, NodeRequest} from './requests.ts';

/** A session in a snapshot. */
export type SessionContent = {
	readonly run: number;
	readonly applied: number;
	readonly early: ReadonlyArray<readonly [sequence: number, Change]>;
	readonly outcomes: ReadonlyArray<readonly [sequence: number, Outcome]>;
};

/**
 * Orders and deduplicates the requests of one run of a node. The log may hold a request twice, or after a later
 * one, because requests are repeated when a connection breaks. The sender's window bounds both maps.
 */
export class NodeSession {
	readonly run: number;
	/** The outcomes that the node may not have received yet, by sequence number, in order. */
	readonly outcomes: Map<number, Outcome>;
	/** All requests up to this sequence number are applied. */
	#applied: number;
	/** The requests that are decided, and wait for an earlier one. */
	readonly #early: Map<number, Change>;

	constructor({run, applied = 0, early, outcomes}: Pick<SessionContent, 'run'> & Partial<SessionContent>) {
		this.run = run;
		this.outcomes = new Map(outcomes);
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
	add(request: NodeRequest, apply: (sequence: number, change: Change) => Outcome): void {
		for (const sequence of this.outcomes.keys()) {
			if (sequence > request.answered) break;
			this.outcomes.delete(sequence);
		}

		this.#early.set(request.sequence, request.change);
		while (this.#early.has(this.#applied + 1)) {
			const sequence = ++this.#applied;
			this.outcomes.set(sequence, apply(sequence, this.#early.get(sequence)!));
			this.#early.delete(sequence);
		}
	}
}
