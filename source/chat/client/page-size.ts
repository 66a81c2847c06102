import {estimatePageBytes, minPageBytes} from '../model/protocol/slow-links.ts';
import type {ChatMessage} from '../model/state/types.ts';

/** How long a page should occupy the link, and thus how long it may hold up a result. */
const targetMs = 400;
const initialBytes = 4096;
/** A link that carries less than this in `targetMs` is narrow. */
const narrowBytes = 16_384;
/** From this size on, only the replica's own limit applies. */
const unlimitedBytes = 131_072;
/** Growth is gradual, because a throttled link lets a short burst through at full speed. */
const maxGrowth = 4;

/** Fits the pages of messages that one connection requests to its link, much like TCP's slow start. */
export class PageSize {
	#bytes = initialBytes;
	#minRoundTripMs: number | undefined;
	/** Whether the link has proved so slow that pages should be requested one at a time. */
	isNarrow = false;

	/** The field that limits the answer to a `subscribe` or a `read`. */
	get limit(): {readonly bytes?: number} {
		return this.#bytes < unlimitedBytes ? {bytes: this.#bytes} : {};
	}

	/** Records the time that a probe took, so that distance is not mistaken for a lack of bandwidth. */
	onRoundTrip(ms: number): void {
		this.#minRoundTripMs = Math.min(ms, this.#minRoundTripMs ?? ms);
	}

	/** Records a page that has taken `elapsedMs` to arrive. */
	onPage(messages: readonly ChatMessage[], elapsedMs: number): void {
		const bytes = estimatePageBytes(messages);
		const growth = (targetMs + (this.#minRoundTripMs ?? 0)) / Math.max(1, elapsedMs);
		const fitting = Math.round(bytes * Math.min(maxGrowth, growth));
		// A page that is mostly empty was not held up by its size, but for example by a search.
		const isTooLarge = growth < 1 && bytes >= this.#bytes / maxGrowth;
		this.#bytes = Math.min(unlimitedBytes, Math.max(isTooLarge ? minPageBytes : this.#bytes, fitting));
		this.isNarrow = (this.isNarrow || isTooLarge) && this.#bytes < narrowBytes;
	}
}
