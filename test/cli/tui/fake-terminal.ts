import {EventEmitter} from 'node:events';
import {PassThrough} from 'node:stream';
import {setTimeout as sleep} from 'node:timers/promises';
import graphemes from '@xterm/addon-unicode-graphemes';
import xterm from '@xterm/headless';
import {waitTimeoutMs} from '../../support/wait.ts';

/** A character width table: that of an old xterm, or the grapheme-aware one of current terminals. */
export type WidthTable = 'old' | 'current';

/** An in-process terminal emulator for Ink to draw on. */
export class FakeTerminal extends EventEmitter {
	readonly isTTY = true;
	readonly writable = true;
	readonly keys = Object.assign(new PassThrough(), {
		isTTY: true,
		setRawMode: () => this.keys,
		ref: () => this.keys,
		unref: () => this.keys,
	});
	rawOutput = '';
	readonly #terminal: InstanceType<typeof xterm.Terminal>;
	#queue: Promise<void> = Promise.resolve();

	constructor(columns: number, rows: number, widths: WidthTable = 'old') {
		super();
		// `convertEol` does what the tty driver would do with line feeds.
		this.#terminal = new xterm.Terminal({cols: columns, rows, allowProposedApi: true, convertEol: true});
		if (widths === 'current') this.#terminal.loadAddon(new graphemes.UnicodeGraphemesAddon());
	}

	/** The terminal's stdin and stdout. */
	get streams(): {readonly stdin: NodeJS.ReadStream; readonly stdout: NodeJS.WriteStream} {
		return {
			stdin: this.keys as unknown as NodeJS.ReadStream,
			stdout: this as unknown as NodeJS.WriteStream,
		};
	}

	get columns(): number {
		return this.#terminal.cols;
	}

	get rows(): number {
		return this.#terminal.rows;
	}

	get lines(): readonly string[] {
		const {active} = this.#terminal.buffer;
		return Array.from(
			{length: this.rows},
			(_, index) =>
				active.getLine(active.baseY + index)?.translateToString(true, 0, this.#terminal.cols) ?? '',
		);
	}

	/** Returns the characters in a cell. The second cell of a wide character is empty. */
	cell(x: number, y: number): string {
		const {active} = this.#terminal.buffer;
		return (
			active
				.getLine(active.baseY + y)
				?.getCell(x)
				?.getChars() ?? ''
		);
	}

	get scrollback(): number {
		return this.#terminal.buffer.active.baseY;
	}

	get cursor(): {readonly x: number; readonly y: number} {
		const {cursorX, cursorY} = this.#terminal.buffer.active;
		return {x: cursorX, y: cursorY};
	}

	write(data: string, encoding?: unknown, done?: () => void): boolean {
		this.rawOutput += data;
		this.#queue = this.#queue.then(() => new Promise(written => this.#terminal.write(data, written)));
		(typeof encoding === 'function' ? (encoding as () => void) : done)?.();
		return true;
	}

	resize(columns: number, rows: number): void {
		this.#terminal.resize(columns, rows);
		this.emit('resize');
	}

	/** Waits until the screen satisfies `isTrue`. Throws with the screen's text after `waitTimeoutMs`. */
	async waitFor(isTrue: (text: string) => boolean): Promise<string> {
		const end = performance.now() + waitTimeoutMs;
		for (;;) {
			await this.#queue;
			const text = this.lines.join('\n');
			if (isTrue(text)) return text;
			if (performance.now() > end) throw new Error(`timed out waiting for ${isTrue} on:\n${text}`);
			await sleep(5);
		}
	}
}
