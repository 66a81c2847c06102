import {estimatePageBytes, minPageBytes} from '../../model/protocol/slow-links.ts';
import type {ChatMessage} from '../../model/state/types.ts';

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
	/** How many of the replica's largest pages the link carries in `targetMs`, judging by the latest page. */
	fullPages = 1;

	/** The field that limits the answer to a `subscribe` or a `read`. */
	get limit(): {readonly bytes?: number} {
		return this.#bytes < unlimitedBytes ? {bytes: this.#bytes} : {};
	}

	/** Records the time that a probe took, so that distance is not mistaken for a lack of bandwidth. */
	onRoundTrip(ms: number): void {
		this.#minRoundTripMs = Math.min(ms, this.#minRoundTripMs ?? ms);
	}

	/**
	 * Records a page that arrived `elapsedMs` after it was requested. That includes waits at both ends, so
	 * `transferMs`, the time since the page's announcement, counts instead if it is known.
	 */
	onPage(messages: readonly ChatMessage[], elapsedMs: number, transferMs?: number): void {
		const bytes = estimatePageBytes(messages);
		const allowedMs = targetMs + (transferMs === undefined ? (this.#minRoundTripMs ?? 0) : 0);
		const growth = allowedMs / Math.max(1, transferMs ?? elapsedMs);
		const fitting = Math.round(bytes * Math.min(maxGrowth, growth));
		// A page that is mostly empty was not held up by its size, but for example by a search.
		const isTooLarge = growth < 1 && bytes >= this.#bytes / maxGrowth;
		this.#bytes = Math.min(unlimitedBytes, Math.max(isTooLarge ? minPageBytes : this.#bytes, fitting));
		this.fullPages = bytes < unlimitedBytes ? 1 : Math.max(1, Math.floor(fitting / bytes));
		this.isNarrow = (this.isNarrow || isTooLarge) && this.#bytes < narrowBytes;
	}
}
