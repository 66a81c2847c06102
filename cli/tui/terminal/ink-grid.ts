import {measure, styleOrLink} from '../../../source/screen/text/text-pieces.ts';

type WriteOptions = {readonly transformers: ReadonlyArray<(line: string, index: number) => string>};
type Write = readonly [x: number, text: string];
type Size = {readonly width: number; readonly height: number};

/** The grid of cells into which Ink writes the texts and borders of one frame. */
type Grid = {
	write(x: number, y: number, text: string, options: WriteOptions): void;
	get(): {readonly output: string; readonly height: number};
};

/**
 * Returns a grid that lets `InkGrid` compose only the lines that have changed since the previous frame and
 * need it. It cannot clip, so no box may set `overflow`.
 */
export function withLineCache(InkGrid: new (size: Size) => Grid): new (size: Size) => Grid {
	let previous = new Map<string, string>();
	return class {
		readonly #width: number;
		readonly #lines: Write[][];

		constructor({width, height}: Size) {
			this.#width = width;
			this.#lines = Array.from({length: height}, () => []);
		}

		write(x: number, y: number, text: string, {transformers}: WriteOptions): void {
			for (const [index, line] of text.split('\n').entries())
				this.#lines[y + index]?.push([
					x,
					transformers.reduce((each, transform) => transform(each, index), line),
				]);
		}

		get() {
			const composed = new Map<string, string>();
			const lines = this.#lines.map(writes => {
				const key = `${this.#width}\n${writes.join('\n')}`;
				const line = previous.get(key) ?? concatenate(writes) ?? this.#compose(writes);
				composed.set(key, line);
				return line;
			});
			previous = composed;
			return {output: lines.join('\n'), height: lines.length};
		}

		#compose(writes: readonly Write[]): string {
			const grid = new InkGrid({width: this.#width, height: 1});
			for (const [x, text] of writes) grid.write(x, 0, text, {transformers: []});
			return grid.get().output;
		}
	};
}

/**
 * Matches a character without a width, which Ink drops or widens, unless it is a mark on the character before
 * it.
 */
const invisible = /^\p{M}|[\p{Cc}\p{Cf}\p{Cs}\p{Cn}\p{Default_Ignorable_Code_Point}]/u;

/**
 * Joins the texts of a line, each of which ends its own styles. Returns undefined if only Ink can compose
 * them.
 */
function concatenate(writes: readonly Write[]): string | undefined {
	let line = '';
	let column = 0;
	for (const [x, text] of writes.toSorted(([one], [other]) => one - other)) {
		const runs = text.split(styleOrLink);
		if (x < column || runs.some(run => invisible.test(run))) return undefined;
		line += ' '.repeat(x - column) + text;
		column = x + measure(runs.join(''));
	}

	return line.trimEnd();
}
