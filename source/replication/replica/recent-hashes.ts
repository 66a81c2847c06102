import type {Slot} from '../../consensus/index.ts';

const hashBytes = 32;

/**
 * The hashes after the latest slots. They are outside the JavaScript heap: there, each would live so long that only a full
 * garbage collection frees it.
 */
export class RecentHashes {
	readonly #limit: number;
	/** The hash after `#first` is at the beginning. It grows up to `#limit` hashes, and then the oldest ones are replaced. */
	#bytes = Buffer.allocUnsafe(32 * hashBytes);
	#first: Slot = 0;
	#last: Slot = -1;

	constructor(limit: number) {
		this.#limit = limit;
	}

	/** Forgets all others if they do not end with the slot before. */
	add(slot: Slot, hash: string): void {
		if (slot !== this.#last + 1) this.#first = slot;
		this.#last = slot;
		const at = this.#indexOf(slot);
		if (at >= this.#bytes.length) this.#bytes = Buffer.concat([this.#bytes], 2 * this.#bytes.length);
		this.#bytes.write(hash, at, 'hex');
	}

	/** Undefined if the slot is not known. */
	at(slot: Slot): string | undefined {
		if (slot < this.#first || slot > this.#last || slot <= this.#last - this.#limit) return undefined;
		const at = this.#indexOf(slot);
		return this.#bytes.toString('hex', at, at + hashBytes);
	}

	#indexOf(slot: Slot): number {
		return ((slot - this.#first) % this.#limit) * hashBytes;
	}
}
