import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import type {Clock, LogPoint, TransferChannel} from '../../../replication/index.ts';
import type {LogBytes, LogBytesRequest, LogTransfer} from '../../model/protocol/messages.ts';
import {decodeLogLines, type LogLine} from '../../model/state/log-lines.ts';
import {LogWalk} from '../../model/state/log-walk.ts';
import type {RedactedSlot} from '../../model/state/redaction.ts';

/** How long to wait for a reply before asking another peer. The silent peer can be retried slightly later. */
const retryMs = 1000;
/** Pauses stop this long after a transfer starts, which bounds the delay they add. */
const maxRestMs = 5000;
/** How long a peer is avoided after it sent invalid data. */
const banMs = 10_000;
/** The limit on buffered, unverified bytes. It is far larger than any slot. */
const maxPartBytes = 67_108_864;

/** A slot fetched from a peer, as both decoded lines and the exact text to append. */
export type FetchedSlot = {readonly end: LogPoint; readonly lines: readonly LogLine[]; readonly text: string};

type LogFetcherOptions = {
	readonly transfers: TransferChannel<LogTransfer>;
	readonly clock: Pick<Clock, 'now' | 'schedule'>;
	/** Returns the end of the local log. */
	end(): LogPoint;
	/** Applies the next slots. `redacted` lists the ones with erased texts. */
	apply(slots: readonly FetchedSlot[], redacted: readonly RedactedSlot[]): void;
	/**
	 * Reads about `maxBytes` of the local log for a peer. The part's `hash` is the log hash at its end, or null
	 * if more data must follow before it can be verified.
	 */
	read(fromByte: number, maxBytes: number, done: (part: Omit<LogBytes, 'type' | 'fromByte'>) => void): void;
};

/**
 * State transfer for a replica that is far behind: fetches the rest of the chat log from a peer. The file is
 * identical on all replicas, so another peer can resume at any byte. Parts are requested one at a time to
 * avoid delaying other traffic, and are applied only once their hash chain matches the sender's.
 */
export class LogFetcher {
	readonly #options: LogFetcherOptions;
	/** Received but unverified bytes, which continue the local log at `#startByte`. */
	#received: Buffer = Buffer.alloc(0);
	#startByte = 0;
	/** The redaction records that peers sent with the unverified bytes. */
	readonly #redacted = new Map<Slot, RedactedSlot>();
	/** The peer that sent all of `#received`, or undefined if several peers contributed. */
	#sender: ReplicaId | undefined;
	/** The offset of the outstanding request, or undefined once it has been answered. */
	#requestedByte: number | undefined;
	/** When the next request may be sent if no reply arrives. */
	#retryAtMs = Number.NEGATIVE_INFINITY;
	/** When the fetcher started passing over the leader in favor of other peers. Reset by each reply. */
	#leaderDeferredAtMs: number | undefined;
	#progressAtMs = Number.NEGATIVE_INFINITY;
	/** When the fetcher stops pausing between parts. */
	#restUntilMs = 0;
	/** The length of the peer's log, according to the previous part. */
	#peerLogBytes = Number.POSITIVE_INFINITY;
	/** The earliest time to retry each peer that did not answer or sent invalid data. */
	readonly #notBeforeMs = new Map<ReplicaId, number>();

	constructor(options: LogFetcherOptions) {
		this.#options = options;
	}

	/** Requests the next part if one is due. Called on each heartbeat from a peer that is far ahead. */
	requestFrom(peer: ReplicaId): void {
		const now = this.#options.clock.now();
		const isDeferred = this.#isLeaderDeferred(peer, now);
		if (isDeferred || now < this.#retryAtMs || now < (this.#notBeforeMs.get(peer) ?? 0)) return;
		if (now - this.#progressAtMs > maxRestMs) this.#restUntilMs = now + maxRestMs;
		this.#request(peer);
	}

	onRequest(from: ReplicaId, {fromByte}: LogBytesRequest): void {
		const {read, transfers} = this.#options;
		const maxBytes = transfers.pageBytes(from, fromByte);
		if (maxBytes === 0) return;
		read(fromByte, maxBytes, part => {
			const bytes = part.data.length;
			const page = {offset: fromByte, bytes, hasMore: fromByte + bytes < part.logBytes};
			transfers.sendPage(from, {type: 'logBytes', fromByte, ...part}, page);
		});
	}

	onBytes(from: ReplicaId, {fromByte, data, hash, logBytes, redacted = []}: LogBytes) {
		const {apply, clock, transfers} = this.#options;
		// Ignore late and unsolicited replies.
		if (fromByte !== this.#requestedByte) return;
		this.#requestedByte = undefined;
		const receivedAtMs = clock.now();
		this.#leaderDeferredAtMs = undefined;
		this.#notBeforeMs.delete(from);
		transfers.onProgress();
		// The local log has grown by other means since the request, so restart from its new end.
		if (fromByte !== this.#findNextByte()) return this.#request(from);
		this.#sender = this.#received.length === 0 || this.#sender === from ? from : undefined;
		this.#received = Buffer.concat([this.#received, Buffer.from(data, 'latin1')]);
		for (const slot of redacted) this.#redacted.set(slot.slot, slot);
		const nextByte = this.#findNextByte();
		if (hash !== null) {
			const taken = this.#takeSlots(hash);
			if (!taken) return this.#discard();
			if (taken.slots.length > 0) apply(taken.slots, taken.redacted);
		} else if (this.#received.length > maxPartBytes) return this.#discard();

		this.#progressAtMs = clock.now();
		const hasLogGrown = logBytes > this.#peerLogBytes;
		this.#peerLogBytes = logBytes;
		if (nextByte >= logBytes) {
			// Bytes beyond the end of this peer's log cannot be verified, and the peer that sent them may be gone.
			this.#clearBuffer();
			this.#retryAtMs = Number.NEGATIVE_INFINITY;
			transfers.onComplete();
		} else if (data !== '') this.#continue(from, hasLogGrown ? clock.now() - receivedAtMs : 0);
	}

	/**
	 * Returns the offset of the next part. Discards buffered bytes if the local log has grown by other means.
	 */
	#findNextByte(): number {
		const {bytes} = this.#options.end();
		if (this.#startByte !== bytes) this.#received = Buffer.alloc(0);
		this.#startByte = bytes;
		return bytes + this.#received.length;
	}

	/** The leader is the busiest replica, so it is asked only if no other peer answers for `retryMs`. */
	#isLeaderDeferred(peer: ReplicaId, now: number): boolean {
		if (peer !== this.#options.transfers.leader()) return false;
		this.#leaderDeferredAtMs ??= now;
		return now - this.#leaderDeferredAtMs < retryMs;
	}

	#request(peer: ReplicaId): void {
		const now = this.#options.clock.now();
		this.#retryAtMs = now + retryMs;
		this.#notBeforeMs.set(peer, now + 1.5 * retryMs);
		this.#requestedByte = this.#findNextByte();
		this.#options.transfers.send(peer, {type: 'logBytesRequest', fromByte: this.#requestedByte});
	}

	/**
	 * Requests the next part. `competingMs` is how long the last one took if the cluster has decided slots
	 * meanwhile. The fetcher pauses as long, which leaves half of the time to replicas on the same CPU.
	 */
	#continue(peer: ReplicaId, competingMs: number) {
		const {clock, transfers} = this.#options;
		const now = clock.now();
		// Cap the pause, since the measured time is inflated if the process was suspended.
		const restMs = Math.round(Math.min(competingMs, this.#restUntilMs - now));
		if (transfers.leader() === null || restMs < 1) return this.#request(peer);
		this.#retryAtMs = now + restMs + retryMs;
		clock.schedule(() => this.#request(peer), restMs);
	}

	/**
	 * Empties the buffer and decodes it into slots. Returns undefined unless it is valid and leads to `hash`.
	 */
	#takeSlots(hash: string) {
		const bytes = this.#received;
		this.#received = Buffer.alloc(0);
		const walk = new LogWalk(this.#options.end(), this.#redacted);
		const found = [...walk.add(bytes), ...walk.finish()];
		if (walk.end.hash !== hash || walk.end.bytes !== this.#startByte + bytes.length) return undefined;
		const slots: FetchedSlot[] = [];
		const redacted: RedactedSlot[] = [];
		for (const {end, lines: encoded} of found) {
			const text = encoded.toString();
			const lines = decodeLogLines(text);
			if (!lines) return undefined;
			slots.push({end, lines, text});
			const known = this.#redacted.get(end.slot);
			if (!known) continue;
			const start = end.bytes - encoded.length;
			if (!known.texts.every(([from, to]) => from >= start && to <= end.bytes)) return undefined;
			redacted.push(known);
		}

		this.#redacted.clear();
		return {slots, redacted};
	}

	#clearBuffer(): void {
		this.#received = Buffer.alloc(0);
		this.#redacted.clear();
	}

	/** Discards bytes that failed verification. If they all came from one peer, bans that peer for a while. */
	#discard(): void {
		const now = this.#options.clock.now();
		this.#clearBuffer();
		this.#retryAtMs = now;
		if (this.#sender === undefined) return;
		this.#notBeforeMs.set(this.#sender, now + banMs);
		this.#options.transfers.onMismatch(this.#sender);
	}
}
