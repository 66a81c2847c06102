import type {ReplicaId} from '../../consensus/index.ts';

/** A source that is silent for this long is abandoned, however slow its earlier pages were. */
const maxTimeoutMs = 30_000;
/** Limits how fast the timeout grows, because the last page may belong to a transfer that ended long ago. */
const maxTimeoutGrowth = 4;
/** How long the first peer that is asked for a page may take before the others are asked too. */
const headStartMs = 250;

/**
 * Flow control on the receiving side of a transfer. Every peer offers the same data at every heartbeat, so
 * asking each time would multiply the traffic. The first peer that delivers remains the only source, and is
 * asked once for each page, until it has been silent for twice as long as its last page took.
 *
 * A replica that trails its peers by one page starts a new transfer for every page. So if a transfer ends
 * with a large page, the peer that is asked first in the next one gets a head start.
 */
export class TransferSource {
	readonly #now: () => number;
	readonly #minTimeoutMs: number;
	readonly #isReceivingFrom: (peer: ReplicaId) => boolean;
	#source: {readonly peer: ReplicaId; readonly pageAtMs: number; readonly timeoutMs: number} | undefined;
	/** The position of the page that was last requested from the source. */
	#requested: number | undefined;
	#endedWithLargePage = false;
	#headStart: {readonly peer: ReplicaId; readonly position: number; readonly untilMs: number} | undefined;

	/**
	 * `now` returns monotonic time in milliseconds. If pages can be too large for the link, `isReceivingFrom`
	 * must tell whether one may still be arriving.
	 */
	constructor(now: () => number, minTimeoutMs: number, isReceivingFrom = (_peer: ReplicaId) => false) {
		this.#isReceivingFrom = isReceivingFrom;
		this.#now = now;
		this.#minTimeoutMs = minTimeoutMs;
	}

	/** Returns whether to ask this peer for the page at `position` now, and if so records the request. */
	tryRequest(peer: ReplicaId, position: number): boolean {
		const active = this.#activePeer;
		if (active === undefined) return !this.#isReceivingFrom(peer) && this.#tryStart(peer, position);
		if (active !== peer || position === this.#requested) return false;
		this.#requested = position;
		return true;
	}

	/**
	 * Records the arrival of a page from a peer. `hasMore` is true if further pages are needed, and `isLarge`
	 * if a copy from every peer would be costly.
	 */
	onPage(peer: ReplicaId, hasMore: boolean, isLarge = false): void {
		if ((this.#activePeer ?? peer) !== peer) return;
		this.#endedWithLargePage = isLarge && !hasMore;
		const now = this.#now();
		const {pageAtMs = now, timeoutMs: lastTimeoutMs = 0} = this.#source ?? {};
		const grownMs = Math.min(2 * (now - pageAtMs), maxTimeoutGrowth * lastTimeoutMs, maxTimeoutMs);
		if (peer !== this.#activePeer) this.#requested = undefined;
		this.#source = hasMore
			? {peer, pageAtMs: now, timeoutMs: Math.max(grownMs, this.#minTimeoutMs)}
			: undefined;
	}

	#tryStart(peer: ReplicaId, position: number): boolean {
		if (!this.#endedWithLargePage) return true;
		const now = this.#now();
		if (this.#headStart?.position !== position)
			this.#headStart = {peer, position, untilMs: now + headStartMs};
		return peer === this.#headStart.peer || now >= this.#headStart.untilMs;
	}

	get #activePeer(): ReplicaId | undefined {
		const source = this.#source;
		if (!source) return undefined;
		const isRecent = this.#now() - source.pageAtMs <= source.timeoutMs;
		return isRecent || this.#isReceivingFrom(source.peer) ? source.peer : undefined;
	}
}
