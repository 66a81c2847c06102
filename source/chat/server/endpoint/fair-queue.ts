/**
 * A hierarchical fair queue. Each item is queued under a path such as network, person and connection, and the
 * branches at each level are served round-robin. A sender who queues thousands of items therefore delays
 * another sender by only one.
 *
 * As in FQ-CoDel (RFC 8290), branches that have been empty for a full round are served first, so an
 * occasional sender does not wait behind hundreds of busy ones.
 */
export class FairQueue<Item extends object> {
	readonly #newEntries = new Map<string, Item | FairQueue<Item>>();
	/** Branches that have been served, most recent last. An empty branch is kept until its next turn. */
	readonly #entries = new Map<string, Item | FairQueue<Item>>();
	#size = 0;

	get size(): number {
		return this.#size;
	}

	/** Whether the branch at this path has room for another item when each level divides `limit` equally. */
	hasRoom(limit: number, [name, ...rest]: readonly string[]): boolean {
		if (name === undefined) return this.#size + 1 <= limit;
		const branch = this.#get(name);
		const share = limit / (this.#newEntries.size + this.#entries.size + (branch ? 0 : 1));
		return branch instanceof FairQueue ? branch.hasRoom(share, rest) : share >= 1;
	}

	/** Appends an item to the branch at this path, unless that already has one called `name`. */
	add([first, ...rest]: readonly string[], name: string, item: Item): void {
		const entry = this.#get(first ?? name);
		if (first === undefined) {
			if (entry) return;
			this.#newEntries.set(name, item);
			this.#size++;
			return;
		}

		const branch = entry instanceof FairQueue ? entry : new FairQueue<Item>();
		if (!entry) this.#newEntries.set(first, branch);
		const before = branch.size;
		branch.add(rest, name, item);
		this.#size += branch.size - before;
	}

	/** Removes and returns the next item, skipping the top-level branches for which `mayTake` returns false. */
	take(mayTake: (name: string) => boolean = () => true): Item | undefined {
		return this.#takeFrom(this.#newEntries, mayTake) ?? this.#takeFrom(this.#entries, mayTake);
	}

	#get(name: string): Item | FairQueue<Item> | undefined {
		return this.#newEntries.get(name) ?? this.#entries.get(name);
	}

	#takeFrom(
		entries: Map<string, Item | FairQueue<Item>>,
		mayTake: (name: string) => boolean,
	): Item | undefined {
		for (let count = entries.size; count > 0; count--) {
			const [name, entry] = entries.entries().next().value!;
			entries.delete(name);
			if (entry instanceof FairQueue && entry.size === 0) continue;
			if (!mayTake(name)) {
				entries.set(name, entry);
				continue;
			}

			const item = entry instanceof FairQueue ? entry.take() : entry;
			if (entry instanceof FairQueue) this.#entries.set(name, entry);
			this.#size--;
			if (this.#size === 0) this.#entries.clear();
			return item;
		}

		return undefined;
	}
}
