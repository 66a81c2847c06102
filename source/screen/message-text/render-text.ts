/**
 * Turns the untrusted text of a message into rows: it is sanitized, styled (`markdown.ts`, `links.ts`),
 * wrapped and folded. Styles and links stay data until the terminal or the browser draws them.
 *
 * A crafted message is slow to lay out, so a stream of them, or a page of search results, can stall the
 * screen.
 */
import {safeText} from '../../common/text/safe-text.ts';
import {formatHintKey, type KeyboardKind} from '../key-names.ts';
import {glyphs} from '../text/glyphs.ts';
import {fill, type Row, rowWidth, span, widthOf, wrapText} from '../text/text-rows.ts';
import type {Tone} from '../text/theme.ts';
import {formattedLines, plainLines, type StyledLine, sliceLine, withMatches} from './styled-lines.ts';

/**
 * How a text is rendered. `plain` is for the program's own output. The other formats are for user messages,
 * which are folded if they are long. A `pending` message has no position yet, so it cannot be unfolded.
 */
export type TextFormat = 'plain' | 'pending' | 'folded' | 'expanded';

type TextOptions = {
	/** Available columns, including those of `head`. */
	readonly width: number;
	/** The prefix of the first row, such as time and nick. */
	readonly head: Row;
	/**
	 * The column at which the other rows start, except for wide code and links. The head may extend beyond it.
	 */
	readonly margin: number;
	readonly tone: Tone;
	readonly format: TextFormat;
	/** The words to highlight, normalized by `searchable`; empty for none. */
	readonly searchText: string;
	/** See `formatHintKey`. */
	readonly keyboard?: KeyboardKind;
};

/** A row of text. It starts at the margin, or else at the left edge (`isWide`). */
type TextRow = {readonly row: Row; readonly isWide: boolean};

export const foldKey = 'alt+m';
/** A message of more than `maxRows` rows is folded to its first `foldedRows`. */
const maxRows = 12;
const foldedRows = 10;
const minWidth = 8;
const gutterWidth = 2;

/**
 * Sanitizes and lays out the untrusted text of one message. Every line after the first, and every row below
 * the head, starts with a gutter, so that the text cannot imitate another message.
 */
export function renderText(text: string, options: TextOptions): readonly Row[] {
	const {head, margin, width} = options;
	const lines = styledLines(text, options);
	const wideCode = wideCodeOf(lines, width - margin - gutterWidth);
	const rows = lines.flatMap((line, index) =>
		line.isCode ? codeRows(line, wideCode.has(line), options) : proseRows(line, index === 0, options),
	);
	return folded(rows, options).flatMap(({row, isWide}, index) => {
		const ownRow = isWide ? row : [fill(margin), ...row];
		if (index > 0) return [ownRow];
		return isWide || rowWidth(head) + rowWidth(row) > width ? [head, ownRow] : [[...head, ...row]];
	});
}

/** Folds a long message. A folded message still shows its best search match. */
function folded(rows: readonly TextRow[], {format, keyboard}: TextOptions): readonly TextRow[] {
	if (format === 'plain' || rows.length <= maxRows) return rows;
	const hint = (text: string): TextRow => ({row: [span(text, 'accent')], isWide: false});
	const key = format === 'pending' ? '' : ` (${formatHintKey(foldKey, keyboard)})`;
	if (format === 'expanded') return [...rows, hint(`fold${key}`)];
	const foldRows = (count: number): readonly TextRow[] =>
		count <= 0 ? [] : [hint(`${count} more ${count === 1 ? 'line' : 'lines'}${key}`)];
	const start = rows.slice(0, foldedRows);
	const match = bestMatch(rows.map(({row}) => row));
	if (match < foldedRows) return [...start, ...foldRows(rows.length - foldedRows)];
	const from = Math.max(foldedRows, match - 1);
	const to = match + 2;
	return [...start, ...foldRows(from - foldedRows), ...rows.slice(from, to), ...foldRows(rows.length - to)];
}

/** Returns the index of the first row from `renderText` with the most search words, or -1 if none has any. */
export function bestMatch(rows: readonly Row[]): number {
	const counts = rows.map(
		row => new Set(row.flatMap(({text, tone}) => (tone === 'inverse' ? [text] : []))).size,
	);
	return counts.indexOf(Math.max(1, ...counts));
}

/** Whether a row from `renderText` is the fold or unfold hint. Message text never uses the `accent` tone. */
export const isFoldRow = (row: Row): boolean => row.some(({tone}) => tone === 'accent');

function styledLines(untrusted: string, {format, searchText}: TextOptions): readonly StyledLine[] {
	// Expand tabs after sanitizing, because the extra spaces could exceed the sanitizer's length limit.
	const text = safeText(untrusted, {keepsTabs: true})
		.replaceAll('\t', '    ')
		.replace(/^\n+|(?<!\n)\n+$/g, '');
	const lines = format === 'plain' ? plainLines(text) : formattedLines(text);
	return lines.map(line => withMatches(line, searchText));
}

/** Returns all lines of the code blocks that have a line wider than `width`. */
function wideCodeOf(lines: readonly StyledLine[], width: number): ReadonlySet<StyledLine> {
	const blocks: StyledLine[][] = [[]];
	for (const line of lines) {
		if (line.isCode) blocks.at(-1)!.push(line);
		else blocks.push([]);
	}

	return new Set(blocks.filter(block => block.some(({text}) => widthOf(text) > width)).flat());
}

/** Wraps a line of code. It always has a gutter, even at the start of a message, and stays indented. */
function codeRows(line: StyledLine, isWide: boolean, {width, margin, tone}: TextOptions): readonly TextRow[] {
	const room = Math.max(minWidth, width - (isWide ? 0 : margin) - gutterWidth);
	const indent = Math.min(line.text.search(/[^ ]|$/), Math.floor(room / 2));
	return wrapPart(line, indent, line.text.length, room - indent, tone).map((row, index) => ({
		row: [
			gutter(index === 0 ? glyphs.codeGutter : glyphs.gutter),
			...(indent > 0 ? [fill(indent)] : []),
			...row,
		],
		isWide: isWide && margin > 0,
	}));
}

/** Wraps a line of prose. A word that contains a link and is too long for the text column gets wide rows. */
function proseRows(line: StyledLine, isFirst: boolean, options: TextOptions): readonly TextRow[] {
	const {width, head, margin, tone} = options;
	const room = Math.max(minWidth, width - margin - (isFirst ? 0 : gutterWidth));
	const offset = isFirst ? rowWidth(head) - margin : 0;
	const rowsOf = (from: number, to: number, isWide: boolean) =>
		wrapPart(
			line,
			from,
			to,
			isWide ? width - gutterWidth : room,
			tone,
			from === 0 && !isWide ? offset : 0,
		).map(row => ({
			row: isFirst && !isWide ? row : [gutter(glyphs.gutter), ...row],
			isWide,
		}));
	const links = margin === 0 ? [] : line.ranges.filter(({link}) => link);
	const rows: TextRow[] = [];
	let from = 0;
	const words = links.length === 0 ? [] : line.text.matchAll(/(\S+)\s*/g);
	for (const {0: withSpaces, 1: word = '', index} of words) {
		const end = index + word.length;
		if (widthOf(word) <= room || !links.some(({start}) => index <= start && start < end)) continue;
		if (index > from) rows.push(...rowsOf(from, index, false));
		rows.push(...rowsOf(index, end, true));
		from = index + withSpaces.length;
	}

	return from > 0 && from === line.text.length ? rows : [...rows, ...rowsOf(from, line.text.length, false)];
}

const gutter = (glyph: string) => span(`${glyph} `, 'dim');

/** Wraps the part of a line from `from` up to `to` into rows of at most `width` columns. */
function wrapPart(line: StyledLine, from: number, to: number, width: number, tone: Tone, offset = 0): Row[] {
	let end = from;
	return wrapText(line.text.slice(from, to), width, offset).map(piece => {
		const start = line.text.indexOf(piece, end);
		end = start + piece.length;
		return sliceLine(line, start, end, tone);
	});
}
