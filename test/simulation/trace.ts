import {createHash} from 'node:crypto';

/** The category of a trace line, which readers use for filtering. */
export type TraceKind = 'message' | 'disk' | 'event' | 'applied' | 'client' | 'replica';

/**
 * A log of all messages, writes and applied slots. It can be streamed to a reader, or hashed to verify that a
 * seed is deterministic. Lines are formatted only if they are needed.
 */
export class Trace {
	reader: ((kind: TraceKind, line: string) => void) | undefined;
	isHashed = false;
	readonly #hash = createHash('sha256');
	/** Text that is not hashed yet. Hashing large chunks is much faster. */
	#lines = '';
	readonly #clock: () => string;

	constructor(clock: () => string) {
		this.#clock = clock;
	}

	/**
	 * Adds a line. `line` returns the text to hash, and `words` the text to display, or '' to display nothing.
	 */
	add(kind: TraceKind, line: () => string, words = line): void {
		if (this.isHashed) {
			this.#lines += `${this.#clock()} ${line()}\n`;
			if (this.#lines.length > 65_536) this.#digest();
		}

		if (!this.reader) return;
		const text = words();
		if (text !== '') this.reader(kind, `${this.#clock()} ${text}`);
	}

	/** The hash of the trace so far. Null unless `isHashed` was set before the run. */
	get hash(): string | null {
		if (!this.isHashed) return null;
		this.#digest();
		return this.#hash.copy().digest('hex');
	}

	#digest() {
		this.#hash.update(this.#lines);
		this.#lines = '';
	}
}
