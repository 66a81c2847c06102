import {hash} from 'node:crypto';
import type {Logger} from '../../common/logger.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {Clock, TransferChannel} from '../../replication/index.ts';
import {TransferSource} from '../../replication/runtime.ts';

/** Asks for the snapshot of `slot`. If that is gone, the peer sends its latest one. */
export type SnapshotRequest = {
	readonly type: 'snapshotRequest';
	readonly slot: Slot;
	readonly fromByte: number;
};

/** The reply to a `SnapshotRequest`. */
export type SnapshotPart = {
	readonly type: 'snapshotPart';
	readonly slot: Slot;
	readonly fromByte: number;
	/** The length of the whole snapshot. */
	readonly bytes: number;
	/** SHA-256 of the whole snapshot, in hex. */
	readonly hash: string;
	/** The bytes of this part, as a Latin-1 string. */
	readonly data: string;
};
export type SnapshotTransfer = SnapshotRequest | SnapshotPart;

export const hashOf = (content: Buffer): string => hash('sha256', content);

/**
 * How long the source may be silent before another peer is asked. It pauses while taking its own snapshot.
 */
const sourceTimeoutMs = 3000;
/** How long a peer is avoided after it has sent a damaged snapshot. It may be the only source. */
const avoidMs = 5000;
/** Interval between the log lines of a long download. */
const progressMs = 3000;

type SnapshotFetcherOptions = Pick<Clock, 'now'> & {
	readonly transfers: Pick<TransferChannel<SnapshotTransfer>, 'send' | 'onProgress'>;
	appliedSlot(): Slot;
	onSnapshot(content: Buffer): void;
	/** Returns the address of a peer, for the log. */
	nameOf(peer: ReplicaId): string;
	readonly log: Logger;
};

/** A partial download: the first `length` bytes of one peer's snapshot. */
type Download = Pick<SnapshotPart, 'slot' | 'bytes' | 'hash'> & {
	readonly parts: Buffer[];
	length: number;
	/** The time at which progress is next logged, in monotonic milliseconds. */
	logAtMs: number;
	isLogged: boolean;
};

/**
 * Downloads a snapshot in parts, so that other traffic is not delayed, and from one peer at a time. Nodes
 * take their snapshots at different slots, so a download is kept for each peer: changing the source loses
 * nothing.
 */
export class SnapshotFetcher {
	readonly #options: SnapshotFetcherOptions;
	readonly #source: TransferSource;
	readonly #downloads = new Map<ReplicaId, Download>();
	readonly #avoidedUntilMs = new Map<ReplicaId, number>();
	/** The applied slot at the time of the last request for a part. */
	#appliedAtRequest: Slot = 0;

	constructor(options: SnapshotFetcherOptions) {
		this.#options = options;
		this.#source = new TransferSource(options.now, sourceTimeoutMs);
	}

	/** Starts or resumes a download, unless another peer is the source. Called on each heartbeat of `peer`. */
	requestFrom(peer: ReplicaId): void {
		const {appliedSlot, now, transfers} = this.#options;
		const isAvoided = now() < (this.#avoidedUntilMs.get(peer) ?? Number.NEGATIVE_INFINITY);
		const {slot = 0, length = 0} = this.#downloads.get(peer) ?? {};
		if (isAvoided || !this.#source.tryRequest(peer, length)) return;
		this.#appliedAtRequest = appliedSlot();
		transfers.send(peer, {type: 'snapshotRequest', slot, fromByte: length});
	}

	onPart(from: ReplicaId, part: SnapshotPart): void {
		const download = this.#downloadFor(from, part);
		if (!download) return;
		download.parts.push(Buffer.from(part.data, 'latin1'));
		download.length += part.data.length;
		const hasMore = download.length < download.bytes;
		this.#source.onPage(from, hasMore);
		this.#options.transfers.onProgress();
		this.#logProgress(from, download);
		if (!hasMore) this.#finish(from, download);
		// Continue only if no slots were applied meanwhile: catching up from another peer's log is cheaper.
		else if (this.#options.appliedSlot() === this.#appliedAtRequest) this.requestFrom(from);
	}

	/** Discards the downloads of snapshots that are no longer ahead of the applied state. */
	dropObsolete(): void {
		for (const [peer, {slot}] of this.#downloads)
			if (slot <= this.#options.appliedSlot()) this.#downloads.delete(peer);
	}

	/** Returns the download that this part continues or begins; undefined if the part is late or useless. */
	#downloadFor(from: ReplicaId, {slot, fromByte, bytes, hash}: SnapshotPart): Download | undefined {
		const {appliedSlot, now} = this.#options;
		const known = this.#downloads.get(from);
		if (known?.hash === hash) return fromByte === known.length ? known : undefined;
		// The peer has replaced a damaged snapshot with another one of the same slot, so start over.
		if (known?.slot === slot) this.#downloads.delete(from);
		if (fromByte > 0 || slot <= appliedSlot() || slot < (known?.slot ?? 0)) return undefined;
		const download = {slot, bytes, hash, parts: [], length: 0, logAtMs: now() + progressMs, isLogged: false};
		this.#downloads.set(from, download);
		return download;
	}

	#logProgress(from: ReplicaId, download: Download): void {
		const {log, nameOf, now} = this.#options;
		const {bytes, length, logAtMs, isLogged} = download;
		if (now() < logAtMs && !(isLogged && length >= bytes)) return;
		download.logAtMs = now() + progressMs;
		download.isLogged = true;
		const percent = Math.floor((100 * length) / bytes);
		log(`fetching a snapshot of ${(bytes / 1e6).toFixed(1)} MB from ${nameOf(from)}: ${percent} %`);
	}

	#finish(from: ReplicaId, {parts, hash: expected}: Download): void {
		const {log, nameOf, now, onSnapshot} = this.#options;
		const content = Buffer.concat(parts);
		this.#downloads.delete(from);
		if (hashOf(content) === expected) onSnapshot(content);
		else {
			log(`the snapshot of ${nameOf(from)} is damaged: check the disk of that node; asking the others`);
			this.#avoidedUntilMs.set(from, now() + avoidMs);
		}
	}
}
