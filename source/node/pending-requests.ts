import type {Cancel} from '../replication/index.ts';
import {onAbort} from './abort.ts';
import {abortedError, refusal} from './node-errors.ts';
import {type Change, type SessionRequest, sizeOfChange} from './requests.ts';
import {type Outcome, resultOf} from './state/outcome.ts';
import type {CommandOutcome} from './types.ts';

/**
 * The limit on the total size of in-flight requests; a larger request is sent alone. Heartbeats queue behind
 * requests, and even a 20 Mbit/s link carries this much in a tenth of a second.
 */
const windowBytes = 262_144;
/** The approximate memory overhead of a pending call, excluding its command. */
const overheadBytes = 1024;

type Call = {
	readonly change: Change;
	resolve(result: unknown): void;
	reject(error: unknown): void;
	readonly cancelAbort: Cancel;
};

type NumberedRequest = Omit<SessionRequest, 'node' | 'run'>;

/** Holds this node's requests until their outcomes are known, and applies backpressure. */
export class PendingRequests {
	readonly #maxBytes: number;
	/** The calls that have not been proposed yet, oldest first. They have no sequence number. */
	readonly #queued = new Set<Call>();
	/** The calls that were proposed, by sequence number. An aborted one stays until its outcome is known. */
	readonly #sent = new Map<number, Call>();
	/** The requests that the core has rejected because its queue was full. */
	#rejected: NumberedRequest[] = [];
	#lastSequence = 0;
	#bytes = 0;
	#sentBytes = 0;

	constructor(maxBytes: number) {
		this.#maxBytes = maxBytes;
	}

	/** True if `take` may have something to return. */
	get hasUnsent(): boolean {
		return this.#queued.size + this.#rejected.length > 0;
	}

	/** Queues a request, and resolves with its result. Rejects with a NodeError. */
	add(change: Change, signal?: AbortSignal): Promise<unknown> {
		return new Promise((resolve, reject) => {
			if (signal?.aborted) throw abortedError(signal, 'not applied');
			const bytes = this.#bytes + sizeOfChange(change) + overheadBytes;
			if (this.#bytes > 0 && bytes > this.#maxBytes)
				throw refusal(
					'QUEUE_FULL',
					`${this.#queued.size + this.#sent.size} commands are waiting on this node: wait for their results, or raise \`queueBytes\``,
				);
			const cancelAbort = onAbort(signal, () => {
				const wasQueued = this.#queued.delete(call);
				if (wasQueued) this.#release(call);
				reject(abortedError(signal!, wasQueued ? 'not applied' : 'unknown'));
			});
			const call = {change, resolve, reject, cancelAbort};
			this.#bytes = bytes;
			this.#queued.add(call);
		});
	}

	/** Returns the requests to propose now: the rejected ones, and as many new ones as the window allows. */
	take(): readonly NumberedRequest[] {
		const requests = this.#rejected;
		this.#rejected = [];
		// Outcomes arrive in order, so the unanswered requests are exactly the most recent ones.
		const answered = this.#lastSequence - this.#sent.size;
		for (const call of this.#queued) {
			const sentBytes = this.#sentBytes + sizeOfChange(call.change);
			if (this.#sent.size > 0 && sentBytes > windowBytes) break;
			const sequence = ++this.#lastSequence;
			this.#sentBytes = sentBytes;
			this.#queued.delete(call);
			this.#sent.set(sequence, call);
			requests.push({sequence, answered, change: call.change});
		}

		return requests;
	}

	/** Requeues requests that the core has rejected. */
	requeue(requests: readonly NumberedRequest[]): void {
		this.#rejected = this.#rejected.concat(requests);
	}

	answer(sequence: number, outcome: Outcome): void {
		const call = this.#sent.get(sequence);
		if (!call) return;
		this.#sent.delete(sequence);
		this.#sentBytes -= sizeOfChange(call.change);
		this.#release(call);
		try {
			call.resolve(resultOf(outcome));
		} catch (error) {
			call.reject(error);
		}
	}

	/** Rejects all calls. Nothing may be added afterwards. */
	rejectAll(errorFor: (outcome: CommandOutcome) => Error): void {
		const reject = (calls: Iterable<Call>, error: Error) => {
			for (const call of calls) {
				this.#release(call);
				call.reject(error);
			}
		};
		reject(this.#sent.values(), errorFor('unknown'));
		reject(this.#queued, errorFor('not applied'));
		this.#sent.clear();
		this.#queued.clear();
	}

	#release({change, cancelAbort}: Call): void {
		this.#bytes -= sizeOfChange(change) + overheadBytes;
		cancelAbort();
	}
}
