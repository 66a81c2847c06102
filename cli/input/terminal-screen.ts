import {UsageError} from '../../source/common/errors.ts';
import {measure} from '../../source/screen/text/text-pieces.ts';

/** The text in one column, or null in the second column of a wide character. */
type Cell = string | null;

/** The number of blanks that cursor moves and erasures may produce. It bounds their time and memory. */
const maxBlanks = 2 ** 24;

/** Returns the number of columns that a code point takes. A tab is kept as a character, and takes one. */
const widthOf = (character: string): number => (character < '\u0300' ? 1 : measure(character));

/** The screen of a terminal that is as wide and as tall as its text, and so neither wraps nor scrolls. */
export class TerminalScreen {
	row = 0;
	column = 0;
	/** The lines, of which the empty ones may be undefined. */
	lines: Array<Cell[] | undefined> = [];
	#blanks = 0;

	/** Returns the text through the cursor's line, without blanks at the ends of lines. */
	get text(): string {
		this.#reachRow();
		return this.lines.map(cells => cells?.join('').trimEnd()).join('\n');
	}

	/** Moves the cursor, which stops at the top and at the left edge. */
	moveTo(row: number, column: number): void {
		this.row = Math.max(0, row);
		this.column = Math.max(0, column);
	}

	/** Writes printable characters over those at the cursor. */
	write(text: string): void {
		if (text === '') return;
		const cells = this.#line();
		this.#blank(cells, cells.length, this.column);
		for (const character of text) {
			const width = widthOf(character);
			const previous = this.column - (cells[this.column - 1] === null ? 2 : 1);
			if (width === 0 && previous >= 0) cells[previous] += character;
			else {
				// Overwriting either half of a wide character removes it.
				if (cells[this.column] === null) cells[this.column - 1] = '';
				cells[this.column++] = character;
				if (width === 2) cells[this.column++] = null;
				if (cells[this.column] === null) cells[this.column] = ' ';
			}
		}
	}

	/** Erases the columns from `start` up to `end` in the cursor's line. */
	eraseColumns(start: number, end = Infinity): void {
		const cells = this.lines[this.row] ?? [];
		if (end < cells.length) this.#blank(cells, start, end);
		else cells.length = Math.min(cells.length, start);
	}

	/** Erases the lines from `start` up to `end`. */
	eraseRows(start: number, end = Infinity): void {
		if (end < this.lines.length) {
			this.#countBlanks(end - start);
			this.lines.fill(undefined, start, end);
		} else this.lines.length = Math.min(this.lines.length, start);
	}

	#line(): Cell[] {
		this.#reachRow();
		this.lines[this.row] ??= [];
		return this.lines[this.row]!;
	}

	#reachRow(): void {
		this.#countBlanks(this.row - this.lines.length);
		while (this.lines.length <= this.row) this.lines.push(undefined);
	}

	#blank(cells: Cell[], start: number, end: number): void {
		this.#countBlanks(end - start);
		for (let column = start; column < end; column++) cells[column] = ' ';
	}

	#countBlanks(count: number): void {
		this.#blanks += Math.max(0, count);
		if (this.#blanks > maxBlanks)
			throw new UsageError('the input moves the cursor too far: ask its program for plain output');
	}
}
