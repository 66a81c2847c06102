import stripAnsi from 'strip-ansi';

/** The codes that move the cursor or erase within a line: CR, Backspace, "to the first column" and "erase in line". */
const lineControls = /(\r|\u0008|\u001b\[[01]?G|\u001b\[[02]?K)/;

/**
 * Returns the lines that a terminal would show for a program's output, without escape sequences. Of a progress meter,
 * only its last state remains. In a text without any line feed, a carriage return ends a line.
 */
export const shownText = (output: string): string =>
	output
		.split(output.includes('\n') ? /\r?\n/ : '\r')
		.map(shownLine)
		.join('\n');

/** Lines are stripped one by one, so that an unfinished escape sequence cannot swallow those after it. */
function shownLine(line: string): string {
	const pieces = line.split(lineControls);
	if (pieces.length === 1) return stripAnsi(line);
	const cells: string[] = [];
	let column = 0;
	for (const [index, piece] of pieces.entries()) {
		if (index % 2 === 0) for (const character of stripAnsi(piece)) cells[column++] = character;
		else if (piece === '\u0008') column = Math.max(0, column - 1);
		else {
			if (piece !== '\u001b[K' && piece !== '\u001b[0K') column = 0;
			if (piece.endsWith('K')) cells.length = column;
		}
	}

	return cells.join('').trimEnd();
}
