type ScheduledEvent = {readonly at: number; readonly order: number; readonly run: () => void};

const isBefore = (a: ScheduledEvent, b: ScheduledEvent) =>
	a.at < b.at || (a.at === b.at && a.order < b.order);

/** Simulated time units per tick. A message takes 1 to 8 units, or up to 200 if it is delayed. */
export const unitsPerTick = 10;

/**
 * The simulation's scheduler: a binary heap of events. Simultaneous events run in the order in which they
 * were scheduled, so that a seed always produces the same run.
 */
export class EventQueue {
	/** The current simulated time; see `unitsPerTick`. */
	now = 0;
	processedCount = 0;
	#scheduledCount = 0;
	readonly #heap: ScheduledEvent[] = [];

	schedule(delay: number, run: () => void): void {
		const event = {at: this.now + delay, order: this.#scheduledCount++, run};
		const heap = this.#heap;
		let at = heap.length;
		while (at > 0) {
			const parent = (at - 1) >> 1;
			if (!isBefore(event, heap[parent]!)) break;
			heap[at] = heap[parent]!;
			at = parent;
		}

		heap[at] = event;
	}

	/** Runs the next event if it is due by `until`. Returns false if there is none. */
	runNext(until: number): boolean {
		const event = this.#heap[0];
		if (!event || event.at > until) return false;
		this.#removeFirst();
		this.now = event.at;
		this.processedCount++;
		event.run();
		return true;
	}

	#removeFirst(): void {
		const heap = this.#heap;
		const last = heap.pop()!;
		if (heap.length === 0) return;
		let at = 0;
		for (;;) {
			let child = 2 * at + 1;
			if (child >= heap.length) break;
			if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++;
			if (!isBefore(heap[child]!, last)) break;
			heap[at] = heap[child]!;
			at = child;
		}

		heap[at] = last;
	}
}
