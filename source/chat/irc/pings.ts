import {setTimeout as sleep} from 'node:timers/promises';

/**
 * A client that gets nothing is asked after this time, too: it may have gone. If not, what it has of quiet rooms moves on, so
 * that nobody searches a long log for it later.
 */
const idleMs = 120_000;
/** A client that is there answers sooner. */
const answerMs = 2000;
/** Clients that count their answers confirm messages at this interval. */
const slowIntervalMs = 3000;
/** Old messages that may be unconfirmed before more of them follow. */
const unconfirmedMessages = 50;
/** Answers that take longer count as this long. */
const maxUsualMs = 100;

export type PingsHost = {
	/** Answers to pings cost the client nothing. Others are asked seldom. */
	readonly isQuick: boolean;
	/** Between two pings for new messages, if answers cost nothing. */
	readonly quickIntervalMs: () => number;
	readonly send: (token: string) => void;
	/** Called for each ping. Returns what to do when the client has received everything before it. */
	readonly onPing: () => () => void;
	/** Messages are about to be sent to a client that is asked seldom. */
	readonly awaitReceipt: () => void;
};

type Ping = {
	readonly token: string;
	readonly at: number;
	readonly onAnswer: () => void;
	/** Resolved when it is answered, or the connection ends. */
	readonly answer: PromiseWithResolvers<void>;
};

/**
 * Pings for one client: they show whether it is still there, and which messages it has received. What is sent to a dead
 * connection is lost without an error.
 *
 * Nobody is disconnected for not answering. While a network is away, the lines of the client wait in its system, and a
 * program that was stopped has not read yet what has arrived. With an unanswered ping under way, the system of this
 * machine closes dead connections, Linux after about 15 minutes.
 */
export class Pings {
	readonly #host: PingsHost;
	#isClosed = false;
	#count = 0;
	/** Those without an answer. */
	#asked: Ping[] = [];
	#askedAt = Number.NEGATIVE_INFINITY;
	/** How long answers take; null before the first one. A single one that was late changes little. */
	#usualMs: number | null = null;
	#heardAt = performance.now();
	/** Messages were sent since the last ping. */
	#hasNewMessages = false;
	#timer: NodeJS.Timeout | undefined;
	/** Called once when something arrives, or the connection ends. */
	#waiting: Array<(isThere: boolean) => void> = [];

	constructor(host: PingsHost) {
		this.#host = host;
	}

	/** The client has logged in. How quickly it answers now decides how much it gets at once. */
	begin(): void {
		if (this.#host.isQuick) void this.#ping();
	}

	/** Something has arrived, or waits to be read. */
	onHeard(): void {
		this.#heardAt = performance.now();
		this.#settle(true);
	}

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
		this.#usualMs = Math.min(answeredMs, 1 + 2 * (this.#usualMs ?? answeredMs), maxUsualMs);
		for (const {answer, onAnswer} of answered) {
			onAnswer();
			answer.resolve();
		}

		this.#schedule();
	}

	onMessages(): void {
		if (!this.#host.isQuick) this.#host.awaitReceipt();
		this.#hasNewMessages = true;
		this.#schedule();
	}

	/** To be called at intervals. */
	tick(): void {
		if (this.#asked.length === 0 && performance.now() - this.#askedAt >= idleMs) void this.#ping();
	}

	/** False if a ping was not answered in time. Then the client may not have received what was sent since. */
	get isAnswering(): boolean {
		return this.#waitedMs < answerMs;
	}

	/** What is sent now could be lost. A client that has never answered, such as telnet, gets everything at once. */
	get isLate(): boolean {
		if (this.#usualMs === null) return false;
		return this.#waitedMs > 100 + 2 * (this.#intervalMs + this.#usualMs);
	}

	get #intervalMs(): number {
		const {isQuick, quickIntervalMs} = this.#host;
		return isQuick ? quickIntervalMs() : slowIntervalMs;
	}

	get #waitedMs(): number {
		const [first] = this.#asked;
		return first === undefined ? 0 : performance.now() - first.at;
	}

	/** Old messages that may be sent before `ready`, so that few are unconfirmed if the connection or the gateway fails. */
	get maxUnconfirmed(): number {
		return this.#isQuick ? unconfirmedMessages : Number.POSITIVE_INFINITY;
	}

	get #isQuick(): boolean {
		return this.#host.isQuick && (this.#usualMs !== null || this.isAnswering);
	}

	/** Resolves when the client should get more old messages, or has gone. */
	async ready(): Promise<void> {
		if (!this.#isQuick) await this.onTime();
		else if (this.#usualMs !== null) await this.confirmed();
		else await Promise.race([this.confirmed(), sleep(answerMs, undefined, {ref: false})]);
	}

	/** Resolves when no answer is late, or the client has gone. */
	async onTime(): Promise<void> {
		if (this.isLate) await this.#asked[0]?.answer.promise;
	}

	/** Resolves when the client has received everything that was sent so far, or has gone. */
	confirmed(): Promise<void> {
		return this.#isClosed ? Promise.resolve() : this.#ping();
	}

	/** Asks the client whether it is still there. */
	answers(): Promise<boolean> {
		if (this.#isClosed || !this.isAnswering) return Promise.resolve(false);
		if (this.#asked.length === 0) void this.#ping();
		return new Promise(resolve => {
			const timer = setTimeout(() => resolve(false), answerMs);
			this.#waiting.push(isThere => {
				clearTimeout(timer);
				resolve(isThere);
			});
		});
	}

	#settle(isThere: boolean): void {
		for (const resolve of this.#waiting.splice(0)) resolve(isThere);
	}

	/** Asks a little later, because messages often come together, and when all rooms have got theirs. */
	#schedule(): void {
		if (!this.#hasNewMessages || this.#asked.length > 0 || this.#timer || this.#isClosed) return;
		const intervalMs = this.#intervalMs;
		const waitMs = Math.max(intervalMs / 10, this.#askedAt + intervalMs - performance.now());
		this.#timer = setTimeout(() => this.#ping(), waitMs);
	}

	#ping(): Promise<void> {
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

	/** When something arrived last, in Unix milliseconds. */
	get heardAt(): number {
		return Date.now() - (performance.now() - this.#heardAt);
	}
}
