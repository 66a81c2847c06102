const minIntervalMs = 2000;

/** The bell of a terminal, which rings at most every two seconds. */
export class Bell {
	readonly #write: (text: string) => void;
	#rungAtMs = Number.NEGATIVE_INFINITY;

	constructor(write: (text: string) => void) {
		this.#write = write;
	}

	/**
	 * Rings the bell and writes the control sequence `notification`. Does neither if the bell has just rung.
	 */
	ring(notification = ''): void {
		if (performance.now() - this.#rungAtMs < minIntervalMs) return;
		this.#rungAtMs = performance.now();
		this.#write(`\u0007${notification}`);
	}
}
