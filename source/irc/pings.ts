import {setTimeout as sleep} from 'node:timers/promises';

/**
 * Keepalive interval for idle clients. Each PONG also advances the client's position in quiet rooms, which
 * avoids a long log scan when it reconnects.
 */
const idleMs = 120_000;
/** A client that takes longer than this to answer a ping is presumed dead. */
const answerMs = 2000;
/** Minimum ping interval for clients that count PONGs against their flood limit. */
const slowIntervalMs = 3000;
/** Flow control window for a replay: the maximum number of unacknowledged messages. */
const unconfirmedMessages = 50;
/** Upper bound on the round-trip time estimate. */
const maxRoundTripMs = 100;

export type PingsHost = {
	/** Whether the client can be pinged frequently, because PONGs do not count against its flood limit. */
	readonly isQuick: boolean;
	/** Returns the minimum ping interval for clients that can be pinged frequently. */
	readonly quickIntervalMs: () => number;
	readonly send: (token: string) => void;
	/** Called for each ping. Returns a callback to run once the client has received all earlier output. */
	readonly onPing: () => () => void;
};

type Ping = {
	readonly token: string;
	readonly at: number;
	readonly onAnswer: () => void;
	/** Resolved when the ping is answered or the connection closes. */
	readonly answer: PromiseWithResolvers<void>;
};

/**
 * Uses PING and PONG to detect whether a client is alive and which messages it has received, since writes to
 * a dead connection are lost silently.
 *
 * Clients are never disconnected for not answering: during a network outage their input waits in their
 * kernel, and a suspended client has yet to read its output. An unacknowledged ping makes the local kernel
 * close a dead connection eventually, on Linux after about 15 minutes.
 */
export class Pings {
	readonly #host: PingsHost;
	#isClosed = false;
	#count = 0;
	/** The unanswered pings, oldest first. */
	#asked: Ping[] = [];
	#askedAt = Number.NEGATIVE_INFINITY;
	/** Estimated round-trip time, damped against outliers; null until the first PONG. */
	#roundTripMs: number | null = null;
	/** Whether messages have been sent since the last ping. */
	#hasNewMessages = false;
	#timer: NodeJS.Timeout | undefined;
	/** Pending liveness checks, settled when any input arrives or the connection closes. */
	#waiting: Array<(isPresent: boolean) => void> = [];

	constructor(host: PingsHost) {
		this.#host = host;
	}

	/** Sends the first ping after login. Its round-trip time determines how the replay is paced. */
	begin(): void {
		if (this.#host.isQuick) void this.ping();
	}

	/** Records a sign of life: input has arrived or is waiting to be processed. */
	onHeard(): void {
		this.#settle(true);
	}

	/** Stops pinging, because the client can no longer answer. */
	onClosed(): void {
		this.#isClosed = true;
		clearTimeout(this.#timer);
		this.#settle(false);
		for (const {answer} of this.#asked) answer.resolve();
	}

	onPong(token: string | undefined): void {
		const count = this.#asked.findIndex(ping => ping.token === token) + 1;
		if (count === 0) return;
		const answered = this.#asked.splice(0, count);
		const answeredMs = performance.now() - answered.at(-1)!.at;
		this.#roundTripMs = Math.min(answeredMs, 1 + 2 * (this.#roundTripMs ?? answeredMs), maxRoundTripMs);
		for (const {answer, onAnswer} of answered) {
			onAnswer();
			answer.resolve();
		}

		this.#schedule();
	}

	onMessages(): void {
		this.#hasNewMessages = true;
		this.#schedule();
	}

	/** Sends a keepalive ping if one is due. Call periodically. */
	tick(): void {
		if (this.#asked.length === 0 && performance.now() - this.#askedAt >= idleMs) void this.ping();
	}

	/** False if a ping is overdue, in which case the client may not have received later output. */
	get isAnswering(): boolean {
		return this.#waitedMs < answerMs;
	}

	/**
	 * Whether a PONG is late enough that new output could be lost. Never true for clients that have never
	 * answered, such as telnet.
	 */
	get isLate(): boolean {
		if (this.#roundTripMs === null) return false;
		return this.#waitedMs > 100 + 2 * (this.#intervalMs + this.#roundTripMs);
	}

	get #intervalMs(): number {
		const {isQuick, quickIntervalMs} = this.#host;
		return isQuick ? quickIntervalMs() : slowIntervalMs;
	}

	get #waitedMs(): number {
		const [first] = this.#asked;
		return first === undefined ? 0 : performance.now() - first.at;
	}

	/**
	 * Number of messages to replay before awaiting `ready`, which bounds how many are in doubt after a failure.
	 */
	get maxUnconfirmed(): number {
		return this.#isQuick ? unconfirmedMessages : Number.POSITIVE_INFINITY;
	}

	get #isQuick(): boolean {
		return this.#host.isQuick && (this.#roundTripMs !== null || this.isAnswering);
	}

	/** Resolves when the client is ready for more replayed messages or has disconnected. */
	async ready(): Promise<void> {
		if (!this.#isQuick) await this.onTime();
		else if (this.#roundTripMs !== null) await this.ping();
		else await Promise.race([this.ping(), sleep(answerMs, undefined, {ref: false})]);
	}

	/** Waits for the oldest ping to be answered if it is late. Also resolves if the client disconnects. */
	async onTime(): Promise<void> {
		if (this.isLate) await this.#asked[0]?.answer.promise;
	}

	/** Probes the client, and resolves to whether it shows a sign of life within `answerMs`. */
	answers(): Promise<boolean> {
		if (this.#isClosed || !this.isAnswering) return Promise.resolve(false);
		void this.ping();
		return new Promise(resolve => {
			const timer = setTimeout(() => resolve(false), answerMs);
			this.#waiting.push(isPresent => {
				clearTimeout(timer);
				resolve(isPresent);
			});
		});
	}

	#settle(isPresent: boolean): void {
		for (const resolve of this.#waiting.splice(0)) resolve(isPresent);
	}

	/** Schedules a ping after a short delay, so that one ping covers a burst of messages across all rooms. */
	#schedule(): void {
		if (!this.#hasNewMessages || this.#asked.length > 0 || this.#timer || this.#isClosed) return;
		const intervalMs = this.#intervalMs;
		const waitMs = Math.max(intervalMs / 10, this.#askedAt + intervalMs - performance.now());
		this.#timer = setTimeout(() => this.ping(), waitMs);
	}

	/** Sends a ping. Resolves when the client has acknowledged all output so far or has disconnected. */
	ping(): Promise<void> {
		if (this.#isClosed) return Promise.resolve();
		clearTimeout(this.#timer);
		this.#timer = undefined;
		this.#hasNewMessages = false;
		this.#askedAt = performance.now();
		const token = `${++this.#count}`;
		const answer = Promise.withResolvers<void>();
		this.#asked.push({token, at: this.#askedAt, onAnswer: this.#host.onPing(), answer});
		this.#host.send(token);
		return answer.promise;
	}
}
