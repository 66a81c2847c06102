import {once} from 'node:events';
import {PassThrough} from 'node:stream';

/** The terminal answers it with `status`, behind all keys that it has sent. */
export const statusRequest = '\u001b[5n';

/** Events of the terminal that Ink drops: wheel and focus, and Esc alone. */
export type TerminalReport = {
	readonly name: 'wheelup' | 'wheeldown' | 'focus' | 'blur' | 'escape' | 'status';
};

const reports = /\u001b\[<(?<button>\d+);\d+;\d+[Mm]|\u001b\[(?<focus>[IO])|\u001b\[(?<status>0)n/;
const ignored = [
	// Answers to queries (OSC, DCS and others) end with BEL or ST, or where something else begins.
	/\u001b[\]PX^_][^\u0007\u0018\u001a\u001b]*(?:[\u0007\u0018\u001a]|\u001b\\|(?=\u001b[^\\]))/,
	// Mouse events in the encoding of X10.
	/\u001b\[M[\s\S]{3}/,
	// Sequences that are broken off.
	/\u001b[[O][ -?]*(?=[^ -~])/,
];
const keysAndPastes = [
	/\u001b\[200~[\s\S]*?\u001b\[201~/,
	/\u001b\[(?!200~|M)(?:[2-8]\$|\[?[ -?]*[@-~])/,
	/\u001bO[ -?]*[@-~]/,
	// With Alt.
	/\u001b[^\u001b[O\]PX^_]/,
	/\u001b(?=\u001b)/,
	/[^\u001b]+/,
];
const anyOf = (patterns: readonly RegExp[]) => patterns.map(({source}) => source).join('|');
const tokens = new RegExp(`${reports.source}|(?<ignored>${anyOf(ignored)})|${anyOf(keysAndPastes)}`, 'gy');
const pasteStart = '\u001b[200~';
const pasteEnd = '\u001b[201~';

/**
 * Ctrl+С on a Russian keyboard is Ctrl+C. Terminals with the kitty keyboard protocol also report which key of a Latin
 * keyboard is in this place.
 */
const toBaseLayoutKey = (sequence: string): string =>
	sequence.replace(/^\u001b\[(\d+):\d*:(\d+)/, (reported, code, latin) =>
		Number(code) > 0x7f ? `\u001b[${latin}` : reported,
	);

/** Time until the rest of a sequence must arrive. A slow connection splits long ones. */
function timeoutOf(sequence: string): number {
	// Esc alone is a key, and with one more character it may be a key with Alt.
	if (sequence.length <= 2) return sequence.length === 1 ? 20 : 100;
	return sequence.startsWith(pasteStart) ? 5000 : 1000;
}

/** The rest of a paste without marks arrives within this time. */
const unmarkedPasteMs = 50;

/** Some terminals do not mark a paste. Nobody types several lines between two reads. */
const isUnmarkedPaste = (data: string): boolean =>
	!/[\0-\b\v\f\u000e-\u001f\u007f]/.test(data) && /\S[^\r]*\r[^\r]*\S[^\r]*\r/.test(data);

/**
 * Reads the keyboard from now on, so that nothing is echoed or lost until the screen opens. Keys that were typed
 * before are translated: the terminal driver has made a newline of Enter.
 */
export class TerminalInput {
	/** For Ink: keys and pastes, each in one piece, without the answers of the terminal. */
	readonly stream: NodeJS.ReadStream;
	onReport: (report: TerminalReport) => void = () => {};
	readonly #terminal: NodeJS.ReadStream;
	readonly #keys = new PassThrough();
	#pending = '';
	/** What came behind a status report, until Ink has read the keys before it. */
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

	/** Waits for a key while Ink does not read any. */
	async nextKey(): Promise<void> {
		this.#terminal.setRawMode(true).resume();
		await once(this.#terminal, 'data');
		this.#setRawMode(false);
	}

	#setRawMode(isRaw: boolean): NodeJS.ReadStream {
		// Ink asks for it again after its first frame.
		if (isRaw && this.#isRaw) return this.stream;
		this.#isRaw = isRaw;
		this.#terminal.setRawMode(isRaw);
		this.#terminal.off('data', this.#onData);
		if (isRaw) {
			this.#isTranslated = true;
			this.#terminal.on('data', this.#onData).resume();
			// What was typed before has arrived after one turn of the event loop.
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
		// After a busy moment the timer is late too: first read what has arrived meanwhile.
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
