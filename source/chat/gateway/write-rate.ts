/** Seconds of silence that may be made up for at once: a pasted file, or a conversation after a break. */
const burstSeconds = 1024;

/**
 * Limits how much somebody writes, as what is in the log stays there for ever. Everybody has a number of bytes for each
 * second, and saves up those that are not used.
 */
export class WriteRate {
	readonly #bytesPerSecond: number;
	readonly #now: () => number;
	/** When everything will be saved up again, in milliseconds. Who wrote last comes last. */
	readonly #fullAt = new Map<string, number>();

	/** 0: no limit. `now`: milliseconds of a monotonic clock. */
	constructor(bytesPerSecond: number, now: () => number) {
		this.#bytesPerSecond = bytesPerSecond;
		this.#now = now;
	}

	/** Whether somebody has used no more than what can be saved up. */
	mayWrite(name: string): boolean {
		return (this.#fullAt.get(name) ?? 0) <= this.#now() + burstSeconds * 1000;
	}

	/** Counts the bytes of a message. The last one may be larger than what was left. */
	add(name: string, bytes: number): void {
		if (this.#bytesPerSecond === 0) return;
		const now = this.#now();
		const fullAt = Math.max(now, this.#fullAt.get(name) ?? 0) + (bytes / this.#bytesPerSecond) * 1000;
		this.#fullAt.delete(name);
		this.#fullAt.set(name, fullAt);
		// Who has saved up everything is like somebody who never wrote.
		for (const [other, at] of this.#fullAt) {
			if (at > now) return;
			this.#fullAt.delete(other);
		}
	}
}
