import type {MessagePage, MessageRange} from '../protocol/events.ts';

/** Begins after a position, with the last `last` messages, or with the next message. */
export type SubscriptionStart = {readonly after: number} | {readonly last: number} | 'now';

export type SubscriptionOptions = {
	readonly from: SubscriptionStart;
	/** In milliseconds. */
	readonly now: () => number;
	readonly subscribe: (after: number, hasLoads: boolean) => void;
	/** New messages, each once and in order. Each range follows the one before. */
	readonly onMessages: (range: MessageRange) => void;
};

/**
 * Follows the chat across replicas. Messages may arrive twice, out of order or
 * not at all; each one is passed on once and in order. After a gap the missing
 * messages are requested again.
 */
export class Subscription {
	readonly #options: SubscriptionOptions;
	/** Position of the last message passed on; null before the first connection. */
	#position: number | null = null;
	/** New messages were requested. */
	#isRequesting = false;
	/** When something was requested or received. */
	#activeAt = 0;
	#hasLoads = false;

	constructor(options: SubscriptionOptions) {
		this.#options = options;
		if (typeof options.from === 'object' && 'after' in options.from) this.#position = options.from.after;
	}

	get isRequesting(): boolean {
		return this.#isRequesting;
	}

	get position(): number {
		return this.#position ?? 0;
	}

	/** From now on, messages of loads come, too. */
	addLoads(): void {
		if (this.#hasLoads) return;
		this.#hasLoads = true;
		if (this.#position !== null) this.resubscribe();
	}

	/** Continues at another replica, whose last message has position `end`. */
	onConnected(end: number): void {
		if (this.#position === null) {
			const {from} = this.#options;
			const last = typeof from === 'object' && 'last' in from ? from.last : 0;
			this.#position = Math.max(0, end - last);
		}

		this.resubscribe();
	}

	onMessages({isLive, ...range}: MessagePage): void {
		if (this.#position === null) return;
		this.#activeAt = this.#options.now();
		const isNew = range.end > this.#position;
		if (isNew && range.after > this.#position) {
			// The response to a pending request will contain these again.
			if (!this.#isRequesting) this.resubscribe();
			return;
		}

		if (isNew) {
			const after = this.#position;
			this.#position = range.end;
			this.#options.onMessages(rangeAfter(range, after));
		}

		if (isLive) this.#isRequesting = false;
		// The replica sends only one page of history per request.
		else if (isNew) this.resubscribe();
	}

	/** Requests messages again that are late or were lost, up to `lastPosition`. */
	check(lastPosition: number, timeoutMs: number): void {
		if (this.#options.now() - this.#activeAt <= timeoutMs) return;
		if (this.#isRequesting || this.position < lastPosition) this.resubscribe();
	}

	/** Repeats the request, from the last message on. */
	resubscribe(): void {
		this.#isRequesting = true;
		this.#activeAt = this.#options.now();
		this.#options.subscribe(this.#position!, this.#hasLoads);
	}
}

const rangeAfter = (range: MessageRange, after: number): MessageRange =>
	range.after === after
		? range
		: {...range, after, messages: range.messages.filter(({position}) => position > after)};
