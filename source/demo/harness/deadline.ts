import {monotonicMs} from '../../common/monotonic.ts';
import {NoVerdictError} from './expectations.ts';

/** Starts measuring CPU usage. The returned function reports whether the CPUs have been saturated since. */
export type WatchProcessors = () => () => boolean;

/** A longer gap between two checks means that this process was suspended, for example by Ctrl+Z. */
const maxPauseMs = 1000;

/** A timeout for a scenario step. It restarts if this process is suspended. */
export class Deadline {
	readonly #seconds: number;
	readonly #watchProcessors: WatchProcessors;
	#end = 0;
	#checkedAt = 0;
	#wasMachineBusy: () => boolean = () => false;

	constructor(seconds: number, watch: WatchProcessors) {
		this.#seconds = seconds;
		this.#watchProcessors = watch;
		this.restart();
	}

	restart(): void {
		this.#checkedAt = monotonicMs();
		this.#end = this.#checkedAt + this.#seconds * 1000;
		this.#wasMachineBusy = this.#watchProcessors();
	}

	/**
	 * @throws Error if the deadline has passed, or `NoVerdictError` if an overloaded machine may be the cause.
	 */
	check(what: string): void {
		const now = monotonicMs();
		if (now - this.#checkedAt > maxPauseMs) this.restart();
		this.#checkedAt = now;
		if (now <= this.#end) return;
		const reason = `timeout after ${this.#seconds} s, waiting until ${what}`;
		throw this.#wasMachineBusy()
			? new NoVerdictError(`${reason}; the machine was too busy`)
			: new Error(reason);
	}
}
