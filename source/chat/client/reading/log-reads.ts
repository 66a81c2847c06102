import {assert} from '../../../consensus/index.ts';
import type {Clock} from '../../../replication/index.ts';
import {clientDecoders} from '../../model/protocol/client-codec.ts';
import {
	type MessageRange,
	maxConcurrentReads,
	type NumberedRead,
	type ReadRequest,
} from '../../model/protocol/events.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {ClientError} from '../client-error.ts';
import type {ReplicaConnection} from '../connection/connection.ts';

/**
 * Reads messages from the log, waiting for a connection if necessary. Resolves with the part of the range
 * that the replica has searched, or with an empty range if nothing is left. Rejects with a ClientError.
 * The caller must know that the range exists: a replica that lacks its end is assumed to be lagging.
 * A read that `outlastsOutages` waits as a message does, and fails only if working replicas cannot answer it.
 */
export type ReadPart = (
	request: ReadRequest,
	options?: {readonly outlastsOutages: boolean},
) => Promise<MessageRange>;

export const emptyRange = (after: number): MessageRange => ({after, end: after, messages: []});

export type LogReadsOptions = {
	/** Milliseconds after which an unanswered read is retried on a new connection. Default: 10,000. */
	readonly readTimeoutMs?: number | undefined;
	/** Called when a read is rejected because no replica has answered it. */
	readonly onReadFailed?: (error: Error) => void;
};

/**
 * The oldest read fails after this many connections on which it has timed out, or that were lost while it was
 * under way.
 */
const maxAttempts = 3;

type PendingRead = {
	readonly request: NumberedRead;
	readonly result: PromiseWithResolvers<MessageRange>;
	/** `behind`: the replica did not have the messages yet, so the next `check` asks again. */
	state: 'unsent' | 'sent' | 'behind';
	readonly outlastsOutages: boolean;
	/**
	 * How many attempts no outage explains: the replica has refused the read, or has answered everything but
	 * it.
	 */
	faults: number;
	/** When the read was last sent, according to `Clock.now`. */
	sentAt?: number;
};

/**
 * A client's read requests. Up to `maxConcurrentReads` are outstanding, so that a long search does not hold
 * up other reads, but only one on a narrow link. If the oldest gets no answer, all are retried on a new
 * connection, and it fails after `maxAttempts`. Time spent offline does not count.
 */
export class LogReads {
	readonly #clock: Clock;
	readonly #timeoutMs: number;
	readonly #onFailed: LogReadsOptions['onReadFailed'];
	#connection: ReplicaConnection | null = null;
	/** The unanswered reads, oldest first. */
	readonly #waiting: PendingRead[] = [];
	#isBehind = () => false;
	#nextId = 0;
	/** The number of failed attempts of the oldest read. */
	#attempts = 0;
	#hasTimedOut = false;
	/** Whether the connected replica has lacked the messages of the oldest read. */
	#hasLagged = false;
	/** When the oldest read times out, on the client's clock; null until the next `check`. */
	#deadline: number | null = null;

	constructor({readTimeoutMs = 10_000, onReadFailed}: LogReadsOptions, clock: Clock) {
		this.#clock = clock;
		this.#timeoutMs = readTimeoutMs;
		this.#onFailed = onReadFailed;
	}

	readonly read: ReadPart = (request, {outlastsOutages} = {outlastsOutages: false}) => {
		const {after, before = Number.POSITIVE_INFINITY} = request;
		if (before <= after + 1) return Promise.resolve(emptyRange(after));
		// Replicas close the connection after an invalid request, so validate it as they will receive it.
		const numbered = {...request, id: this.#nextId++};
		if (!clientDecoders.read(JSON.parse(JSON.stringify(numbered))))
			return Promise.reject(new ClientError('invalid', `invalid read request: ${JSON.stringify(request)}`));
		const result = Promise.withResolvers<MessageRange>();
		this.#waiting.push({request: numbered, result, state: 'unsent', outlastsOutages, faults: 0});
		this.#send();
		return result.promise;
	};

	/**
	 * Resumes on a new connection. Reads wait for as long as `isBehind` holds, because a replica that lacks
	 * messages which the client has seen would omit them, and return texts that have been edited or deleted.
	 */
	onConnected(connection: ReplicaConnection, isBehind: () => boolean): void {
		this.#isBehind = isBehind;
		const [oldest] = this.#waiting;
		// A replica refuses a read by closing the connection, but an unsent read cannot have been the cause.
		if (oldest?.state === 'sent' && this.#connection?.hasReplicaFailed) oldest.faults++;
		if (this.#hasTimedOut || oldest?.state === 'sent') this.#attempts++;
		this.#connection = connection;
		this.#hasTimedOut = false;
		this.#hasLagged = false;
		if (this.#attempts === maxAttempts) this.#giveUpOldest();
		for (const read of this.#waiting) read.state = 'unsent';
		this.#deadline = null;
		this.#send();
	}

	/**
	 * Fails the oldest read. One that outlasts this outage goes to the end instead, so that the others can
	 * still fail.
	 */
	#giveUpOldest(): void {
		const oldest = this.#waiting.shift();
		assert(oldest !== undefined, 'attempts are counted only while a read waits');
		this.#attempts = 0;
		if (oldest.outlastsOutages && oldest.faults < maxAttempts) {
			this.#waiting.push(oldest);
			return;
		}

		const error = new ClientError(
			'unanswered',
			`cannot read the chat log: no answer in ${maxAttempts} attempts; check the replicas, then try again`,
		);
		oldest.result.reject(error);
		this.#onFailed?.(error);
	}

	/** Sends the unsent reads for which the connection has room. */
	#send(): void {
		if (this.#connection === null) return;
		const {isNarrow, limit} = this.#connection.pageSize;
		for (const read of this.#waiting.slice(0, isNarrow ? 1 : maxConcurrentReads)) {
			if (read.state !== 'unsent') continue;
			read.sentAt = this.#clock.now();
			if (this.#isBehind()) read.state = 'behind';
			else if (this.#connection.emit('read', {...read.request, ...limit})) read.state = 'sent';
		}
	}

	onAnswer(id: number, part: MessageRange): void {
		const index = this.#waiting.findIndex(({request}) => request.id === id);
		const read = this.#waiting[index];
		if (read?.sentAt === undefined) return;
		if (part.end === part.after && read.request.before !== undefined) {
			read.state = 'behind';
			return;
		}

		this.#connection?.timePage(part.messages, this.#clock.now() - read.sentAt);
		this.#waiting.splice(index, 1);
		if (index === 0) [this.#attempts, this.#deadline, this.#hasLagged] = [0, null, false];
		read.result.resolve(part);
		this.#send();
	}

	/**
	 * Enforces the read timeout, and retries a request for messages that the replica did not have yet. Call it
	 * periodically while connected, with the client's clock and its `Failover`.
	 */
	check(now: number, {backlogMs, isSilent}: {readonly backlogMs: number; readonly isSilent: boolean}): void {
		const [oldest] = this.#waiting;
		if (!oldest || this.#connection === null) return;
		this.#hasLagged ||= oldest.state === 'behind';
		this.#deadline ??= now + this.#timeoutMs;
		if (now >= this.#deadline + backlogMs) {
			if (!isSilent && !this.#hasLagged) oldest.faults++;
			this.#hasTimedOut = true;
			this.#connection.fail('did not answer a read request');
			return;
		}

		for (const read of this.#waiting) if (read.state === 'behind') read.state = 'unsent';
		this.#send();
	}

	fail(error: ClientError): void {
		this.#attempts = 0;
		this.#hasTimedOut = false;
		this.#deadline = null;
		for (const {result} of this.#waiting.splice(0)) result.reject(error);
	}
}

/** Reads a range lazily, in parts of at most `limit` messages. The search stops when iteration stops. */
export async function* readParts(read: ReadPart, wanted: ReadRequest): AsyncGenerator<MessageRange, void> {
	for (let rest = wanted; ; ) {
		const part = await read(rest);
		if (part.end === part.after) return;
		if (part.after < rest.after || part.end >= (rest.before ?? Number.POSITIVE_INFINITY))
			throw new ClientError('unanswered', 'cannot read the chat log: the replica sent another part of it');
		yield part;
		rest = wanted.by < 0 ? {...rest, before: part.after + 1} : {...rest, after: part.end};
	}
}

/** Reads until at least `limit` messages satisfy `passes`, or the whole range has been searched. */
export async function readAll(
	read: ReadPart,
	wanted: ReadRequest,
	passes = (_message: ChatMessage) => true,
): Promise<MessageRange> {
	let all: MessageRange | undefined;
	let rejectedCount = 0;
	// Pages double while `passes` rejects their messages, or a small limit would take thousands of requests.
	const readPage: ReadPart = rest => read({...rest, limit: Math.max(rest.limit, rejectedCount)});
	for await (const {after, end, messages} of readParts(readPage, wanted)) {
		const found = messages.filter(passes);
		const known = all?.messages ?? [];
		rejectedCount += messages.length - found.length;
		if (wanted.by < 0) all = {after, end: all?.end ?? end, messages: [...found, ...known]};
		else all = {after: all?.after ?? after, end, messages: [...known, ...found]};
		if (all.messages.length >= wanted.limit) break;
	}

	return all ?? emptyRange(wanted.after);
}

/** Like `readAll`, but returns only the messages, and at most `limit` of them. */
export async function readMatching(...request: Parameters<typeof readAll>): Promise<readonly ChatMessage[]> {
	const [, {by, limit}] = request;
	if (limit === 0) return [];
	const {messages} = await readAll(...request);
	return by < 0 ? messages.slice(-limit) : messages.slice(0, limit);
}

/** Reads the messages at these positions that the user may see. */
export async function readPositions(
	read: ReadPart,
	positions: readonly number[],
): Promise<readonly ChatMessage[]> {
	const pages = await Promise.all(
		positions.map(each => read({after: each - 1, before: each + 1, by: 1, limit: 1})),
	);
	return pages.flatMap(({messages}) => messages);
}

/**
 * Binary-searches the log for the first position at which the monotonic `hasReached` holds, or `last + 1`.
 */
export async function findFirst(
	read: ReadPart,
	last: number,
	hasReached: (message: ChatMessage) => boolean,
): Promise<number> {
	let [first, end] = [1, last + 1];
	while (first < end) {
		const middle = Math.floor((first + end) / 2);
		// Read the next visible message, because other users' private messages leave gaps.
		const range = {after: middle - 1, before: last + 1, by: 1, limit: 1} as const;
		const [message] = await readMatching(read, range);
		if (message && !hasReached(message)) first = message.position + 1;
		else end = middle;
	}

	return first;
}
