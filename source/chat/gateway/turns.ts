/**
 * Fair queueing: items that wait, each under a path of names such as network, person and connection. At each level the
 * names take turns, however many items they have. So somebody who adds thousands delays another one by a single item.
 *
 * New names go first, as in FQ-CoDel (RFC 8290): those that had no item since all others had a turn. So somebody who adds
 * one now and then does not wait for hundreds of others who always have more.
 */
export class Turns<Item extends object> {
	readonly #newEntries = new Map<string, Item | Turns<Item>>();
	/** Those that had a turn, the last one last. A branch without items is kept until it would be its turn again. */
	readonly #entries = new Map<string, Item | Turns<Item>>();
	#size = 0;

	/** Number of items. */
	get size(): number {
		return this.#size;
	}

	/** Whether the branch with this path may have another item, if the branches at each level share `limit` equally. */
	hasRoom(limit: number, [name, ...rest]: readonly string[]): boolean {
		if (name === undefined) return this.#size + 1 <= limit;
		const branch = this.#get(name);
		const share = limit / (this.#newEntries.size + this.#entries.size + (branch ? 0 : 1));
		return branch instanceof Turns ? branch.hasRoom(share, rest) : share >= 1;
	}

	/** Adds an item to the branch with this path, as the last one. Does nothing if `name` is taken there. */
	add([first, ...rest]: readonly string[], name: string, item: Item): void {
		const entry = this.#get(first ?? name);
		if (first === undefined) {
			if (entry) return;
			this.#newEntries.set(name, item);
			this.#size++;
			return;
		}

		const branch = entry instanceof Turns ? entry : new Turns<Item>();
		if (!entry) this.#newEntries.set(first, branch);
		const before = branch.size;
		branch.add(rest, name, item);
		this.#size += branch.size - before;
	}

	/**
	 * Removes the item whose turn it is, and returns it. `mayTake`: whether those with this first name have a turn now.
	 */
	take(mayTake: (name: string) => boolean = () => true): Item | undefined {
		return this.#takeFrom(this.#newEntries, mayTake) ?? this.#takeFrom(this.#entries, mayTake);
	}

	#get(name: string): Item | Turns<Item> | undefined {
		return this.#newEntries.get(name) ?? this.#entries.get(name);
	}

	#takeFrom(entries: Map<string, Item | Turns<Item>>, mayTake: (name: string) => boolean): Item | undefined {
		for (let count = entries.size; count > 0; count--) {
			const [name, entry] = entries.entries().next().value!;
			entries.delete(name);
			if (entry instanceof Turns && entry.size === 0) continue;
			if (!mayTake(name)) {
				entries.set(name, entry);
				continue;
			}

			const item = entry instanceof Turns ? entry.take() : entry;
			if (entry instanceof Turns) this.#entries.set(name, entry);
			this.#size--;
			if (this.#size === 0) this.#entries.clear();
			return item;
		}

		return undefined;
	}
}
