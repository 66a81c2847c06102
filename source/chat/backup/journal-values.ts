import {noView, type Slot} from '../../consensus/index.ts';
import {createValueCodec, decodeEntry} from '../../replication/index.ts';
import {requestCodec} from '../protocol/value-codec.ts';
import {createVersionRequest} from '../state/log-version.ts';
import type {ChatJournalEntry, ChatValue} from '../state/types.ts';

/** The only request in the journal of a backup written by version 0.2.0. */
const oldVersionRequest = '["",0,0,"","",{"logVersion":17}]';

/** The codec for journals that are restored: like `chatValues`, but it also reads backups of version 0.2.0. */
export const backupValues = createValueCodec({
	...requestCodec,
	decode: data =>
		requestCodec.decode(data) ??
		(JSON.stringify(data) === oldVersionRequest ? createVersionRequest(17) : undefined),
});

/**
 * What journals say of each slot. Keeps lines instead of values until somebody needs them: as objects, those of a full journal
 * would take 100 MB.
 */
export class JournalValues {
	readonly #lines = new LineStore();
	/**
	 * The latest line of each slot: twice its id, and one more if it was decided. In one map from which nothing is deleted: V8
	 * keeps each table that a map has outgrown until the next full garbage collection.
	 */
	readonly #latest = new Map<Slot, number>();

	/** Forgets everything, and uses its memory again. */
	clear(): void {
		this.#lines.clear();
		this.#latest.clear();
	}

	/**
	 * Adds an entry of a journal, and the line that it comes from. If it decides a slot without a value, that is the one that was
	 * accepted in the highest view: after a decision, all views propose the same (rule R4).
	 */
	readonly add = (entry: ChatJournalEntry, line: string): void => {
		if (entry.type === 'view') return;
		const {slot, value} = entry;
		const latest = this.#latest.get(slot);
		if (isDecided(latest)) return;
		if (entry.type === 'accepted') {
			const known = this.#entry(latest);
			const view = known?.type === 'accepted' ? known.view : noView;
			if (entry.view > view) this.#latest.set(slot, 2 * this.#lines.add(line));
			return;
		}

		const decided = value ? 2 * this.#lines.add(line) : latest;
		if (decided !== undefined) this.#latest.set(slot, decided + 1);
	};

	/** The value that was decided for a slot, as far as the journals know. */
	decided(slot: Slot): ChatValue | undefined {
		return isDecided(this.#latest.get(slot)) ? this.latest(slot) : undefined;
	}

	/**
	 * The decided value, or else the one that was accepted in the highest view. A new leader would propose that (rule R4), and a
	 * majority of the replicas has accepted whatever was acknowledged.
	 */
	latest(slot: Slot): ChatValue | undefined {
		const entry = this.#entry(this.#latest.get(slot));
		return entry?.type === 'view' ? undefined : entry?.value;
	}

	#entry(latest: number | undefined): ChatJournalEntry | undefined {
		return latest === undefined
			? undefined
			: decodeEntry(backupValues, this.#lines.get(Math.floor(latest / 2)));
	}
}

const isDecided = (latest: number | undefined): boolean => latest !== undefined && latest % 2 === 1;

/** The number of a block, and an offset in it. */
type LineId = number;
const blockBytes = 1 << 20;
const lengthBytes = 4;

/** Keeps many lines outside the JavaScript heap, where the garbage collector would need as much space again to move them. */
class LineStore {
	readonly #blocks: Buffer[] = [];
	/** The block that is being filled, and what is used of it. */
	#block = -1;
	#end = blockBytes;

	clear(): void {
		this.#block = -1;
		this.#end = blockBytes;
	}

	add(line: string): LineId {
		const length = Buffer.byteLength(line);
		const neededBytes = lengthBytes + length;
		if (this.#end + neededBytes > blockBytes) {
			this.#block++;
			this.#end = 0;
			if (neededBytes > (this.#blocks[this.#block]?.length ?? 0))
				this.#blocks[this.#block] = Buffer.allocUnsafeSlow(Math.max(blockBytes, neededBytes));
		}

		const block = this.#blocks[this.#block]!;
		const id = this.#block * blockBytes + this.#end;
		block.writeUInt32LE(length, this.#end);
		block.write(line, this.#end + lengthBytes);
		this.#end += neededBytes;
		return id;
	}

	get(id: LineId): string {
		const block = this.#blocks[Math.floor(id / blockBytes)]!;
		const start = (id % blockBytes) + lengthBytes;
		return block.toString('utf8', start, start + block.readUInt32LE(start - lengthBytes));
	}
}
