import {filler, graphemesOf, hasKnownWidth, widthOf} from '../text-rows.ts';
import {withWrite} from './terminal-output.ts';

/** The sequences by which Ink erases its previous frame and places the cursor. */
const movements = /\u001b\[(?:[\d;]*[A-HJK]|\?25[hl])/g;
const cursorPlacement = /(?:\u001b\[(\d+)A)?\u001b\[(\d+)G\u001b\[\?25h$/;
const enterAlternateScreen = '\u001b[?1049h';
/**
 * Undoes what other programs may have changed: character sets, insert mode, margins, origin mode, styles. Lines do
 * not wrap, so that a text that is wider than expected cannot move the rows below. Starts in the upper left corner,
 * wherever the cursor was.
 */
const resetScreen = '\u000f\u001b(B\u001b[4l\u001b[r\u001b[?6l\u001b[m\u001b[?7l\u001b[H\u001b[J';

/** Ink writes each mode of the terminal by itself: the alternate screen, the cursor, pastes, the keyboard. */
const singleMode = /^\u001b\[[?<>][\d;]*[a-z]$/;

/**
 * Wraps the terminal for Ink, which draws rows one after the other and trusts its own table of character widths.
 * Terminals have different tables. Here every changed row is drawn at its absolute position, and goes on at an
 * absolute column after each text that may be narrower or wider than expected.
 */
export function screenOutput(terminal: NodeJS.WriteStream): NodeJS.WriteStream {
	let drawn: readonly string[] = [];
	let lineCount = 0;
	let size = '';
	const draw = (data: string): string => {
		const {columns, rows} = terminal;
		const text = data.replace(movements, '').replaceAll(filler, '');
		let changes = '';
		if (text !== '') {
			const isResized = size !== `${columns} ${rows}`;
			size = `${columns} ${rows}`;
			if (isResized) drawn = [];
			const lines = text.split('\n');
			const changed = lines
				.slice(0, rows)
				.map((line, index) =>
					line === drawn[index] ? '' : `\u001b[${index + 1};1H\u001b[2K${fixColumns(line, columns)}`,
				);
			changes = `\u001b[m${isResized ? '\u001b[H\u001b[J' : ''}${changed.join('')}`;
			drawn = lines;
			lineCount = lines.length;
		} else if (/[JK]/.test(data)) {
			// Ink has erased its frame, and draws the next one as a whole.
			drawn = [];
		}

		const [, up = 0, column] = cursorPlacement.exec(data) ?? [];
		const cursor = column === undefined ? '' : `\u001b[${lineCount - Number(up)};${column}H\u001b[?25h`;
		return `\u001b[?25l${changes}${cursor}`;
	};
	const write = (data: string, ...rest: []): boolean => {
		if (data === enterAlternateScreen) drawn = [];
		const isDrawing = data !== '' && !singleMode.test(data);
		const output = isDrawing ? draw(data) : data === enterAlternateScreen ? data + resetScreen : data;
		return terminal.write(output, ...rest);
	};
	return withWrite(terminal, write as typeof terminal.write);
}

type WidthKind = 'ascii' | 'frame' | 'emoji' | 'other';

/**
 * Adds absolute columns to a styled line, after emoji and after runs of other characters that are not ASCII. The
 * next text overwrites what was drawn too wide, and the rest of the line is erased.
 */
function fixColumns(line: string, columns: number): string {
	if (isAscii(line)) return line;
	let output = '';
	let column = 0;
	let previous: WidthKind = 'ascii';
	const position = () => (column < columns ? `\u001b[${column + 1}G` : '');
	for (const [part] of line.matchAll(/\u001b\[[\d;]*m|[^\u001b]+/g)) {
		if (part.startsWith('\u001b')) {
			output += part;
			continue;
		}

		for (const cluster of graphemesOf(part)) {
			const kind = widthKindOf(cluster);
			if (previous !== 'ascii' && (kind !== previous || kind === 'emoji')) output += position();
			output += cluster;
			column += widthOf(cluster);
			previous = kind;
		}
	}

	// The space replaces the first half of a wide character, whose second half would be erased alone.
	return column < columns ? `${output}${position()} ${position()}\u001b[K` : output;
}

const isAscii = (text: string): boolean => /^[\u001b -~]*$/.test(text);

function widthKindOf(cluster: string): WidthKind {
	if (isAscii(cluster)) return 'ascii';
	if (hasKnownWidth(cluster)) return 'frame';
	return /\p{Extended_Pictographic}|\p{Regional_Indicator}|\u20e3/u.test(cluster) ? 'emoji' : 'other';
}
