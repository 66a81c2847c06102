export type TickTimerOptions = {
	/** Length of a tick. */
	readonly tickMs: number;
	/** Milliseconds of a monotonic clock. */
	readonly now: () => number;
	/** Returns a function that cancels it. */
	readonly schedule: (run: () => void, ms: number) => () => void;
	/** One tick of the core. */
	readonly tick: () => void;
	/** See Replica.nextDueTick. */
	readonly nextDueTick: () => number;
	/** Called after a tick that was due. */
	readonly onDue: () => void;
};

/**
 * The time of the core. An idle replica sleeps until its next heartbeat, because what it costs to count ticks is to be woken for
 * them. The ticks that have passed are counted together, at the end or before another input.
 *
 * After a pause of the process no more ticks come than were planned, so that the leader is not suspected for the pause.
 */
export class TickTimer {
	readonly #options: TickTimerOptions;
	/** Until then, all ticks are counted. */
	#countedMs = 0;
	/** How many ticks are left; the last one is due. */
	#ticks = 1;
	#cancel = () => {};

	constructor(options: TickTimerOptions) {
		this.#options = options;
	}

	/** Begins with a tick. */
	start(): void {
		const {now, tickMs} = this.#options;
		this.#countedMs = now() - tickMs;
		this.#wake();
	}

	/** To be called before the core gets an input that is no tick. */
	beforeInput(): void {
		if (this.#ticks === 1) return;
		const {now, tickMs} = this.#options;
		this.#count(Math.min(this.#ticks - 1, Math.floor((now() - this.#countedMs) / tickMs)));
	}

	/** To be called after it: another tick may be due. */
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
		// Timers are always a little late. That is no pause, and the next tick comes sooner.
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
