import {type Epoch, epochOf, noView, type Slot} from '../../../consensus/index.ts';
import {decodeEntry} from '../../../replication/index.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import type {ChatJournalEntry, ChatValue} from '../../model/state/types.ts';

/**
 * Merges journal entries to determine each slot's value. It stores the encoded lines and decodes them on
 * demand, since a full journal would take 100 MB as objects.
 */
export class JournalValues {
	readonly #lines = new LineStore();
	/**
	 * Maps each slot to the journal line with its decided value, or else its highest-view accepted value. The
	 * number is `2 * lineId`, plus 1 if the slot is decided. A single map with no deletions saves memory,
	 * because V8 keeps a map's outgrown tables until the next full garbage collection.
	 */
	readonly #latest = new Map<Slot, number>();

	/** Removes all entries but keeps the buffers for reuse. */
	clear(): void {
		this.#lines.clear();
		this.#latest.clear();
	}

	/**
	 * Adds a journal entry and its encoded line. A decision without a value refers to the value accepted in the
	 * highest view, since all views after a decision propose the same value (rule R4).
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

	/** Returns the slot's decided value, or undefined if no journal records a decision. */
	decided(slot: Slot): ChatValue | undefined {
		return isDecided(this.#latest.get(slot)) ? this.latest(slot) : undefined;
	}

	/**
	 * Returns the slot's decided value, or else the one accepted in the highest view. A new leader would
	 * propose the same (rule R4), and any acknowledged value was accepted by a majority. Votes from before
	 * `epoch`, to which the slot belongs, are void (rule R12).
	 */
	latest(slot: Slot, epoch: Epoch = 0): ChatValue | undefined {
		const entry = this.#entry(this.#latest.get(slot));
		if (entry?.type === 'accepted' && epochOf(entry.view) < epoch) return undefined;
		return entry?.type === 'view' ? undefined : entry?.value;
	}

	#entry(latest: number | undefined): ChatJournalEntry | undefined {
		return latest === undefined
			? undefined
			: decodeEntry(chatValues, this.#lines.get(Math.floor(latest / 2)));
	}
}

const isDecided = (latest: number | undefined): boolean => latest !== undefined && latest % 2 === 1;

/** A line's address in a `LineStore`: block index times `blockBytes`, plus the offset. */
type LineId = number;
const blockBytes = 1 << 20;
const lengthBytes = 4;

/** Stores lines off the heap, where the copying garbage collector would double their size. */
class LineStore {
	readonly #blocks: Buffer[] = [];
	/** Index of the block being filled, and the number of bytes used in it. */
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
