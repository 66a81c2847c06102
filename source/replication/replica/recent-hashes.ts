import type {Slot} from '../../consensus/index.ts';

const hashBytes = 32;

/**
 * The hashes of the most recent slots. They are stored off the JavaScript heap, because as strings they would
 * live long enough to need a full garbage collection.
 */
export class RecentHashes {
	readonly #limit: number;
	/** A ring buffer that starts with the hash of `#first`, and grows until it holds `#limit` hashes. */
	#bytes = Buffer.allocUnsafe(32 * hashBytes);
	#first: Slot = 0;
	#last: Slot = -1;

	constructor(limit: number) {
		this.#limit = limit;
	}

	/** Adds the hash of a slot. If the slot does not follow the last one, all earlier hashes are discarded. */
	add(slot: Slot, hash: string): void {
		if (slot !== this.#last + 1) this.#first = slot;
		this.#last = slot;
		const at = this.#indexOf(slot);
		if (at >= this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#bytes.length);
		this.#bytes.write(hash, at, 'hex');
	}

	/** Returns the hash of a slot, in hex; undefined if it was never added or has been evicted. */
	at(slot: Slot): string | undefined {
		if (slot < this.#first || slot > this.#last || slot <= this.#last - this.#limit) return undefined;
		const at = this.#indexOf(slot);
		return this.#bytes.toString('hex', at, at + hashBytes);
	}

	#indexOf(slot: Slot): number {
		return ((slot - this.#first) % this.#limit) * hashBytes;
	}
}
