import type {Cancel, Clock} from '../../source/replication/environment.ts';

/** A fake clock that advances, and runs its timers, only when the test tells it to. */
export class ManualClock implements Clock {
	#nowMs = 0;
	readonly #timers = new Set<{readonly atMs: number; readonly run: () => void}>();

	now = (): number => this.#nowMs;

	time = this.now;

	schedule = (run: () => void, ms: number): Cancel => {
		const timer = {atMs: this.#nowMs + ms, run};
		this.#timers.add(timer);
		return () => void this.#timers.delete(timer);
	};

	defer = (run: () => void): void => void this.schedule(run, 0);

	/** Moves the time forward without running any callback, as in a busy process. */
	skip(ms: number): void {
		this.#nowMs += ms;
	}

	/** Moves the time forward, then runs the callbacks that are due. */
	advance(ms: number): void {
		this.skip(ms);
		for (const timer of this.#timers) {
			if (timer.atMs > this.#nowMs) continue;
			this.#timers.delete(timer);
			timer.run();
		}
	}
}
