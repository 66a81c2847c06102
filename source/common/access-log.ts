import {networkOf} from './local-address.ts';
import type {Logger} from './logger.ts';

const intervalMs = 60_000;
/** Different lines in an interval, in total and of one network, which must not hide what others do. */
const maxLines = 50;
const maxLinesPerNetwork = 5;

/**
 * Logs who was refused, and why, and who sends fault commands. What the same network repeats is counted, and logged once
 * a minute, so that strangers cannot fill the log.
 */
export class AccessLog {
	readonly #log: Logger;
	readonly #onRefused: (network: string) => void;
	/** How often each line was repeated since it was logged. */
	readonly #repetitions = new Map<string, number>();
	/** How many lines each network has. */
	readonly #lines = new Map<string, number>();
	readonly #refused = new Set<string>();
	#others = 0;

	/** `onRefused`: called once a minute with each network whose connections are refused. */
	constructor(log: Logger, onRefused: (network: string) => void = () => {}) {
		this.#log = log;
		this.#onRefused = onRefused;
	}

	/** A connection was refused or closed. */
	refuse(address: string, reason: string): void {
		const network = networkOf(address);
		if (!this.add(address, `refused: ${reason}`) || this.#refused.has(network)) return;
		this.#refused.add(network);
		this.#onRefused(network);
	}

	/**
	 * `what` follows the address of the network, as in `10.0.0.7: alice sends the fault command kill`. Returns whether it
	 * was logged at once, as everything is that an administrator does.
	 */
	add(address: string, what: string, isAdministrator = false): boolean {
		const network = networkOf(address);
		const line = `${network}: ${what}`;
		if (this.#repetitions.size === 0) setTimeout(() => this.#summarize(), intervalMs).unref();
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
			if (repetitions > 0) this.#log(`${line} (${repetitions} more times within a minute)`, 'warn');
		if (this.#others > 0) this.#log(`${this.#others} other lines within a minute are not listed`, 'warn');
		this.#repetitions.clear();
		this.#lines.clear();
		this.#refused.clear();
		this.#others = 0;
	}
}
