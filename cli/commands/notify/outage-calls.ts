import {Ticker} from '../../../source/chat/client/ticker.ts';
import type {Clock} from '../../../source/replication/index.ts';
import {type Notification, pausesMs} from '../../../source/screen/notification-queue.ts';

/** A shorter outage is not worth a call. */
export const outageMs = 300_000;
/**
 * An outage ends once the chat has worked for this long, because a new connection may look healthy for a
 * moment.
 */
export const settleMs = 5000;

type OutageCallsOptions = {
	readonly clock: Clock;
	/** The names of the chat and of this machine, for a reader who is elsewhere. */
	readonly chat: string;
	readonly machine: string;
	readonly isWorking: () => boolean;
	/** Resolves with whether the call has worked. */
	readonly call: (notification: Notification) => Promise<boolean>;
};

/**
 * Makes one call after `outageMs` without a working chat, and one when that outage has ended. A failed call
 * is repeated only for as long as it is true. Time in which the machine sleeps does not count.
 */
export class OutageCalls {
	readonly #options: OutageCallsOptions;
	readonly #ticker: Ticker;
	/** When the outage began, or null if there is none. All times are the ticker's. */
	#downSince: number | null = 0;
	#lastDownAt = 0;
	/** Whether the last successful call has reported an outage. */
	#isReported = false;
	#isCalling = false;
	/** The pause after a failed call, or null if there is none to repeat. */
	#pause: {readonly ms: number; readonly until: number} | null = null;

	constructor(options: OutageCallsOptions) {
		this.#options = options;
		this.#ticker = new Ticker(options.clock, () => {
			this.#check(this.#ticker.now);
			return 'idle';
		});
	}

	close(): void {
		this.#ticker.stop();
	}

	#check(now: number): void {
		const isWorking = this.#options.isWorking();
		if (!isWorking) {
			this.#downSince ??= now;
			this.#lastDownAt = now;
		} else if (now - this.#lastDownAt >= settleMs) this.#downSince = null;

		const isLong = this.#downSince !== null && now - this.#downSince >= outageMs;
		const isDue = this.#isReported ? this.#downSince === null : isLong && !isWorking;
		if (!isDue) this.#pause = null;
		else if (!this.#isCalling && now >= (this.#pause?.until ?? 0)) void this.#call();
	}

	async #call(): Promise<void> {
		this.#isCalling = true;
		const hasWorked = await this.#options.call(this.#notification());
		this.#isCalling = false;
		if (hasWorked) this.#isReported = !this.#isReported;
		const ms = this.#pause ? Math.min(2 * this.#pause.ms, pausesMs.longest) : pausesMs.first;
		this.#pause = hasWorked ? null : {ms, until: this.#ticker.now + ms};
	}

	#notification(): Notification {
		const {chat, machine} = this.#options;
		return this.#isReported
			? {
					sentence: 'This machine can reach the chat again',
					text: `${machine} can reach the chat ${chat} again.`,
				}
			: {
					sentence: 'This machine cannot reach the chat',
					text: `${machine} has not reached the chat ${chat} for at least five minutes, and announces no messages until it does.`,
				};
	}
}
