import {decodeLogLines} from '../../model/state/log-lines.ts';
import {type ReadableLines, readableLines} from '../../model/state/readable-lines.ts';
import type {ChatMessage} from '../../model/state/types.ts';

/** The positions in (`after`, `end`]. */
export type Positions = {readonly after: number; readonly end: number};

/** The raw lines of the messages at a range of positions. */
export type Section = Positions & {readonly bytes: Buffer};

/** See `ChatLog.readSection`. */
export type ReadSection = (position: number, spare?: Buffer) => Promise<Section>;

/** A section as one connection may see it. Its lines are filtered on first use, within a scheduler turn. */
export type ReadableSection = Positions & {
	readonly lines: () => ReadableLines;
	/** The section with everybody's lines. Nothing may search it. */
	readonly whole: Section;
};

/** Runs `work` as one turn of the scheduler. */
export type InTurn = <Result>(work: () => Result) => Promise<Result>;

/** Holds one section of the log at a time, and reuses its memory, since a search reads thousands. */
export class SectionBuffer {
	readonly #readSection: ReadSection;
	readonly #mayRead: (readers: readonly string[]) => boolean;
	#memory: Buffer = Buffer.alloc(0);
	#readableMemory: Buffer = Buffer.alloc(0);
	#section: ReadableSection | undefined;
	bytesRead = 0;

	constructor(readSection: ReadSection, mayRead: (readers: readonly string[]) => boolean) {
		this.#readSection = readSection;
		this.#mayRead = mayRead;
	}

	/** Returns the section that contains `position`, or the last one. It is valid until the next call. */
	async read(position: number): Promise<ReadableSection> {
		const current = this.#section;
		if (current && current.after < position && position <= current.end) return current;
		const whole = await this.#readSection(position, this.#memory);
		const {after, end, bytes} = whole;
		let lines: ReadableLines | undefined;
		this.#section = {after, end, whole, lines: () => (lines ??= this.#readableLines(bytes))};
		if (bytes.length > this.#memory.length) this.#memory = bytes;
		this.bytesRead += bytes.length;
		return this.#section;
	}

	#readableLines(bytes: Buffer): ReadableLines {
		if (bytes.length > this.#readableMemory.length) this.#readableMemory = Buffer.allocUnsafe(bytes.length);
		this.#readableMemory.set(bytes);
		return readableLines(this.#readableMemory.subarray(0, bytes.length), this.#mayRead);
	}
}

/** Decodes the message at `position`. Returns undefined if it is missing or damaged. */
export function messageIn({bytes}: ReadableLines, position: number): ChatMessage | undefined {
	// A message is the first line with its position. No text can imitate this, because quotes are escaped.
	const start = bytes.indexOf(`{"position":${position},"slot":`);
	if (start === -1) return undefined;
	const [line] = decodeLogLines(bytes.toString('utf8', start, bytes.indexOf('\n', start) + 1)) ?? [];
	return line && 'text' in line ? line : undefined;
}
