import type {Clock} from '../environment.ts';

export type TickTimerOptions = Pick<Clock, 'now' | 'schedule'> & {
	readonly tickMs: number;
	/** Advances the core by one tick. */
	readonly tick: () => void;
	/** Returns the number of ticks until there is work to do; see `Replica.nextDueTick`. */
	readonly nextDueTick: () => number;
	/** Called after each tick at which work was due. */
	readonly onDue: () => void;
};

/**
 * Drives the core's clock. Waking up is the main cost of a tick, so an idle replica sleeps until its next
 * heartbeat. The elapsed ticks are then delivered together, on waking or before any other input.
 *
 * After the process was suspended, the core gets no more ticks than were scheduled, so that the pause does
 * not make it suspect the leader.
 */
export class TickTimer {
	readonly #options: TickTimerOptions;
	/** The time up to which all ticks have been delivered. */
	#countedMs = 0;
	/** The number of ticks left in the current sleep. Work is due on the final tick. */
	#ticks = 1;
	#cancel = () => {};

	constructor(options: TickTimerOptions) {
		this.#options = options;
	}

	/** Starts the timer, and delivers the first tick immediately. */
	start(): void {
		const {now, tickMs} = this.#options;
		this.#countedMs = now() - tickMs;
		this.#wake();
	}

	/** Delivers the elapsed ticks. Call it before giving the core any input other than a tick. */
	beforeInput(): void {
		if (this.#ticks === 1) return;
		const {now, tickMs} = this.#options;
		this.#count(Math.min(this.#ticks - 1, Math.floor((now() - this.#countedMs) / tickMs)));
	}

	/**
	 * Reschedules the timer. Call it after any input other than a tick, which may have changed the next due
	 * tick.
	 */
	afterInput(): void {
		if (this.#ticks === 1) return;
		const ticks = this.#options.nextDueTick();
		if (ticks !== this.#ticks) this.#sleep(ticks);
	}

	#sleep(ticks: number): void {
		const {now, schedule, tickMs} = this.#options;
		this.#ticks = ticks;
		this.#cancel();
		this.#cancel = schedule(() => this.#wake(), Math.max(0, this.#countedMs + ticks * tickMs - now()));
	}

	#wake(): void {
		const {now, onDue, nextDueTick, tickMs} = this.#options;
		this.#count(this.#ticks);
		// The next sleep makes up for a late timer, but a delay of a whole tick counts as a pause.
		if (now() - this.#countedMs >= tickMs) this.#countedMs = now();
		onDue();
		this.#sleep(nextDueTick());
	}

	#count(ticks: number): void {
		for (let count = 0; count < ticks; count++) {
			this.#ticks--;
			this.#countedMs += this.#options.tickMs;
			this.#options.tick();
		}
	}
}
