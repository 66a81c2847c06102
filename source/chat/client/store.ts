/**
 * External state as immutable snapshots: `getSnapshot` returns the same object
 * until the listeners are called. Both functions are bound, as React's
 * useSyncExternalStore requires.
 */
export abstract class Store<Snapshot> {
	readonly #listeners = new Set<() => void>();
	#snapshot: Snapshot | undefined;
	#isStale = true;
	#isNotifyQueued = false;
	#notifiedAt = Number.NEGATIVE_INFINITY;
	#timer: NodeJS.Timeout | undefined;

	readonly getSnapshot = (): Snapshot => {
		// Without listeners a snapshot is built only when it is read.
		if (this.#snapshot === undefined || (this.#isStale && this.#listeners.size === 0)) this.#rebuild();
		return this.#snapshot as Snapshot;
	};

	/** Calls `listener` after every change; returns the function that unsubscribes it. */
	readonly subscribe = (listener: () => void): (() => void) => {
		this.getSnapshot();
		this.#listeners.add(listener);
		return () => {
			this.#listeners.delete(listener);
			if (this.#listeners.size === 0) this.#stopTimer();
		};
	};

	protected abstract build(): Snapshot;

	/** Schedules a call of the listeners, at most one each `notifyIntervalMs`. For data that arrives. */
	protected notifySoon(): void {
		this.#isStale = true;
		if (this.#listeners.size === 0 || this.#timer !== undefined || this.#isNotifyQueued) return;
		const delayMs = Math.max(0, this.#notifiedAt + notifyIntervalMs - performance.now());
		this.#timer = setTimeout(this.#notify, delayMs);
		this.#timer.unref();
	}

	/** Marks a change that is not worth a call of the listeners. */
	protected markStale(): void {
		this.#isStale = true;
	}

	/** Calls the listeners once at the end of this turn. For actions of the user. */
	protected notifyNow(): void {
		this.#isStale = true;
		if (this.#listeners.size === 0 || this.#isNotifyQueued) return;
		this.#isNotifyQueued = true;
		queueMicrotask(this.#notify);
	}

	readonly #notify = (): void => {
		this.#stopTimer();
		this.#isNotifyQueued = false;
		if (!this.#isStale) return;
		this.#notifiedAt = performance.now();
		this.#rebuild();
		for (const listener of this.#listeners) listener();
	};

	#rebuild(): void {
		this.#isStale = false;
		this.#snapshot = this.build();
	}

	#stopTimer(): void {
		clearTimeout(this.#timer);
		this.#timer = undefined;
	}
}

const notifyIntervalMs = 100;
