import {writeSync} from 'node:fs';

/** How much text waits for a stalled reader before the oldest lines are dropped. */
const maxWaitingBytes = 256 * 1024;
const retryMs = 20;

/**
 * Writes lines to a non-blocking file descriptor without waiting for its reader. Lines that the reader cannot
 * take yet wait in a bounded buffer. The oldest are dropped first, because the newest explain a failure.
 * No method throws.
 */
export class LogWriter {
	readonly #descriptor: number;
	readonly #describeGap: (droppedLines: number) => string;
	readonly #waiting: Buffer[] = [];
	#waitingBytes = 0;
	#droppedLines = 0;
	/** The rest of the line that is being written. It is never dropped, so the reader sees only whole lines. */
	#current: Buffer | undefined;
	#retry: NodeJS.Timeout | undefined;

	/** `describeGap` returns the line that takes the place of dropped ones. */
	constructor(descriptor: number, describeGap: (droppedLines: number) => string) {
		this.#descriptor = descriptor;
		this.#describeGap = describeGap;
	}

	/** Writes a line at once if the reader keeps up, and otherwise later. */
	write(line: string): void {
		const bytes = Buffer.from(`${line}\n`);
		while (this.#waitingBytes + bytes.length > maxWaitingBytes && this.#takeOldest()) this.#droppedLines++;
		this.#waiting.push(bytes);
		this.#waitingBytes += bytes.length;
		if (this.#retry === undefined) this.#writeOrRetry();
	}

	/**
	 * Blocks the whole process until all lines are written, but at most for `timeoutMs`. Call before exiting.
	 */
	flush(timeoutMs: number): void {
		const deadline = performance.now() + timeoutMs;
		const neverNotified = new Int32Array(new SharedArrayBuffer(4));
		while (!this.#writeWaiting() && performance.now() < deadline) Atomics.wait(neverNotified, 0, 0, retryMs);
	}

	#writeOrRetry(): void {
		this.#retry = this.#writeWaiting() ? undefined : setTimeout(() => this.#writeOrRetry(), retryMs).unref();
	}

	/** Writes as much as the reader takes. Returns false if it is worth trying again. */
	#writeWaiting(): boolean {
		try {
			this.#current ??= this.#nextLine();
			while (this.#current) {
				const rest: Buffer = this.#current.subarray(writeSync(this.#descriptor, this.#current));
				this.#current = rest.length > 0 ? rest : this.#nextLine();
			}

			return true;
		} catch (error) {
			// After any other error, such as a closed pipe or a full disk, the next line makes the next attempt.
			return (error as NodeJS.ErrnoException).code !== 'EAGAIN';
		}
	}

	#nextLine(): Buffer | undefined {
		if (this.#droppedLines === 0) return this.#takeOldest();
		const notice = this.#describeGap(this.#droppedLines);
		this.#droppedLines = 0;
		return Buffer.from(`${notice}\n`);
	}

	#takeOldest(): Buffer | undefined {
		const line = this.#waiting.shift();
		this.#waitingBytes -= line?.length ?? 0;
		return line;
	}
}
