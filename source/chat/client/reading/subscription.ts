import type {MessagePage, MessageRange} from '../../model/protocol/events.ts';
import {emptyRange, type ReadPart, readParts} from './log-reads.ts';

/**
 * Where a subscription starts:
 * - `after` a position. `cluster` is the `clusterId` that the position belongs to; with any other, the client
 *   fails with `otherCluster`. `connect` requires it unless `after` is 0.
 * - At the `last` messages, counting from the highest position that the replicas report. That does not wait
 *   for a majority, and delivers more old messages if the replicas lag.
 * - `recent` is like `last`, but settles for the newest messages that arrive within about a second.
 * - `'now'` starts at the next new message, and delivers nothing until a majority has confirmed where the
 *   chat ends; `connect` and the store's `connection` do not wait for that. After a start during an outage,
 *   timestamps tell the messages written since then from older ones, which is only as exact as the replicas'
 *   clocks agree.
 */
export type SubscriptionStart =
	| {readonly after: number; readonly cluster?: string | undefined}
	| {readonly last: number}
	| {readonly recent: number}
	| 'now';

/** How long a subscription from `recent` messages keeps asking for older ones. */
const recentMs = 700;

export type SubscriptionOptions = {
	readonly from: SubscriptionStart;
	/** Returns the current time in milliseconds. */
	readonly now: () => number;
	readonly subscribe: (after: number, hasLoads: boolean) => void;
	readonly read: ReadPart;
	/** Called with the answer to a `subscribe` and the milliseconds that it took, before the next request. */
	readonly onAnswered: (page: MessageRange, elapsedMs: number) => void;
	/** Called with new messages, exactly once and in order. Each range directly follows the previous one. */
	readonly onMessages: (range: MessageRange) => void;
};

/**
 * Follows the chat across replicas. Messages may be duplicated, reordered or lost in transit; the
 * subscription delivers each exactly once and in order, and requests missing ones again after a gap.
 */
export class Subscription {
	/** The id of the cluster that the starting position belongs to, if one was given. */
	readonly resumedCluster: string | undefined;
	readonly #options: SubscriptionOptions;
	/** The position of the last delivered message, or null until the start is known. */
	#position: number | null = null;
	/** True from a `subscribe` request until the replica reports that the subscription is live. */
	isRequesting = false;
	/** When the last request was sent or the last page was received. */
	#activeAt = 0;
	#hasLoads = false;
	#isReadingRecent = false;
	/**
	 * Whether pages are dropped until `release`. The subscription exists even so, because it brings the
	 * presence list.
	 */
	#awaitsEnd: boolean;
	#hasDroppedPage = false;

	constructor(options: SubscriptionOptions) {
		this.#options = options;
		this.#awaitsEnd = options.from === 'now';
		if (typeof options.from === 'object' && 'after' in options.from) {
			this.#position = options.from.after;
			this.resumedCluster = options.from.cluster;
		}
	}

	/** Whether a lagging replica's idea of the chat's end would make old messages pass for new ones. */
	get needsEnd(): boolean {
		const {from} = this.#options;
		return from === 'now' || 'last' in from;
	}

	get position(): number {
		return this.#position ?? 0;
	}

	/** Includes load-test messages from now on. */
	addLoads(): void {
		if (this.#hasLoads) return;
		this.#hasLoads = true;
		if (this.#position !== null) this.resubscribe();
	}

	/**
	 * Starts or resumes on a new connection. `end` is the position of the chat's last message, as far as is
	 * known.
	 */
	onConnected(end: number): void {
		if (this.#isReadingRecent) return;
		if (this.#position === null) {
			const {from} = this.#options;
			if (typeof from === 'object' && 'recent' in from) {
				void this.#startWithRecent(Math.max(0, end - from.recent), end);
				return;
			}

			const last = typeof from === 'object' && 'last' in from ? from.last : 0;
			this.#position = Math.max(0, end - last);
		}

		this.resubscribe();
	}

	/** Lets a subscription from `'now'` deliver the messages after a position. */
	release(after: number): void {
		const isReplicaAhead = this.#hasDroppedPage || after !== this.#position;
		this.#awaitsEnd = false;
		this.#position = after;
		if (isReplicaAhead) this.resubscribe();
	}

	/** Reads backward from `end` until the time is up, delivers the result, and subscribes to what follows. */
	async #startWithRecent(after: number, end: number): Promise<void> {
		const {now, onMessages, read} = this.#options;
		const deadline = now() + recentMs;
		// An empty text matches everything except load tests.
		const filter = this.#hasLoads ? {} : {text: ''};
		let recent = emptyRange(end);
		this.#isReadingRecent = true;
		try {
			for await (const part of readParts(read, {
				...filter,
				after,
				before: end + 1,
				by: -1,
				limit: end - after,
			})) {
				recent = {after: part.after, end, messages: [...part.messages, ...recent.messages]};
				if (now() >= deadline) break;
			}
		} catch {
			// Start without old messages. `LogReads` reports the failure.
			recent = emptyRange(end);
		}

		this.#isReadingRecent = false;
		this.#position = end;
		this.resubscribe();
		if (end > 0) onMessages(recent);
	}

	onMessages({isLive, ...range}: MessagePage): void {
		if (this.#position === null) return;
		if (this.isRequesting) this.#options.onAnswered(range, this.#options.now() - this.#activeAt);
		this.#activeAt = this.#options.now();
		const isNew = range.end > this.#position;
		if (isNew && this.#awaitsEnd) {
			this.#hasDroppedPage = true;
			this.isRequesting = false;
			return;
		}

		if (isNew && range.after > this.#position) {
			// Drop a page that follows a gap; the response to the subscribe request will include it again.
			if (!this.isRequesting) this.resubscribe();
			return;
		}

		if (isNew) {
			const after = this.#position;
			this.#position = range.end;
			this.#options.onMessages(rangeAfter(range, after));
		}

		if (isLive) this.isRequesting = false;
		// The replica sends only one page of history per request.
		else if (isNew) this.resubscribe();
	}

	/** Resubscribes after `timeoutMs` without an answer, or without the messages up to `lastPosition`. */
	check(lastPosition: number, timeoutMs: number): void {
		if (this.#position === null || this.#options.now() - this.#activeAt <= timeoutMs) return;
		if (this.isRequesting || (this.position < lastPosition && !this.#awaitsEnd)) this.resubscribe();
	}

	/** Requests the messages after the last delivered one. */
	resubscribe(): void {
		this.isRequesting = true;
		this.#activeAt = this.#options.now();
		this.#options.subscribe(this.#position!, this.#hasLoads);
	}
}

const rangeAfter = (range: MessageRange, after: number): MessageRange =>
	range.after === after
		? range
		: {...range, after, messages: range.messages.filter(({position}) => position > after)};
