import {join} from 'node:path';
import {storageLostError} from '../common/errors.ts';
import {unlessMissing} from '../common/system-errors.ts';
import type {Slot} from '../consensus/index.ts';
import type {Disk, LogPoint} from '../replication/index.ts';
import {logStart, writeAtomically} from '../replication/index.ts';
import type {SnapshotPart, SnapshotRequest} from './snapshot-fetcher.ts';
import {hashOf} from './snapshot-fetcher.ts';

/**
 * The snapshot files of a node. The journal names the snapshot at which it starts by slot, length and hash.
 * So a new snapshot is written first, then a journal that starts with it, and only then is the older one
 * removed.
 */
export class SnapshotFiles {
	readonly #disk: Disk;
	readonly #directory: string;
	/** The snapshot at which the journal starts. */
	#latest: LogPoint;

	constructor(disk: Disk, directory: string, latest: LogPoint) {
		this.#disk = disk;
		this.#directory = directory;
		this.#latest = latest;
	}

	get latestBytes(): number {
		return this.#latest.bytes;
	}

	/**
	 * Resolves with the latest snapshot; undefined if none was ever taken. Rejects if it is missing or damaged.
	 */
	async readLatest(): Promise<string | undefined> {
		const {slot, hash} = this.#latest;
		if (slot === logStart.slot) return undefined;
		const path = this.#pathOf(slot);
		const content = await unlessMissing(this.#disk.read(path));
		if (!content) throw storageLostError(`${path} is gone`);
		if (hashOf(content) !== hash) throw storageLostError(`${path} is damaged`);
		return content.toString();
	}

	/** Writes a snapshot durably. Resolves with the point at which the next journal has to start. */
	async write(slot: Slot, content: string): Promise<LogPoint> {
		const bytes = Buffer.from(content);
		await writeAtomically(this.#pathOf(slot), bytes, this.#disk);
		return {slot, position: 0, bytes: bytes.length, hash: hashOf(bytes)};
	}

	/** Removes all other snapshots. Call it once the journal starts at this one. */
	async keepOnly(latest: LogPoint): Promise<void> {
		this.#latest = latest;
		const kept = `snapshot-${latest.slot}`;
		for (const name of await this.#disk.list(this.#directory))
			if (name.startsWith('snapshot-') && name !== kept)
				await this.#disk.removeAll(join(this.#directory, name));
	}

	/** Returns where to continue for a peer: 0 if it asks for an older snapshot, undefined if there is none. */
	offsetFor({slot, fromByte}: SnapshotRequest): number | undefined {
		const latest = this.#latest;
		if (latest.slot === logStart.slot) return undefined;
		return slot === latest.slot && fromByte < latest.bytes ? fromByte : 0;
	}

	/** Reads a part of the latest snapshot. Resolves with undefined if that has just been replaced. */
	async readPart(fromByte: number, maxBytes: number): Promise<SnapshotPart | undefined> {
		const {slot, bytes, hash} = this.#latest;
		const part = await unlessMissing(
			this.#disk.readRange(this.#pathOf(slot), fromByte, Math.min(maxBytes, bytes - fromByte)),
		);
		return part && {type: 'snapshotPart', slot, fromByte, bytes, hash, data: part.toString('latin1')};
	}

	#pathOf(slot: Slot): string {
		return join(this.#directory, `snapshot-${slot}`);
	}
}
