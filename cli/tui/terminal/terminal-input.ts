import {once} from 'node:events';
import {PassThrough} from 'node:stream';

/** Device Status Report query. The terminal's reply arrives after all keys that it has already sent. */
export const statusRequest = '\u001b[5n';

/** Terminal input that Ink does not deliver: mouse wheel, focus changes, a lone Esc and status replies. */
export type TerminalReport = {
	readonly name: 'wheelup' | 'wheeldown' | 'focus' | 'blur' | 'escape' | 'status';
};

const reports = /\u001b\[<(?<button>\d+);\d+;\d+[Mm]|\u001b\[(?<focus>[IO])|\u001b\[(?<status>0)n/;
const ignored = [
	// Replies to queries (OSC, DCS and others) end with BEL or ST, or at the start of another sequence.
	/\u001b[\]PX^_][^\u0007\u0018\u001a\u001b]*(?:[\u0007\u0018\u001a]|\u001b\\|(?=\u001b[^\\]))/,
	// Mouse events in the legacy X10 encoding.
	/\u001b\[M[\s\S]{3}/,
	// Truncated escape sequences.
	/\u001b[[O][ -?]*(?=[^ -~])/,
];
const keysAndPastes = [
	/\u001b\[200~[\s\S]*?\u001b\[201~/,
	/\u001b\[(?!200~|M)(?:[2-8]\$|\[?[ -?]*[@-~])/,
	/\u001bO[ -?]*[@-~]/,
	// Alt plus a key.
	/\u001b[^\u001b[O\]PX^_]/,
	/\u001b(?=\u001b)/,
	/[^\u001b]+/,
];
const anyOf = (patterns: readonly RegExp[]) => patterns.map(({source}) => source).join('|');
const tokens = new RegExp(`${reports.source}|(?<ignored>${anyOf(ignored)})|${anyOf(keysAndPastes)}`, 'gy');
const pasteStart = '\u001b[200~';
const pasteEnd = '\u001b[201~';

/**
 * Maps a key from a non-Latin layout to the base layout key that the kitty keyboard protocol reports with it,
 * so that Ctrl+C also works on a Russian keyboard.
 */
const toBaseLayoutKey = (sequence: string): string =>
	sequence.replace(/^\u001b\[(\d+):\d*:(\d+)/, (reported, code, latin) =>
		Number(code) > 0x7f ? `\u001b[${latin}` : reported,
	);

/** How long to wait for the rest of an escape sequence, in milliseconds. Slow links split long sequences. */
function timeoutOf(sequence: string): number {
	// A lone Esc is a key press, and Esc plus one character may be an Alt combination.
	if (sequence.length <= 2) return sequence.length === 1 ? 20 : 100;
	return sequence.startsWith(pasteStart) ? 5000 : 1000;
}

/** A paste without bracketed-paste markers ends after this long without further input. */
const unmarkedPasteMs = 50;

/** Detects a paste on terminals without bracketed paste: a typist cannot enter several lines in one read. */
const isUnmarkedPaste = (data: string): boolean =>
	!/[\0-\b\v\f\u000e-\u001f\u007f]/.test(data) && /\S[^\r]*\r[^\r]*\S[^\r]*\r/.test(data);

/**
 * Captures the keyboard on construction, so that nothing is echoed or lost before the TUI opens. In input
 * typed earlier, the terminal driver has turned Enter into a newline, which is translated back.
 */
export class TerminalInput {
	/** The stream that Ink reads: complete key sequences and pastes, with terminal replies filtered out. */
	readonly stream: NodeJS.ReadStream;
	onReport: (report: TerminalReport) => void = () => {};
	readonly #terminal: NodeJS.ReadStream;
	readonly #keys = new PassThrough();
	#pending = '';
	/** Input that followed a status reply, held back until Ink has consumed the keys that preceded it. */
	#held: string | null = null;
	#timer: NodeJS.Timeout | undefined;
	#isUnmarkedPaste = false;
	#isRaw = false;
	#isTranslated = false;

	constructor(terminal: NodeJS.ReadStream) {
		this.#terminal = terminal.setEncoding('utf8');
		this.stream = Object.assign(this.#keys, {
			isTTY: true,
			setRawMode: (isRaw: boolean) => this.#setRawMode(isRaw),
			ref: () => terminal.ref(),
			unref: () => terminal.unref(),
		}) as unknown as NodeJS.ReadStream;
		this.#setRawMode(true);
	}

	/** Waits for a key press while Ink is suspended. */
	async nextKey(): Promise<void> {
		this.#terminal.setRawMode(true).resume();
		await once(this.#terminal, 'data');
		this.#setRawMode(false);
	}

	#setRawMode(isRaw: boolean): NodeJS.ReadStream {
		// Ink enables raw mode again after its first frame.
		if (isRaw && this.#isRaw) return this.stream;
		this.#isRaw = isRaw;
		this.#terminal.setRawMode(isRaw);
		this.#terminal.off('data', this.#onData);
		if (isRaw) {
			this.#isTranslated = true;
			this.#terminal.on('data', this.#onData).resume();
			// Input typed before the switch to raw mode arrives within one turn of the event loop.
			setImmediate(() =>
				setImmediate(() => {
					this.#isTranslated = false;
				}),
			);
		} else this.#terminal.pause();
		return this.stream;
	}

	readonly #onData = (data: string): void => {
		const keys = this.#isTranslated ? data.replaceAll('\n', '\r').replaceAll('\0', '') : data;
		const isPaste = this.#pending === '' && isUnmarkedPaste(keys);
		this.#isUnmarkedPaste ||= isPaste;
		this.#read(isPaste ? pasteStart + keys : keys);
	};

	#read(data: string): void {
		if (this.#held !== null) {
			this.#held += data;
			return;
		}

		clearTimeout(this.#timer);
		const input = this.#pending + data;
		let keys = '';
		let end = 0;
		for (const match of input.matchAll(tokens)) {
			end = match.index + match[0].length;
			const {button, focus, status, ignored} = match.groups!;
			if (status !== undefined) {
				this.#held = input.slice(end);
				end = input.length;
				setImmediate(() => this.#reportStatus());
				break;
			}

			if (button === '64') this.onReport({name: 'wheelup'});
			else if (button === '65') this.onReport({name: 'wheeldown'});
			else if (focus !== undefined) this.onReport({name: focus === 'I' ? 'focus' : 'blur'});
			else if (button === undefined && ignored === undefined) keys += toBaseLayoutKey(match[0]);
		}

		if (keys !== '') this.#keys.write(keys);
		const rest = input.slice(end);
		this.#pending = rest;
		if (rest === '') return;
		// If the event loop was blocked, the rest may already be waiting, so read input before timing out.
		const timeoutMs = this.#isUnmarkedPaste ? unmarkedPasteMs : timeoutOf(rest);
		this.#timer = setTimeout(() => setImmediate(() => this.#onSequenceTimeout(rest)), timeoutMs);
	}

	#reportStatus(): void {
		const held = this.#held ?? '';
		this.#held = null;
		this.onReport({name: 'status'});
		this.#read(held);
	}

	#onSequenceTimeout(sequence: string): void {
		if (this.#pending !== sequence) return;
		this.#pending = '';
		this.#isUnmarkedPaste = false;
		if (sequence === '\u001b') this.onReport({name: 'escape'});
		else if (sequence.startsWith(pasteStart)) this.#keys.write(sequence + pasteEnd);
	}
}
