import type {Slot} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import type {MessageRange} from '../../model/protocol/events.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import type {ReplicaConnection} from '../connection/connection.ts';
import {type ReadPart, readParts} from './log-reads.ts';

/** A client that connects within this time counts as having started with its first connection. */
const promptMs = 1000;
/**
 * How far the leader's clock may be ahead of the connected replica's before its messages count as misdated.
 */
const maxAheadMs = 1000;
const searchPageMessages = 100;

type FreshStartOptions = {
	readonly clock: Pick<Clock, 'now'>;
	readonly read: ReadPart;
	/** Returns whether a session id is one of this client's. */
	readonly isOwnSession: (id: string) => boolean;
	/** Called once, when `newPartOf` can be used. No message up to the position `after` is new. */
	readonly onReady: (after: number) => void;
};

/**
 * Tells the messages that were decided before a client's start from the new ones.
 *
 * The first connection gives a lower bound: the end of the chat at a replica that may lag. A linearizable
 * read gives an upper bound, as does the client's own first message. In an outage or a hole, that bound comes
 * late, and may cover new messages too, so a message between the bounds is new if it was stamped while the
 * client waited. If no replica was reached at first, the lower bound is late as well, and moves back over
 * such messages.
 */
export class FreshStart {
	readonly #options: FreshStartOptions;
	/** The start, on the client's monotonic clock. */
	readonly #startedAt: number;
	/**
	 * `searching` means that the lower bound is being moved back, and `open` that a new message has been seen.
	 */
	#state: 'waiting' | 'searching' | 'ready' | 'open' = 'waiting';
	/** The lower bound; null until the first connection. */
	#first: {readonly end: number; readonly isLate: boolean} | null = null;
	/** The upper bounds, which are infinite until they are known. */
	#confirmedSlot: Slot = Number.POSITIVE_INFINITY;
	#firstOwnPosition = Number.POSITIVE_INFINITY;
	/** When the first upper bound became known, on the client's monotonic clock; null until then. */
	#boundedAt: number | null = null;
	/** See `ReplicaConnection.clockOffsetMs`. */
	#clockOffsetMs = 0;

	constructor(options: FreshStartOptions) {
		this.#options = options;
		this.#startedAt = options.clock.now();
	}

	/**
	 * Asks a new connection for the upper bound. `end` is the position of the last message, as far as is known.
	 */
	onConnected(connection: ReplicaConnection, end: number): void {
		this.#first ??= {end, isLate: this.#options.clock.now() - this.#startedAt > promptMs};
		if (this.#boundedAt !== null) return;
		this.#clockOffsetMs = connection.clockOffsetMs;
		connection.confirm();
	}

	onConfirmed(slot: Slot): void {
		this.#confirmedSlot = Math.min(this.#confirmedSlot, slot);
		this.#onBounded();
	}

	/**
	 * Records the position of one of the client's own messages, which follows everything decided before the
	 * start.
	 */
	onAcknowledged(position: number): void {
		this.#firstOwnPosition = Math.min(this.#firstOwnPosition, position);
		this.#onBounded();
	}

	/** Becomes ready if both bounds are known. Call it periodically, so that a failed search is repeated. */
	check(): void {
		if (this.#state !== 'waiting' || this.#first === null || this.#boundedAt === null) return;
		if (!this.#first.isLate) {
			this.#becomeReady(this.#first.end);
			return;
		}

		this.#state = 'searching';
		this.#findLastOld(this.#first.end).then(
			position => this.#becomeReady(position),
			() => {
				this.#state = 'waiting';
			},
		);
	}

	/** Returns the new part of the subscription's next range, or null if it has none. */
	newPartOf(range: MessageRange): MessageRange | null {
		if (this.#state === 'open') return range;
		const index = range.messages.findIndex(message => this.#isNew(message));
		if (index === -1) return null;
		this.#state = 'open';
		const messages = range.messages.slice(index);
		return {after: messages[0]!.position - 1, end: range.end, messages};
	}

	#onBounded(): void {
		this.#boundedAt ??= this.#options.clock.now();
		this.check();
	}

	#becomeReady(after: number): void {
		this.#state = 'ready';
		this.#options.onReady(after);
	}

	/**
	 * Returns the position of the last old message up to `end` that the user can read, or 0 if there is none.
	 */
	async #findLastOld(end: number): Promise<number> {
		if (end === 0) return 0;
		const wanted = {after: 0, before: end + 1, by: -1, limit: searchPageMessages} as const;
		for await (const {messages} of readParts(this.#options.read, wanted)) {
			const old = messages.findLast(message => !this.#isNew(message));
			if (old) return old.position;
		}

		return 0;
	}

	#isNew({at, client, position, slot}: ChatMessage): boolean {
		if (slot > this.#confirmedSlot || position >= this.#firstOwnPosition) return true;
		// A message can arrive before its acknowledgement.
		if (this.#options.isOwnSession(client)) return true;
		const stampedAt = at - this.#clockOffsetMs;
		return stampedAt > this.#startedAt && stampedAt <= this.#boundedAt! + maxAheadMs;
	}
}
