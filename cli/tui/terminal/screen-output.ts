import {graphemesOf, rememberPieces, styleOrLink} from '../../../source/screen/text/text-pieces.ts';
import {filler, hasKnownWidth, widthOf} from '../../../source/screen/text/text-rows.ts';
import {withProperties} from './terminal-output.ts';

/** The escape sequences that Ink uses to erase its previous frame and position the cursor. */
const movements = /\u001b\[(?:[\d;]*[A-HJK]|\?25[hl])/g;
const cursorPlacement = /(?:\u001b\[(\d+)A)?\u001b\[(\d+)G\u001b\[\?25h$/;
const enterAlternateScreen = '\u001b[?1049h';
const exitAlternateScreen = '\u001b[?1049l';
/**
 * Resets state that other programs may have left behind (character sets, insert mode, margins, origin mode,
 * styles), then homes the cursor and clears the screen.
 */
const resetScreen = '\u000f\u001b(B\u001b[4l\u001b[r\u001b[?6l\u001b[m\u001b[H\u001b[J';
/**
 * Auto-wrap is off while a frame is drawn, so that unexpectedly wide text cannot shift the rows below. It is
 * on between frames, because a killed process restores nothing.
 */
const autoWrap = {off: '\u001b[?7l', on: '\u001b[?7h'} as const;
/**
 * The kitty keyboard protocol, with unambiguous escape codes and alternate keys, which identify the physical
 * key on non-Latin layouts; see `key-sequences.ts`. Ink would wait only 200 ms for the terminal to say that
 * it has it.
 */
const kittyKeyboard = {query: '\u001b[?u', on: '\u001b[>5u', off: '\u001b[<u'} as const;

/** Matches a lone mode switch (cursor, paste); Ink writes each separately. */
const singleMode = /^\u001b\[[?<>][\d;]*[a-z]$/;

/**
 * Wraps the terminal stream that Ink writes to. Ink draws rows sequentially and trusts its own character
 * widths, but terminals disagree on those. The wrapper therefore draws each changed row at an absolute
 * position, and repositions the cursor after any text of uncertain width. `kittyReply` resolves if the
 * terminal answers the query for the kitty keyboard protocol.
 */
export function screenOutput(terminal: NodeJS.WriteStream, kittyReply?: Promise<void>): NodeJS.WriteStream {
	let isAlternate = false;
	let hasKitty = false;
	void kittyReply?.then(() => {
		hasKitty = true;
		if (isAlternate) terminal.write(kittyKeyboard.on);
	});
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
			// Ink has erased its frame, so the next one must be drawn in full.
			drawn = [];
		}

		const [, up = 0, column] = cursorPlacement.exec(data.slice(-32)) ?? [];
		const cursor = column === undefined ? '' : `\u001b[${lineCount - Number(up)};${column}H\u001b[?25h`;
		return `\u001b[?25l${autoWrap.off}${changes}${autoWrap.on}${cursor}`;
	};
	const translate = (data: string): string => {
		if (data !== enterAlternateScreen && data !== exitAlternateScreen)
			return data === '' || singleMode.test(data) ? data : draw(data);
		// Each screen has its own keyboard mode.
		isAlternate = data === enterAlternateScreen;
		if (!isAlternate) return (hasKitty ? kittyKeyboard.off : '') + data;
		drawn = [];
		return data + resetScreen + (hasKitty ? kittyKeyboard.on : kittyKeyboard.query);
	};
	const write = (data: string, ...rest: []): boolean => terminal.write(translate(data), ...rest);
	return withProperties(terminal, () => ({write: write as typeof terminal.write}));
}

/** Matches a colour or style (SGR), the start or end of a hyperlink (OSC 8), or the text between them. */
const styleLinkOrText = new RegExp(`${styleOrLink.source}|[^\u001b]+`, 'g');

type WidthKind = 'ascii' | 'frame' | 'emoji' | 'other';

/**
 * Inserts absolute cursor moves into a styled line after each emoji and each run of other non-ASCII text.
 * Anything drawn too wide is overwritten by the following text, and the rest of the line is erased.
 */
function fixColumns(line: string, columns: number): string {
	if (isAscii(line)) return line;
	let output = '';
	let column = 0;
	let previous: WidthKind = 'ascii';
	const position = () => (column < columns ? `\u001b[${column + 1}G` : '');
	for (const [part] of line.matchAll(styleLinkOrText)) {
		if (part.startsWith('\u001b')) {
			output += part;
			continue;
		}

		for (const cluster of isAscii(part) ? [part] : graphemesOf(part)) {
			const kind = widthKindOf(cluster);
			if (previous !== 'ascii' && (kind !== previous || kind === 'emoji')) output += position();
			output += cluster;
			column += widthOf(cluster);
			previous = kind;
		}
	}

	// Write a space first, so that the erase cannot leave half of a wide character behind.
	return column < columns ? `${output}${position()} ${position()}\u001b[K` : output;
}

const isAscii = (text: string): boolean => /^[\u0007\u001b -~]*$/.test(text);

const widthKindOf = rememberPieces((cluster): WidthKind => {
	if (isAscii(cluster)) return 'ascii';
	if (hasKnownWidth(cluster)) return 'frame';
	return /\p{Extended_Pictographic}|\p{Emoji_Modifier}|\p{Regional_Indicator}|\u20e3/u.test(cluster)
		? 'emoji'
		: 'other';
});
