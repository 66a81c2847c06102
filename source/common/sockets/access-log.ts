import type {Logger} from '../logger.ts';
import {countOf} from '../text/count-of.ts';
import {networkOf} from './local-address.ts';

const intervalMs = 60_000;
/** Limits on distinct lines per interval. The second keeps one network from crowding out the others. */
const maxLines = 50;
const maxLinesPerNetwork = 5;

type Timers = {schedule(run: () => void, ms: number): unknown};
const systemTimers: Timers = {schedule: (run, ms) => setTimeout(run, ms).unref()};

/**
 * Logs refused connections and fault commands by source network. Repeated lines are counted and summarized
 * once a minute, so that an attacker cannot flood the log.
 */
export class AccessLog {
	readonly #log: Logger;
	readonly #timers: Timers;
	readonly #onRefused: (network: string) => void;
	/** How many times each line has been repeated in this interval. */
	readonly #repetitions = new Map<string, number>();
	/** The number of distinct lines that each network has logged in this interval. */
	readonly #lines = new Map<string, number>();
	readonly #refused = new Set<string>();
	#others = 0;

	/** `onRefused` is called at most once a minute for each network whose connections are refused. */
	constructor(log: Logger, timers = systemTimers, onRefused: (network: string) => void = () => {}) {
		this.#log = log;
		this.#timers = timers;
		this.#onRefused = onRefused;
	}

	/** Logs that a connection from this address was refused or closed. */
	refuse(address: string, reason: string): void {
		const network = networkOf(address);
		if (!this.add(address, `refused: ${reason}`) || this.#refused.has(network)) return;
		this.#refused.add(network);
		this.#onRefused(network);
	}

	/**
	 * Logs `what` prefixed with the address's network, as in `10.0.0.7: alice sends the fault command kill`.
	 * Returns false if the line was suppressed as a duplicate or by the rate limit, from which administrators
	 * are exempt.
	 */
	add(address: string, what: string, isAdministrator = false): boolean {
		const network = networkOf(address);
		const line = `${network}: ${what}`;
		if (this.#repetitions.size === 0) this.#timers.schedule(() => this.#summarize(), intervalMs);
		const repetitions = this.#repetitions.get(line);
		if (repetitions !== undefined) {
			this.#repetitions.set(line, repetitions + 1);
			return false;
		}

		const lines = this.#lines.get(network) ?? 0;
		if (!isAdministrator && (this.#repetitions.size >= maxLines || lines >= maxLinesPerNetwork)) {
			this.#others++;
			return false;
		}

		this.#lines.set(network, lines + 1);
		this.#repetitions.set(line, 0);
		this.#log(line, isAdministrator ? 'info' : 'warn');
		return true;
	}

	#summarize(): void {
		for (const [line, repetitions] of this.#repetitions)
			if (repetitions > 0)
				this.#log(`${line} (${countOf(repetitions, 'more time')} in the last minute)`, 'warn');
		if (this.#others > 0) this.#log(`${this.#others} other lines were suppressed in the last minute`, 'warn');
		this.#repetitions.clear();
		this.#lines.clear();
		this.#refused.clear();
		this.#others = 0;
	}
}
