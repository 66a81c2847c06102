import TinyQueue from 'tinyqueue';

type ScheduledEvent = {readonly at: number; readonly order: number; readonly run: () => void};

/** Simulated time units per tick. A message takes 1 to 8 units, or up to 200 if it is delayed. */
export const unitsPerTick = 10;

/**
 * The simulation's scheduler: a priority queue of events. Simultaneous events run in the order in which they
 * were scheduled, so that a seed always produces the same run.
 */
export class EventQueue {
	/** The current simulated time; see `unitsPerTick`. */
	now = 0;
	processedCount = 0;
	#scheduledCount = 0;
	readonly #events = new TinyQueue<ScheduledEvent>([], (a, b) => a.at - b.at || a.order - b.order);

	schedule(delay: number, run: () => void): void {
		this.#events.push({at: this.now + delay, order: this.#scheduledCount++, run});
	}

	/** Runs the next event if it is due by `until`. Returns false if there is none. */
	runNext(until: number): boolean {
		const event = this.#events.peek();
		if (!event || event.at > until) return false;
		this.#events.pop();
		this.now = event.at;
		this.processedCount++;
		event.run();
		return true;
	}
}
