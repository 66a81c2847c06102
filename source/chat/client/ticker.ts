import type {Cancel, Clock} from '../../replication/index.ts';

/** The interval between ticks while work is pending, and while the client is idle. */
const tickMs = 100;
const idleTickMs = 500;
/** Caps how far the time advances per tick, so that suspending the process causes no timeouts. */
const maxTickMs = 500;

/** Runs a client's periodic checks, and keeps the time in which its timeouts are measured. */
export class Ticker {
	readonly #clock: Clock;
	readonly #onTick: () => 'idle' | 'busy';
	#state: 'idle' | 'busy' | 'stopped' = 'busy';
	/** Milliseconds from the start to the last tick, excluding time during which the process was suspended. */
	now = 0;
	#advancedAt: number;
	#cancel: Cancel;

	constructor(clock: Clock, onTick: () => 'idle' | 'busy') {
		this.#clock = clock;
		this.#onTick = onTick;
		this.#advancedAt = clock.now();
		this.#cancel = this.#schedule();
	}

	/** Returns to the short interval, because there is new work. */
	wake(): void {
		if (this.#state !== 'idle') return;
		this.#state = 'busy';
		this.#advance();
		this.#cancel();
		this.#cancel = this.#schedule();
	}

	stop(): void {
		this.#state = 'stopped';
		this.#cancel();
	}

	#schedule(): Cancel {
		return this.#clock.schedule(() => this.#tick(), this.#state === 'idle' ? idleTickMs : tickMs);
	}

	#tick(): void {
		this.#advance();
		const state = this.#onTick();
		if (this.#state === 'stopped') return;
		this.#state = state;
		// The checks may have called `wake`.
		this.#cancel();
		this.#cancel = this.#schedule();
	}

	#advance(): void {
		const now = this.#clock.now();
		this.now += Math.min(maxTickMs, now - this.#advancedAt);
		this.#advancedAt = now;
	}
}
