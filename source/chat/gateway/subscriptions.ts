import {encodeMessagePage} from '../protocol/client-codec.ts';
import type {MessageRange} from '../protocol/events.ts';
import {isLoad, isPrivate} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import type {ClientConnection, ClientServer} from './client-connection.ts';
import type {SharedTime} from './shared-time.ts';

export type SubscriptionLimits = {
	/** Messages in a page of history. */
	readonly pageMessages: number;
	/** Approximate size of a page of history and of a broadcast. A single message may be larger. */
	readonly pageBytes: number;
	/** Those that get new messages together, without anything else in between. */
	readonly connectionsPerTurn: number;
};

/**
 * Returns at most `limit` messages after a position, and about `bytes`, from disk; an empty range if the log does not
 * contain them yet. If the log begins later, the range is after 0.
 */
export type ReadMessages = (after: number, limit: number, bytes: number) => Promise<MessageRange>;

export type SubscriptionsOptions = {
	readonly server: ClientServer;
	/** The socket.io room of those who get new messages at once. */
	readonly room: string;
	/** In which pages are read. */
	readonly time: Pick<SharedTime, 'add' | 'addForMany'>;
	readonly readMessages: ReadMessages;
	/** Position of the last message in the log. Called for the first subscriber. */
	readonly lastPosition: () => number;
	readonly onError: (error: unknown) => void;
	readonly limits: SubscriptionLimits;
};

type Subscriber = {
	readonly connection: ClientConnection;
	/** It has all messages up to here, and if it is live, also those up to `#publishedPosition`. */
	after: number;
	/** It gets the messages of loads, too. */
	hasLoads: boolean;
	/** In the live room. */
	isLive: boolean;
	/** It waits for its turn to get a page. */
	isWaiting: boolean;
	/** Incremented by each request, so that pages for an earlier one are dropped. */
	requestNumber: number;
};

/**
 * Sends the messages of the chat to a group of subscribers. `#publishedPosition` is the position up to which
 * messages were published. The live room contains exactly the subscribers that have everything up to there.
 * Publishing sends new messages to the room and advances the position in one step. Other subscribers get
 * pages from disk that end at the published position, and join the room in the step in which a page reaches
 * it. So each subscriber gets every message once, however reads and publishing interleave.
 */
export class Subscriptions {
	readonly #options: SubscriptionsOptions;
	readonly #subscribers = new Map<ClientConnection, Subscriber>();
	/** Undefined until the first subscriber or message. */
	#publishedPosition: number | undefined;
	/** Subscribers whose messages were not in the log yet when it was read. */
	readonly #awaitingLog = new Set<Subscriber>();

	constructor(options: SubscriptionsOptions) {
		this.#options = options;
	}

	/**
	 * The connection has all messages up to `after` and requests the next ones. It gets one page, and has to
	 * request the next unless it is live by then. That is flow control: a slow reader requests slowly. A
	 * subscriber that is ahead of this replica joins the live room at once.
	 */
	subscribe(connection: ClientConnection, after: number, hasLoads = false): void {
		this.#publishedPosition ??= this.#options.lastPosition();
		const subscriber = this.#subscribers.get(connection) ?? {
			connection,
			after,
			hasLoads,
			isLive: false,
			isWaiting: false,
			requestNumber: 0,
		};
		this.#subscribers.set(connection, subscriber);
		this.#leaveLiveRoom(subscriber);
		subscriber.after = after;
		subscriber.hasLoads = hasLoads;
		this.#requestPage(subscriber);
	}

	get size(): number {
		return this.#subscribers.size;
	}

	/** Publishes the next messages of the log. They must be on disk already, for slow subscribers. */
	publish(messages: readonly ChatMessage[]): void {
		this.#publishedPosition ??= messages[0]!.position - 1;
		const next = this.#publishedPosition + 1;
		const newMessages =
			messages[0]!.position < next ? messages.filter(({position}) => position >= next) : messages;
		if (newMessages.length === 0) return;
		// After a state transfer the log contains messages that were never published. Live subscribers read
		// them from disk.
		if (newMessages[0]!.position > next || this.#subscribers.size === 0)
			this.#skipTo(newMessages.at(-1)!.position);
		else
			for (const page of splitIntoPages(newMessages, this.#options.limits.pageBytes)) this.#broadcast(page);
		this.retry();
	}

	/** Reads again for subscribers whose messages were not in the log yet. To be called at intervals. */
	retry(): void {
		const waiting = [...this.#awaitingLog];
		this.#awaitingLog.clear();
		for (const subscriber of waiting) this.#requestPage(subscriber);
	}

	unsubscribe(connection: ClientConnection): void {
		const subscriber = this.#subscribers.get(connection);
		if (!subscriber) return;
		this.#subscribers.delete(connection);
		this.#awaitingLog.delete(subscriber);
	}

	#broadcast(messages: readonly ChatMessage[]): void {
		const range = {after: this.#publishedPosition!, end: messages.at(-1)!.position, isLive: true};
		const privateMessages = messages.filter(isPrivate);
		const hasLoads = messages.some(isLoad);
		/** Those who get other messages than most: some of the private ones, or those of loads. */
		const insiders: string[] = [];
		const behind: Subscriber[] = [];
		let hasReceivers = false;
		for (const subscriber of this.#subscribers.values()) {
			if (!subscriber.isLive) continue;
			const {connection} = subscriber;
			if (connection.isSlow) {
				this.#leaveLiveRoom(subscriber);
				behind.push(subscriber);
			} else if (
				(hasLoads && subscriber.hasLoads) ||
				privateMessages.some(message => connection.mayRead(message))
			) {
				const page = {...range, messages: messagesFor(subscriber, messages)};
				connection.socket.emit('messages', encodeMessagePage(page));
				insiders.push(connection.socket.id);
			} else hasReceivers = true;
		}

		this.#publishedPosition = range.end;
		for (const subscriber of behind) this.#requestPage(subscriber);
		if (!hasReceivers) return;
		const publicMessages =
			privateMessages.length === 0 && !hasLoads
				? messages
				: messages.filter(message => !isPrivate(message) && !isLoad(message));
		this.#options.server
			.to(this.#options.room)
			.except(insiders)
			.emit('messages', encodeMessagePage({...range, messages: publicMessages}));
	}

	#skipTo(position: number): void {
		const behind: Subscriber[] = [];
		for (const subscriber of this.#subscribers.values()) {
			if (!subscriber.isLive) continue;
			this.#leaveLiveRoom(subscriber);
			behind.push(subscriber);
		}

		this.#publishedPosition = position;
		for (const subscriber of behind) this.#requestPage(subscriber);
	}

	/** From now on `after` is exact. */
	#leaveLiveRoom(subscriber: Subscriber): void {
		if (!subscriber.isLive) return;
		subscriber.isLive = false;
		subscriber.after = Math.max(subscriber.after, this.#publishedPosition!);
		void subscriber.connection.socket.leave(this.#options.room);
	}

	/** Sends this subscriber a page when its connection is no longer slow. */
	#requestPage(subscriber: Subscriber): void {
		const {connection} = subscriber;
		const requestNumber = ++subscriber.requestNumber;
		if (connection.isSlow) {
			connection.whenDrained(() => {
				if (this.#isCurrentRequest(subscriber, requestNumber)) this.#readSoon(subscriber);
			});
		} else this.#readSoon(subscriber);
	}

	#isCurrentRequest(subscriber: Subscriber, requestNumber: number): boolean {
		return (
			this.#subscribers.get(subscriber.connection) === subscriber &&
			subscriber.requestNumber === requestNumber
		);
	}

	/** One page in each turn of the subscriber, however often it asks. What needs no reading is no work. */
	#readSoon(subscriber: Subscriber): void {
		const {after, connection, isWaiting} = subscriber;
		if (after >= this.#publishedPosition!) this.#sendPage(subscriber, {after, end: after, messages: []});
		else if (!isWaiting) {
			subscriber.isWaiting = true;
			this.#options.time.add(connection.sharePath, () => this.#readPage(subscriber));
		}
	}

	async #readPage(subscriber: Subscriber): Promise<void> {
		const {after, connection, requestNumber} = subscriber;
		const {limits, onError, readMessages} = this.#options;
		subscriber.isWaiting = false;
		if (subscriber.isLive || this.#subscribers.get(connection) !== subscriber) return;
		try {
			const range = await readMessages(after, limits.pageMessages, limits.pageBytes);
			if (this.#isCurrentRequest(subscriber, requestNumber))
				this.#sendPage(subscriber, this.#limitRange(range));
		} catch (error) {
			connection.refuse('this replica cannot read its chat log: try another');
			onError(error);
		}
	}

	/** The messages that follow each other without a gap, up to the published position. */
	#limitRange(range: MessageRange): MessageRange {
		const {after, messages} = range;
		const published = this.#publishedPosition!;
		const count = messages.findIndex(
			({position}, index) => position !== messages[0]!.position + index || position > published,
		);
		if (count === -1) return range;
		return {after, end: messages[count - 1]?.position ?? published, messages: messages.slice(0, count)};
	}

	#sendPage(subscriber: Subscriber, {after, end, messages}: MessageRange): void {
		const {connection} = subscriber;
		const isEmpty = end === subscriber.after;
		subscriber.after = end;
		subscriber.isLive = end >= this.#publishedPosition!;
		if (subscriber.isLive) void connection.socket.join(this.#options.room);
		else if (isEmpty) {
			this.#awaitingLog.add(subscriber);
			return;
		}

		const page = {
			after,
			end,
			messages: messagesFor(subscriber, messages),
			isLive: subscriber.isLive,
		};
		connection.socket.emit('messages', encodeMessagePage(page));
	}
}

const messagesFor = ({connection, hasLoads}: Subscriber, messages: readonly ChatMessage[]) =>
	messages.filter(message => (hasLoads || !isLoad(message)) && connection.mayRead(message));

/** Splits messages into pages of about `pageBytes`. */
function* splitIntoPages(
	messages: readonly ChatMessage[],
	pageBytes: number,
): Generator<readonly ChatMessage[], void> {
	let start = 0;
	let bytes = 0;
	for (let index = 0; index < messages.length; index++) {
		const size = estimateBytes(messages[index]!);
		if (index > start && bytes + size > pageBytes) {
			yield messages.slice(start, index);
			start = index;
			bytes = 0;
		}

		bytes += size;
	}

	if (start < messages.length) yield start === 0 ? messages : messages.slice(start);
}

/** Approximate size of an encoded message. */
export const estimateBytes = ({text}: ChatMessage): number => 180 + text.length;
