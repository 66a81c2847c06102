import type {Cancel, Clock} from '../../../replication/index.ts';
import {systemClock} from '../system-clock.ts';

/**
 * An external store with immutable snapshots: `getSnapshot` returns the same object until the listeners are
 * called, except after `publishNow`. `getSnapshot` and `subscribe` are bound, as React's useSyncExternalStore
 * requires.
 */
export abstract class Store<Snapshot> {
	readonly #listeners = new Set<() => void>();
	#snapshot: Snapshot | undefined;
	#isStale = true;
	#isNotifyQueued = false;
	#notifiedAt = Number.NEGATIVE_INFINITY;
	#cancelTimer: Cancel | undefined;
	protected readonly clock: Clock;

	constructor(clock = systemClock) {
		this.clock = clock;
	}

	readonly getSnapshot = (): Snapshot => {
		// Without listeners, snapshots are rebuilt lazily on read.
		if (this.#isStale && this.#listeners.size === 0) this.#rebuild();
		this.#snapshot ??= this.build();
		return this.#snapshot;
	};

	/** Calls `listener` after changes. Returns a function that unsubscribes it. */
	readonly subscribe = (listener: () => void): (() => void) => {
		this.getSnapshot();
		this.#listeners.add(listener);
		return () => {
			this.#listeners.delete(listener);
			if (this.#listeners.size === 0) this.#stopTimer();
		};
	};

	protected abstract build(): Snapshot;

	/** Notifies the listeners, throttled to once per `notifyIntervalMs`. Use it for data from the network. */
	protected notifySoon(): void {
		this.#isStale = true;
		if (this.#listeners.size === 0 || this.#cancelTimer !== undefined || this.#isNotifyQueued) return;
		const delayMs = Math.max(0, this.#notifiedAt + notifyIntervalMs - this.clock.now());
		this.#cancelTimer = this.clock.schedule(this.#notify, delayMs);
	}

	/** Marks the snapshot as stale without notifying the listeners, for changes that are not worth a redraw. */
	protected markStale(): void {
		this.#isStale = true;
	}

	/** Notifies the listeners in a microtask, without throttling. Use it for user actions. */
	protected notifyNow(): void {
		this.#isStale = true;
		if (this.#listeners.size === 0 || this.#isNotifyQueued) return;
		this.#isNotifyQueued = true;
		queueMicrotask(this.#notify);
	}

	/** Like `notifyNow`, for a change that the user's next key must see even if it precedes that microtask. */
	protected publishNow(): void {
		this.#snapshot = undefined;
		this.notifyNow();
	}

	readonly #notify = (): void => {
		this.#stopTimer();
		this.#isNotifyQueued = false;
		if (!this.#isStale) return;
		this.#notifiedAt = this.clock.now();
		this.#rebuild();
		for (const listener of this.#listeners) listener();
	};

	#rebuild(): void {
		this.#isStale = false;
		this.#snapshot = this.build();
	}

	#stopTimer(): void {
		this.#cancelTimer?.();
		this.#cancelTimer = undefined;
	}
}

const notifyIntervalMs = 100;
