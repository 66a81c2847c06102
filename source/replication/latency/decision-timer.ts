import type {Clock} from '../environment.ts';
import {Histogram} from './histogram.ts';

type DecisionTimerOptions = Pick<Clock, 'now'> & {
	/** Returns whether the command with this key still waits in the core's queue. */
	isPending(key: string): boolean;
};

/**
 * Measures the time from proposing a command on this replica to delivering its decision. Commands that are
 * proposed together travel together, so only the last one of each group is watched.
 */
export class DecisionTimer {
	readonly histogram = new Histogram();
	readonly #options: DecisionTimerOptions;
	/** The undecided groups by the key of their last command, oldest first. */
	readonly #groups = new Map<string, {readonly count: number; readonly atMs: number}>();

	constructor(options: DecisionTimerOptions) {
		this.#options = options;
	}

	/** Starts timing a group of `count` commands, unless it was rejected or is a retry. */
	onProposed(lastKey: string, count: number): void {
		const {isPending, now} = this.#options;
		if (isPending(lastKey) && !this.#groups.has(lastKey)) this.#groups.set(lastKey, {count, atMs: now()});
	}

	onDelivered(): void {
		const {isPending, now} = this.#options;
		for (const [key, {count, atMs}] of this.#groups) {
			if (isPending(key)) return;
			this.#groups.delete(key);
			this.histogram.record(now() - atMs, count);
		}
	}
}
