import {createHash, type Hash} from 'node:crypto';
import {basename, join} from 'node:path';
import {storageLostError} from '../../common/errors.ts';
import {unlessMissing} from '../../common/system-errors.ts';
import type {Slot} from '../../consensus/index.ts';
import {type Host, type LogPoint, logStart, writeAtomically} from '../../replication/index.ts';
import {hashOf, type SnapshotPart, type SnapshotRequest} from './snapshot-fetcher.ts';

/** A superseded snapshot is kept for this long after a peer has last asked for a part of it. */
const pinMs = 60_000;

/** A position within one of the snapshots. */
type SnapshotOffset = {readonly snapshot: LogPoint; readonly offset: number};

/**
 * The snapshot files of a node. The journal identifies its starting snapshot by slot, length and hash, so a
 * new snapshot is written first, then a journal that starts from it, and only then is the older one removed.
 * A snapshot that a peer is downloading is pinned; otherwise a slow download would restart forever. It is
 * verified as it is sent, and never sent again once it has turned out to be damaged.
 */
export class SnapshotFiles {
	readonly #host: Pick<Host, 'clock' | 'disk'>;
	readonly #directory: string;
	#latest: LogPoint;
	/** The snapshots that peers are downloading, by slot. */
	readonly #pinned = new Map<Slot, {readonly snapshot: LogPoint; readonly untilMs: number}>();
	/** The running hash of the first `bytes` of each snapshot that is being sent. */
	readonly #sent = new WeakMap<LogPoint, {readonly hash: Hash; readonly bytes: number}>();
	readonly #damaged = new WeakSet<LogPoint>();

	constructor(host: Pick<Host, 'clock' | 'disk'>, directory: string, latest = logStart) {
		this.#host = host;
		this.#directory = directory;
		this.#latest = latest;
	}

	/** The snapshot at which the journal starts; `logStart` if none was ever taken. */
	get latest(): LogPoint {
		return this.#latest;
	}

	/** True if `readPart` has found the latest snapshot damaged, so that it has to be replaced. */
	get isLatestDamaged(): boolean {
		return this.#damaged.has(this.#latest);
	}

	/** True if a peer has recently asked for a part of a snapshot. */
	get isBeingDownloaded(): boolean {
		return [...this.#pinned.values()].some(({untilMs}) => untilMs >= this.#host.clock.now());
	}

	/**
	 * Resolves with the latest snapshot; undefined if none was ever taken. Rejects if it is missing or damaged.
	 */
	async readLatest(): Promise<Buffer | undefined> {
		const {slot, hash} = this.#latest;
		if (slot === logStart.slot) return undefined;
		const path = this.#pathOf(slot);
		const content = await unlessMissing(this.#host.disk.read(path));
		if (!content) throw storageLostError(`${path} is missing`);
		if (hashOf(content) !== hash) throw storageLostError(`${path} is damaged`);
		return content;
	}

	/** Writes a snapshot durably. Resolves with the point at which the next journal has to start. */
	async write(slot: Slot, content: Buffer): Promise<LogPoint> {
		await writeAtomically(this.#pathOf(slot), content, this.#host.disk);
		return {slot, position: 0, bytes: content.length, hash: hashOf(content)};
	}

	/** Removes the snapshots that are no longer needed. Call it once the journal starts at `latest`. */
	async setLatest(latest: LogPoint): Promise<void> {
		const {clock, disk} = this.#host;
		this.#latest = latest;
		for (const [slot, {untilMs}] of this.#pinned) if (untilMs < clock.now()) this.#pinned.delete(slot);
		const kept = [latest.slot, ...this.#pinned.keys()].map(nameOf);
		for (const name of await disk.list(this.#directory))
			if (name.startsWith(namePrefix) && !kept.includes(name))
				await disk.removeAll(join(this.#directory, name));
	}

	/**
	 * Returns the position at which a peer's download continues, and pins that snapshot. Falls back to the
	 * start of the latest snapshot if the requested one is gone; undefined if there is no intact snapshot.
	 */
	locate({slot, fromByte}: SnapshotRequest): SnapshotOffset | undefined {
		const snapshot = this.#pinned.get(slot)?.snapshot ?? this.#latest;
		if (snapshot.slot === logStart.slot || this.#damaged.has(snapshot)) return undefined;
		this.#pinned.set(snapshot.slot, {snapshot, untilMs: this.#host.clock.now() + pinMs});
		return {snapshot, offset: slot === snapshot.slot && fromByte < snapshot.bytes ? fromByte : 0};
	}

	/**
	 * Reads a part of a snapshot. Resolves with undefined if the file is missing or damaged, and calls
	 * `onDamage` with a description the first time.
	 */
	async readPart(
		{snapshot, offset}: SnapshotOffset,
		maxBytes: number,
		onDamage: (problem: string) => void,
	): Promise<SnapshotPart | undefined> {
		const {slot, bytes, hash} = snapshot;
		const path = this.#pathOf(slot);
		const length = Math.min(maxBytes, bytes - offset);
		const part = await unlessMissing(this.#host.disk.readRange(path, offset, length));
		if (this.#damaged.has(snapshot)) return undefined;
		if (part?.length === length && this.#verify({snapshot, offset}, part))
			return {type: 'snapshotPart', slot, fromByte: offset, bytes, hash, data: part.toString('latin1')};
		this.#damaged.add(snapshot);
		this.#pinned.delete(slot);
		onDamage(`${path} is ${part ? 'damaged' : 'missing'}`);
		return undefined;
	}

	/**
	 * Adds the new bytes of a part to the running hash, which saves reading the file twice. Returns false if
	 * they complete the snapshot, and its hash is wrong.
	 */
	#verify({snapshot, offset}: SnapshotOffset, part: Buffer): boolean {
		const {hash, bytes} = this.#sent.get(snapshot) ?? {hash: createHash('sha256'), bytes: 0};
		const end = offset + part.length;
		if (bytes < offset || bytes >= end) return true;
		hash.update(part.subarray(bytes - offset));
		if (end < snapshot.bytes) {
			this.#sent.set(snapshot, {hash, bytes: end});
			return true;
		}

		this.#sent.delete(snapshot);
		return hash.digest('hex') === snapshot.hash;
	}

	#pathOf(slot: Slot): string {
		return join(this.#directory, nameOf(slot));
	}
}

/** Returns whether the path is that of a complete snapshot. */
export const isSnapshotFile = (path: string): boolean => /^snapshot-\d+$/.test(basename(path));

const namePrefix = 'snapshot-';
const nameOf = (slot: Slot): string => `${namePrefix}${slot}`;
