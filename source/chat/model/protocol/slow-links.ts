import type {ChatMessage} from '../state/types.ts';

/** The lowest rate, 16 kbit/s, at which an incomplete event is a sign of life. Slower trickles time out. */
export const minBytesPerMs = 2;
/** Either end closes a connection after this long without a sign of life. */
export const keepAliveMs = 10_000;
/** The longest that a probe or a ping may wait behind other data, however much of it arrives. */
export const maxBacklogMs = 60_000;

/** The smallest size to which a client limits its pages. A smaller page says nothing about a link. */
export const minPageBytes = 1024;

const receiptIntervalMs = 400;
/** A client probes once per second, so after this long a probe is probably waiting behind other data. */
const lateProbeMs = 1300;

/**
 * Decides when to send `received`. A sender cannot see whether its data is still moving, and its probes wait
 * behind that data, so the receiver tells it.
 */
export class Receipts {
	#bytes = 0;
	#since: number | null = null;
	/** When the first bytes after the last probe arrived. */
	#probedAt: number | null = null;
	#isProbeLate = false;

	/**
	 * Counts bytes that arrived at `now`, in milliseconds. Returns the number to report, if a receipt is due.
	 */
	add(bytes: number, now: number): number | undefined {
		this.#since ??= now;
		this.#probedAt ??= now;
		this.#isProbeLate = now - this.#probedAt >= lateProbeMs;
		this.#bytes += bytes;
		if (now - this.#since < receiptIntervalMs || this.#bytes < receiptIntervalMs * minBytesPerMs)
			return undefined;
		const total = this.#bytes;
		this.#bytes = 0;
		this.#since = now;
		return total;
	}

	/**
	 * Postpones the next receipt, because another sign of life has just been sent. Has no effect while a probe
	 * is late, since the sender then needs the byte count to extend its timeouts.
	 */
	postpone(): void {
		if (!this.#isProbeLate) this.#since = null;
	}

	/** Forgets the bytes so far. Call it when a probe has come through, which makes a receipt redundant. */
	reset(): void {
		this.#bytes = 0;
		this.#since = null;
		this.#probedAt = null;
	}
}

/** Returns the approximate size of an encoded message in bytes. Both ends measure pages with it. */
export const estimateBytes = ({reactions, text}: ChatMessage): number =>
	215 + text.length + 60 * (reactions?.length ?? 0);

export const estimatePageBytes = (messages: readonly ChatMessage[]): number =>
	messages.reduce((sum, message) => sum + estimateBytes(message), 0);
