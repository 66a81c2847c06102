import {isOfNewcomers} from './fair-share.ts';
import {Turns} from './turns.ts';

/** How long clients may delay everything else at a time, such as messages of other replicas. */
const workMs = 5;
/**
 * What may be worked off without a pause: a thousand people who connect at once, because their replica has died, wait no longer
 * than they must. An attack lasts longer.
 */
const defaultBurstMs = 1000;

type Work = {
	readonly run: () => unknown;
	/** How long it takes besides, after the call. */
	readonly laterMs: number;
};

/**
 * The processor time for clients: in the long run at most half of it, as other things have to be done before they get an
 * answer. They take turns, as for everything.
 */
export class SharedTime {
	readonly #waiting = new Turns<Work>();
	readonly #forMany: Work[] = [];
	/** The time that those in `#waiting` get before the next work for many. */
	#owedMs = 0;
	#count = 0;
	#isScheduled = false;
	#pausedUntil = 0;
	readonly #burstMs: number;
	/** By how much the clients had more than their half. */
	#excessMs = 0;
	#changedAt = 0;

	constructor(burstMs = defaultBurstMs) {
		this.#burstMs = burstMs;
	}

	/**
	 * Calls `run` when it is the turn of those with this path; see `shareOf`. Nobody else has a turn before its promise
	 * resolves. People do not wait for each network: all strangers have as many turns as they.
	 */
	add(path: readonly string[], run: Work['run'], laterMs = 0): void {
		const group = isOfNewcomers(path[0] ?? '') ? 'strangers' : 'people';
		this.#waiting.add([group, ...path], `${this.#count++}`, {run, laterMs});
		this.#schedule();
	}

	/**
	 * The same for what is sent to many clients. After it, the others get as much time, not just one turn: else a crowd's answers to
	 * pings would wait until its connections time out.
	 */
	addForMany(run: Work['run']): void {
		this.#forMany.push({run, laterMs: 0});
		this.#schedule();
	}

	#schedule(): void {
		if (this.#isScheduled || this.#waiting.size + this.#forMany.length === 0) return;
		this.#isScheduled = true;
		const pauseMs = this.#pausedUntil - performance.now();
		const work = () => void this.#work();
		if (pauseMs < 1) setImmediate(work);
		else setTimeout(work, pauseMs);
	}

	async #work(): Promise<void> {
		const start = performance.now();
		this.#excessMs = Math.max(0, this.#excessMs - (start - this.#changedAt));
		let laterMs = 0;
		let workedMs = 0;
		while (workedMs < workMs) {
			const forMany = this.#owedMs <= 0 || this.#waiting.size === 0 ? this.#forMany.shift() : undefined;
			const next = forMany ?? this.#waiting.take();
			if (!next) break;
			await next.run();
			// The library handles a packet in the tick after the one that received it.
			await new Promise<void>(resolve => process.nextTick(resolve));
			laterMs += next.laterMs;
			const turnMs = performance.now() - start + laterMs - workedMs;
			this.#owedMs = forMany ? turnMs : this.#owedMs - turnMs;
			workedMs += turnMs;
		}

		// Not for longer: other processes may have had the processor meanwhile.
		const pauseMs = laterMs + Math.min(workedMs, workMs);
		this.#excessMs += pauseMs;
		this.#changedAt = performance.now();
		this.#pausedUntil = this.#excessMs > this.#burstMs ? this.#changedAt + pauseMs : 0;
		this.#isScheduled = false;
		this.#schedule();
	}
}
