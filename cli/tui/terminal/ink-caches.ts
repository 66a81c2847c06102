import {rememberTexts} from '../../../source/screen/remember-texts.ts';
import {measure, piecesOf, rememberPieces, styleOrLink} from '../../../source/screen/text-pieces.ts';

/** Caches a function of a styled row, for several frames of a large window. */
const rememberRows = <Result>(compute: (row: string) => Result): ((row: string) => Result) =>
	rememberTexts(compute, {maxCount: 1000, maxLength: 4000});

type WriteOptions = {readonly transformers: ReadonlyArray<(line: string, index: number) => string>};
type Size = {readonly width: number; readonly height: number};

/** The grid of cells into which Ink writes the texts and borders of one frame. */
type Grid = {
	write(x: number, y: number, text: string, options: WriteOptions): void;
	get(): {readonly output: string; readonly height: number};
};

/**
 * Returns a grid that lets `InkGrid` compose only the lines whose writes differ from those of the previous frame. It
 * cannot clip, so no box may set `overflow`.
 */
function withLineCache(InkGrid: new (size: Size) => Grid): new (size: Size) => Grid {
	let previous = new Map<string, string>();
	return class {
		readonly #width: number;
		readonly #lines: Array<Array<readonly [x: number, text: string]>>;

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
				const line = previous.get(key) ?? this.#compose(writes);
				composed.set(key, line);
				return line;
			});
			previous = composed;
			return {output: lines.join('\n'), height: lines.length};
		}

		#compose(writes: ReadonlyArray<readonly [x: number, text: string]>): string {
			const grid = new InkGrid({width: this.#width, height: 1});
			for (const [x, text] of writes) grid.write(x, 0, text, {transformers: []});
			return grid.get().output;
		}
	};
}

/**
 * For every frame, Ink sanitizes, measures, tokenizes and composes every row anew. This table has, by the name under
 * which Ink imports a module and by export, a function that turns the original into a faster one with the same results.
 */
export const inkCaches = {
	'./output.js': {default: withLineCache},
	'./sanitize-ansi.js': {default: rememberRows<string>},
	'string-width': {default: () => rememberRows(row => measure(row.replace(styleOrLink, '')))},
	'@alcalzone/ansi-tokenize': {
		tokenize(original: (text: string) => readonly object[]) {
			const tokensOfPiece = rememberPieces(original);
			return rememberRows(row => piecesOf(row).flatMap(tokensOfPiece));
		},
		styledCharsFromTokens(original: (tokens: object) => object) {
			const results = new WeakMap<object, object>();
			return (tokens: object) => {
				if (!results.has(tokens)) results.set(tokens, original(tokens));
				return results.get(tokens);
			};
		},
	},
};
