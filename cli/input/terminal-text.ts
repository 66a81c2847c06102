import stripAnsi from 'strip-ansi';
import {TerminalScreen} from './terminal-screen.ts';

/** The escape sequences that move the cursor, erase, or switch to the alternate screen and back. */
const sequences = /\u001b(?:[78Mc]|\[[\d;]{0,32}[A-HJKXdf]|\[[su]|\[\?1049[hl])/;
const controls = new RegExp(`([\\n\\r\\u0008]|${sequences.source})`, 'g');
/**
 * A line such as apt's, which is drawn in a fixed row between saving and restoring the cursor, and is later
 * erased.
 */
const statusLines = /\u001b7\u001b\[[\d;]{0,32}[Hf](?:(?!\u001b7).)*?\u001b8/g;
const unprintable = /[\u0000-\u0008\u000a-\u001f\u007f]/g;

/**
 * Returns the lines that a terminal would finally show for a program's output, without escape sequences. In a
 * text that has neither line feeds nor cursor moves, a carriage return ends a line. Throws a UserError if the
 * cursor moves leave millions of blanks.
 */
export function shownText(output: string): string {
	const lines = output.split(output.includes('\n') ? /\r?\n/ : '\r');
	if (sequences.test(output) || lines.some(line => /[\r\u0008]/.test(line))) return play(output);
	// Lines are stripped one by one, so that an unfinished escape sequence cannot swallow those after it.
	return lines.map(line => stripAnsi(line)).join('\n');
}

type Cursor = Pick<TerminalScreen, 'row' | 'column'>;

function play(output: string): string {
	const screen = new TerminalScreen();
	let saved: Cursor = {row: 0, column: 0};
	/** The main screen, while the alternate one is shown. */
	let main: (Cursor & Pick<TerminalScreen, 'lines'>) | undefined;
	for (const [index, piece] of output.replace(statusLines, '').split(controls).entries()) {
		const {lines, row, column} = screen;
		if (index % 2 === 0) screen.write(stripAnsi(piece).replace(unprintable, ''));
		else if (piece === '\u001b7' || piece === '\u001b[s') saved = {row, column};
		else if (piece === '\u001b8' || piece === '\u001b[u') screen.moveTo(saved.row, saved.column);
		else if (piece === '\u001b[?1049h') {
			main ??= {lines, row, column};
			screen.lines = [];
		} else if (piece === '\u001b[?1049l') {
			Object.assign(screen, main);
			main = undefined;
		} else for (const each of equivalents[piece] ?? [piece.slice(2)]) apply(screen, each);
	}

	return screen.text;
}

/** The other controls, as the sequences after `ESC [` that have the same effect. */
const equivalents: Readonly<Record<string, readonly string[]>> = {
	'\n': ['E'],
	'\r': ['G'],
	'\u0008': ['D'],
	'\u001bM': ['A'],
	'\u001bc': ['2J', 'H'],
};

/** Applies the part of a sequence that follows `ESC [`, as ECMA-48 defines it. */
function apply(screen: TerminalScreen, sequence: string): void {
	const [mode = 0, second = 0] = sequence.slice(0, -1).split(';').map(Number);
	const [letter, count] = [sequence.at(-1)!, mode || 1];
	if (letter === 'X') screen.eraseColumns(screen.column, screen.column + count);
	else if (letter === 'J' || letter === 'K') erase(screen, mode, letter === 'J');
	else screen.moveTo(...moves[letter]!(screen, count, second));
}

type Move = (from: Cursor, count: number, second: number) => readonly [row: number, column: number];

/** Where the cursor goes, by the last letter of a sequence. */
const moves: Readonly<Record<string, Move>> = {
	A: ({row, column}, count) => [row - count, column],
	B: ({row, column}, count) => [row + count, column],
	C: ({row, column}, count) => [row, column + count],
	D: ({row, column}, count) => [row, column - count],
	E: ({row}, count) => [row + count, 0],
	F: ({row}, count) => [row - count, 0],
	G: ({row}, count) => [row, count - 1],
	H: (_, row, column) => [row - 1, column - 1],
	d: ({column}, row) => [row - 1, column],
	f: (_, row, column) => [row - 1, column - 1],
};

/**
 * Erases the line or the whole screen: from the cursor on in mode 0, up to it in mode 1, and all of it in
 * mode 2.
 */
function erase(screen: TerminalScreen, mode: number, isWhole: boolean): void {
	const {row, column} = screen;
	if (mode === 0) {
		screen.eraseColumns(column);
		if (isWhole) screen.eraseRows(row + 1);
	} else if (mode === 1) {
		screen.eraseColumns(0, column + 1);
		if (isWhole) screen.eraseRows(0, row);
	} else if (mode === 2 && isWhole) screen.eraseRows(0);
	else if (mode === 2) {
		screen.eraseColumns(0);
		// Unlike in a terminal, what follows is not indented by the length of the erased text.
		screen.moveTo(row, 0);
	}
}
