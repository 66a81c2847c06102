import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {ChatMessage, Destination} from '../../model/state/types.ts';

/** A message submitted by this user, with its delivery state. */
export type PendingMessage = {
	readonly key: number;
	readonly client: string;
	/**
	 * The sequence number, or null until the message is sent. Together with `client`, it identifies the
	 * message.
	 */
	readonly sequence: number | null;
	readonly nick: string;
	readonly text: string;
	readonly target?: Destination | undefined;
	readonly state:
		| 'queued' // not sent: no connection, or an earlier message of the session is not acknowledged
		| 'sent'
		| 'retried' // sent more than once with the same sequence, so it is applied at most once
		| 'decided' // acknowledged: its position is final
		| 'failed'; // refused, withdrawn or unknown: see `reason`
	/** The replicas that the message was most recently sent to, oldest first. */
	readonly replicas: readonly ReplicaId[];
	readonly retries: number;
	/** When the message was submitted, in Unix milliseconds. */
	readonly sinceMs: number;
	/** When the result arrived, in Unix milliseconds. */
	readonly completedAt?: number;
	readonly position?: number;
	readonly slot?: Slot;
	readonly reason?: string;
	/** True if the outcome is unknown: the message is marked as failed, but may be in the log. */
	readonly isUnknown?: boolean;
};

const keptReplicas = 4;

export type OutboxLink = {readonly remove: (key: number) => void};

type Options = Record<'publishNow' | 'notifyNow', () => void> & {
	readonly clock: Clock;
	readonly outbox: OutboxLink | undefined;
	readonly keptCompleted: number;
};

/** The delivery states of the user's own messages. None is removed before it is complete. */
export class PendingMessages {
	readonly #options: Options;
	#lastKey = 0;
	readonly #pending = new Map<number, PendingMessage>();
	/** The keys of the completed messages in `#pending` by their state, in the order of their completion. */
	readonly #completed = {decided: new Set<number>(), failed: new Set<number>()};

	constructor(options: Options) {
		this.#options = options;
	}

	list(): readonly PendingMessage[] {
		return [...this.#pending.values()];
	}

	add(
		client: string,
		nick: string,
		text: string,
		target?: Destination,
		sinceMs = this.#options.clock.time(),
	): number {
		const key = ++this.#lastKey;
		this.#pending.set(key, {
			key,
			client,
			sequence: null,
			nick,
			text,
			target,
			state: 'queued',
			replicas: [],
			retries: 0,
			sinceMs,
		});
		this.#options.publishNow();
		return key;
	}

	markSent(
		key: number,
		{client, sequence}: Pick<ChatMessage, 'client' | 'sequence'>,
		replica: ReplicaId,
	): void {
		const pending = this.#pending.get(key);
		if (pending === undefined) return;
		const isFirst = pending.replicas.length === 0;
		this.#pending.set(key, {
			...pending,
			client,
			sequence,
			state: isFirst ? 'sent' : 'retried',
			replicas: [...pending.replicas, replica].slice(-keptReplicas),
			retries: isFirst ? 0 : pending.retries + 1,
		});
		this.#options.notifyNow();
	}

	complete(
		key: number,
		change: Partial<Pick<PendingMessage, 'position' | 'slot' | 'reason' | 'isUnknown'>> & {
			state: 'decided' | 'failed';
		},
	): void {
		const pending = this.#pending.get(key);
		if (pending === undefined) return;
		this.#pending.set(key, {...pending, ...change, completedAt: this.#options.clock.time()});
		// Limit each state separately, so that decided messages never evict failed ones that the user may want to
		// resend. Those in an outbox must stay until they are forgotten.
		const isLimited = change.state === 'decided' || this.#options.outbox === undefined;
		// Evict the oldest result, not the oldest message, whose result may be too new for any snapshot.
		const alike = this.#completed[change.state].add(key);
		if (isLimited && alike.size > this.#options.keptCompleted) this.#remove(alike.values().next().value!);
		this.#options.notifyNow();
	}

	#remove(key: number): void {
		this.#pending.delete(key);
		this.#completed.decided.delete(key);
		this.#completed.failed.delete(key);
	}

	/** Removes a completed message from the list. */
	forget(key: number): void {
		const pending = this.#pending.get(key);
		if (pending?.completedAt === undefined) return;
		this.#remove(key);
		this.#options.outbox?.remove(key);
		this.#options.publishNow();
	}
}
