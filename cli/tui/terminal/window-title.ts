const saveTitle = '\u001b[22;2t';
const restoreTitle = '\u001b[23;2t';
const setTitle = (title: string): string => `\u001b]2;${title}\u001b\\`;

/** Sets the title of the terminal's window, and puts the earlier one back with xterm's title stack. */
export class WindowTitle {
	readonly #write: (data: string) => void;
	/** The title that was last set, or null while the window has its own. */
	#shown: string | null = null;

	constructor(write: (data: string) => void) {
		this.#write = write;
	}

	/** Shows `title`, which must not contain control characters. */
	show(title: string): void {
		if (title === this.#shown) return;
		this.#write((this.#shown === null ? saveTitle : '') + setTitle(title));
		this.#shown = title;
	}

	/**
	 * Restores the earlier title. A terminal without a title stack is left with an empty one, and so its
	 * default.
	 */
	restore(): void {
		if (this.#shown !== null) this.#write(setTitle('') + restoreTitle);
		this.#shown = null;
	}
}
