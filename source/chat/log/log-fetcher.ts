import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {Clock, LogPoint, TransferChannel} from '../../replication/index.ts';
import type {LogBytes, LogBytesRequest, LogTransfer} from '../protocol/messages.ts';
import {decodeLogLines, type LogLine} from '../state/log-lines.ts';
import {LogWalk} from '../state/log-walk.ts';
import type {RedactedSlot} from '../state/redaction.ts';

/** Time to wait for a reply before another peer is asked, and a little later this one again. */
const retryMs = 1000;
/**
 * While a leader is active, a replica that catches up pauses after each part, for `restShare` times the time that the part
 * took. Other replicas may run on the same CPU, and would lose a third of their throughput.
 */
const restShare = 8;
/** Pauses end this long after the start, so they delay it by no more. */
const maxRestMs = 5000;
/** How long a peer is not asked after it sent invalid data. */
const banMs = 10_000;
/** Far more than a slot can have. */
const maxPartBytes = 67_108_864;

/** A slot that follows the own log, with its lines as they stand in the file. */
export type FetchedSlot = {readonly end: LogPoint; readonly lines: readonly LogLine[]; readonly text: string};

/** What fetching the log needs from its replica. */
type LogFetcherOptions = {
	readonly transfers: TransferChannel<LogTransfer>;
	readonly clock: Pick<Clock, 'now' | 'schedule'>;
	/** The end of the own log. */
	end(): LogPoint;
	/** Takes the next slots. `redacted`: those that have lost texts. */
	apply(slots: readonly FetchedSlot[], redacted: readonly RedactedSlot[]): void;
	/**
	 * Reads about `maxBytes` of the own log for a peer. `hash`: the chain after them, or null if more must follow before they
	 * can be checked.
	 */
	read(fromByte: number, maxBytes: number, done: (part: Omit<LogBytes, 'type' | 'fromByte'>) => void): void;
};

/**
 * Brings a replica that is far behind up to date: it asks a peer for the chat log from where its own one ends. The file is
 * the same everywhere, so another peer can continue at any byte. Parts are asked for one by one, so that other traffic is
 * not delayed, and nothing is applied before the hash chain over it ends in a hash that the sender has.
 */
export class LogFetcher {
	readonly #options: LogFetcherOptions;
	/** Received, and not checked yet: what follows the own log from `#startByte` on. */
	#received: Buffer = Buffer.alloc(0);
	#startByte = 0;
	/** What peers say about slots that have lost texts. */
	readonly #redacted = new Map<Slot, RedactedSlot>();
	/** The peer that sent all of `#received`; undefined if there were several. */
	#sender: ReplicaId | undefined;
	/** What the last request asked for; undefined once it is answered. */
	#requestedByte: number | undefined;
	/** When the next request may be sent, if no reply comes before. */
	#retryAtMs = Number.NEGATIVE_INFINITY;
	/** When the leader was first passed over since the last answer. */
	#leaderDeferredAtMs: number | undefined;
	#progressAtMs = Number.NEGATIVE_INFINITY;
	/** When pauses between parts end. */
	#restUntilMs = 0;
	/** When a peer may be asked that has not answered, or has sent invalid data. */
	readonly #notBeforeMs = new Map<ReplicaId, number>();

	constructor(options: LogFetcherOptions) {
		this.#options = options;
	}

	/** Called at every heartbeat of a peer that has what this replica needs. */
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
		// A late reply, or one for which nobody has asked.
		if (fromByte !== this.#requestedByte) return;
		this.#requestedByte = undefined;
		const receivedAtMs = clock.now();
		this.#leaderDeferredAtMs = undefined;
		this.#notBeforeMs.delete(from);
		transfers.onProgress();
		// The own log has grown in another way meanwhile.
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
		if (hash !== null && nextByte >= logBytes) {
			this.#retryAtMs = Number.NEGATIVE_INFINITY;
			transfers.onComplete();
		} else if (data !== '') this.#continue(from, receivedAtMs);
	}

	/** Where the next part begins. What was received is useless if the log has grown in another way. */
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

	/** Asks for the next part, after a pause. */
	#continue(peer: ReplicaId, receivedAtMs: number) {
		const {clock, transfers} = this.#options;
		const now = clock.now();
		// The limit also matters if the process was suspended in the middle of a part.
		const restMs = Math.round(Math.min(restShare * (now - receivedAtMs), this.#restUntilMs - now));
		if (transfers.leader() === null || restMs < 1) return this.#request(peer);
		this.#retryAtMs = now + restMs + retryMs;
		clock.schedule(() => this.#request(peer), restMs);
	}

	/** Returns what was received, if it leads to this hash. */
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

	/** What was received does not follow the own log. If one peer has sent all of it, another one is asked for a while. */
	#discard(): void {
		const now = this.#options.clock.now();
		this.#received = Buffer.alloc(0);
		this.#redacted.clear();
		this.#retryAtMs = now;
		if (this.#sender === undefined) return;
		this.#notBeforeMs.set(this.#sender, now + banMs);
		this.#options.transfers.onMismatch(this.#sender);
	}
}
