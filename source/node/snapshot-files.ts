import {readdir, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {buffer} from 'node:stream/consumers';
import {type LogPoint, logStart} from '../chat/state/log-walk.ts';
import {stateLost} from '../common/errors.ts';
import {withRegularFile} from '../common/regular-file.ts';
import {unlessMissing} from '../common/system-errors.ts';
import type {Slot} from '../consensus/index.ts';
import {writeAtomically} from '../replication/disk/file-system.ts';
import {hashOf, type SnapshotPart, type SnapshotRequest} from './snapshot-fetcher.ts';

const partBytes = 262_144;

/**
 * The snapshots of a node. The journal names the one with which it begins, by its slot, its length and its hash. So a new one is
 * written first, then a journal that begins with it, and then the older one is removed.
 */
export class SnapshotFiles {
	readonly #directory: string;
	/** The snapshot with which the journal begins. */
	#latest: LogPoint;

	private constructor(directory: string, latest: LogPoint) {
		this.#directory = directory;
		this.#latest = latest;
	}

	/** `content`: the state with which the journal begins; undefined if that is empty. Rejects with a UserError if it is damaged. */
	static async open(directory: string, start: LogPoint) {
		const files = new SnapshotFiles(directory, start);
		if (start.slot === logStart.slot) return {files, content: undefined};
		const path = files.#pathOf(start.slot);
		const content = await unlessMissing(withRegularFile(path, 'read', file => file.readFile()));
		if (!content) throw stateLost(`${path} is gone`);
		if (hashOf(content) !== start.hash) throw stateLost(`${path} is damaged`);
		return {files, content: content.toString()};
	}

	get latestBytes(): number {
		return this.#latest.bytes;
	}

	/** Resolves when the snapshot is durable, with what the next journal has to begin with. */
	async write(slot: Slot, content: string): Promise<LogPoint> {
		const bytes = Buffer.from(content);
		await writeAtomically(this.#pathOf(slot), bytes);
		return {slot, position: 0, bytes: bytes.length, hash: hashOf(bytes)};
	}

	/** To be called when the journal begins with this one. */
	async removeOthers(latest: LogPoint): Promise<void> {
		this.#latest = latest;
		const kept = `snapshot-${latest.slot}`;
		for (const name of await readdir(this.#directory))
			if (name.startsWith('snapshot-') && name !== kept) await rm(join(this.#directory, name), {force: true});
	}

	/** Undefined if there is no snapshot, or if it has just been replaced. */
	async read({slot, fromByte}: SnapshotRequest): Promise<SnapshotPart | undefined> {
		const {slot: latest, bytes, hash} = this.#latest;
		if (latest === logStart.slot) return undefined;
		const from = slot === latest && fromByte < bytes ? fromByte : 0;
		const end = Math.min(from + partBytes, bytes) - 1;
		const part = await unlessMissing(
			withRegularFile(this.#pathOf(latest), 'read', file =>
				buffer(file.createReadStream({start: from, end})),
			),
		);
		return (
			part && {type: 'snapshotPart', slot: latest, fromByte: from, bytes, hash, data: part.toString('latin1')}
		);
	}

	#pathOf(slot: Slot): string {
		return join(this.#directory, `snapshot-${slot}`);
	}
}
