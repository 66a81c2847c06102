import {hash} from 'node:crypto';
import type {ReplicaId, Slot} from '../consensus/index.ts';
import type {TransferChannel} from '../replication/index.ts';

/**
 * Requests the snapshot of `slot` from `fromByte` on. If that snapshot is gone, the peer sends its latest.
 */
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

export const hashOf = (content: string | Buffer): string => hash('sha256', content);

/** Time to wait for a reply before another peer is asked. */
const retryMs = 1000;

type SnapshotFetcherOptions = {
	readonly transfers: Pick<TransferChannel<SnapshotTransfer>, 'send' | 'onProgress'>;
	readonly onSnapshot: (slot: Slot, content: string) => void;
	/** Returns monotonic time in milliseconds. */
	readonly now: () => number;
};

/**
 * Downloads a peer's snapshot in parts, so that other traffic is not delayed. Any peer that has the same
 * snapshot can continue the download.
 */
export class SnapshotFetcher {
	readonly #options: SnapshotFetcherOptions;
	#parts: Buffer[] = [];
	#length = 0;
	/** SHA-256 of the snapshot being downloaded. */
	#hash = '';
	#slot: Slot = 0;
	#requestedAtMs = Number.NEGATIVE_INFINITY;

	constructor(options: SnapshotFetcherOptions) {
		this.#options = options;
	}

	/**
	 * Starts or resumes the download, unless a recent request is outstanding. Called on every heartbeat of the
	 * peer.
	 */
	requestFrom(peer: ReplicaId): void {
		if (this.#options.now() - this.#requestedAtMs >= retryMs) this.#request(peer);
	}

	onPart(from: ReplicaId, {slot, fromByte, bytes, hash: expected, data}: SnapshotPart): void {
		const {transfers, onSnapshot} = this.#options;
		if (expected !== this.#hash) this.#begin(slot, expected);
		// Ignore a late reply, or a part from the middle of a different snapshot.
		if (fromByte !== this.#length) return;
		this.#parts.push(Buffer.from(data, 'latin1'));
		this.#length += data.length;
		transfers.onProgress();
		if (this.#length < bytes) {
			this.#request(from);
			return;
		}

		const content = Buffer.concat(this.#parts);
		this.#begin(0, '');
		this.#requestedAtMs = Number.NEGATIVE_INFINITY;
		if (hashOf(content) === expected) onSnapshot(slot, content.toString());
	}

	#begin(slot: Slot, expected: string): void {
		this.#slot = slot;
		this.#hash = expected;
		this.#parts = [];
		this.#length = 0;
	}

	#request(peer: ReplicaId): void {
		this.#requestedAtMs = this.#options.now();
		this.#options.transfers.send(peer, {type: 'snapshotRequest', slot: this.#slot, fromByte: this.#length});
	}
}
