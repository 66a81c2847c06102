/** Limits the bytes written per share with a token bucket, since the log keeps everything forever. */
export class WriteRateLimiter {
	readonly #bytesPerSecond: number;
	readonly #burstSeconds: number;
	readonly #now: () => number;
	/** The time in milliseconds at which each bucket will be full again, least recently used first. */
	readonly #fullAt = new Map<string, number>();

	/** A `bytesPerSecond` of 0 disables the limit. `now` returns milliseconds on a monotonic clock. */
	constructor(bytesPerSecond: number, burstSeconds: number, now: () => number) {
		this.#bytesPerSecond = bytesPerSecond;
		this.#burstSeconds = burstSeconds;
		this.#now = now;
	}

	/** Whether the named bucket is not overdrawn. */
	mayWrite(name: string): boolean {
		return (this.#fullAt.get(name) ?? 0) <= this.#now() + this.#burstSeconds * 1000;
	}

	/** Charges `bytes` to the named bucket, which may overdraw it. */
	add(name: string, bytes: number): void {
		if (this.#bytesPerSecond === 0) return;
		const now = this.#now();
		const fullAt = Math.max(now, this.#fullAt.get(name) ?? 0) + (bytes / this.#bytesPerSecond) * 1000;
		this.#fullAt.delete(name);
		this.#fullAt.set(name, fullAt);
		// A full bucket is equivalent to no entry, so drop full ones.
		for (const [other, at] of this.#fullAt) {
			if (at > now) return;
			this.#fullAt.delete(other);
		}
	}
}
