import type {Outcome} from './node-state.ts';
import type {Change, NodeRequest} from './requests.ts';
import {CommandError} from './types.ts';

type Waiter = {readonly resolve: (outcome: Outcome) => void; readonly reject: (error: Error) => void};
type UnsentRequest = Pick<NodeRequest, 'sequence' | 'change'>;

/** Tracks this node's requests until their outcomes are known. */
export class PendingRequests {
	readonly #onAdded: () => void;
	/** The callers waiting for an outcome, by sequence number. */
	readonly #waiting = new Map<number, Waiter>();
	#lastSequence = 0;
	/** Requests that have not been proposed yet. */
	#unsent: UnsentRequest[] = [];
	/** The error with which all requests are rejected; undefined until `end` is called. */
	#endError: Error | undefined;

	/** `onAdded` is called whenever `take` has a new request to return. */
	constructor(onAdded: () => void) {
		this.#onAdded = onAdded;
	}

	/** Queues a request, and resolves with its result. Rejects with a CommandError if the command fails. */
	add(change: Change): Promise<unknown> {
		if (this.#endError) return Promise.reject(this.#endError);
		const sequence = ++this.#lastSequence;
		return new Promise((resolve, reject) => {
			this.#waiting.set(sequence, {
				resolve: outcome => {
					if ('error' in outcome) reject(new CommandError(outcome.error));
					else resolve(outcome.result === undefined ? undefined : JSON.parse(outcome.result));
				},
				reject,
			});
			this.#unsent.push({sequence, change});
			this.#onAdded();
		});
	}

	get hasUnsent(): boolean {
		return this.#unsent.length > 0;
	}

	/** Dequeues the unsent requests, each with the sequence number up to which all outcomes are known. */
	take(): ReadonlyArray<UnsentRequest & Pick<NodeRequest, 'answered'>> {
		const unsent = this.#unsent;
		this.#unsent = [];
		const [oldest = 1] = this.#waiting.keys();
		return unsent.map(({sequence, change}) => ({sequence, change, answered: oldest - 1}));
	}

	/** Requeues requests that the core has rejected because its queue was full. */
	requeue(requests: readonly UnsentRequest[]): void {
		this.#unsent.unshift(...requests);
	}

	answer(sequence: number, outcome: Outcome): void {
		this.#waiting.get(sequence)?.resolve(outcome);
		this.#waiting.delete(sequence);
	}

	/** Rejects all pending and future requests. */
	end(error: Error): void {
		this.#endError ??= error;
		for (const {reject} of this.#waiting.values()) reject(this.#endError);
		this.#waiting.clear();
	}
}
