/**
 * Turns the untrusted text of a message into rows: it is sanitized, styled (`markdown.ts`, `links.ts`),
 * wrapped and folded. Styles and links stay data until the terminal or the browser draws them.
 */
import {safeText} from '../../common/safe-text.ts';
import {glyphs} from '../glyphs.ts';
import {formatKey} from '../key-names.ts';
import {fill, type Row, span, wrapText} from '../text-rows.ts';
import type {Tone} from '../theme.ts';
import {formattedLines, plainLines, type StyledLine, sliceLine, withMatches} from './styled-lines.ts';

/**
 * How a text is rendered. `plain` is for the program's own output. The other formats are for user messages,
 * which are folded if they are long. A `pending` message has no position yet, so it cannot be unfolded.
 */
export type TextFormat = 'plain' | 'pending' | 'folded' | 'expanded';

type TextOptions = {
	/** Available columns. */
	readonly width: number;
	readonly tone: Tone;
	readonly format: TextFormat;
	/** The words to highlight, normalized by `searchable`; empty for none. */
	readonly searchText: string;
};

export const foldKey = 'alt+m';
/** A message of more than `maxRows` rows is folded to its first `foldedRows`. */
const maxRows = 12;
const foldedRows = 10;
const minWidth = 8;

/**
 * Sanitizes and lays out the untrusted text of one message. Every line after the first starts with a gutter,
 * so that the text cannot imitate another message. A folded message still shows its best search match.
 */
export function renderText(text: string, options: TextOptions): readonly Row[] {
	const {width, tone, format} = options;
	const rows = styledLines(text, options).flatMap((line, index) => wrapLine(line, index === 0, width, tone));
	if (format === 'plain' || rows.length <= maxRows) return rows;
	if (format === 'expanded') return [...rows, [span(`fold (${formatKey(foldKey)})`, 'accent')]];
	const foldRows = (count: number): readonly Row[] => {
		const key = format === 'pending' ? '' : ` (${formatKey(foldKey)})`;
		return count <= 0 ? [] : [[span(`${count} more ${count === 1 ? 'line' : 'lines'}${key}`, 'accent')]];
	};
	const head = rows.slice(0, foldedRows);
	const match = bestMatch(rows);
	if (match < foldedRows) return [...head, ...foldRows(rows.length - foldedRows)];
	const from = Math.max(foldedRows, match - 1);
	const to = match + 2;
	return [...head, ...foldRows(from - foldedRows), ...rows.slice(from, to), ...foldRows(rows.length - to)];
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

/**
 * Wraps a line into rows. Code lines always get a gutter, even at the start of a message, and stay indented
 * when wrapped.
 */
function wrapLine(line: StyledLine, isFirst: boolean, width: number, tone: Tone): readonly Row[] {
	const hasGutter = line.isCode || !isFirst;
	const room = Math.max(minWidth, width - (hasGutter ? 2 : 0));
	const indent = line.isCode ? Math.min(line.text.search(/[^ ]|$/), Math.floor(room / 2)) : 0;
	let end = indent;
	return wrapText(line.text.slice(indent), room - indent).map((piece, index) => {
		const start = line.text.indexOf(piece, end);
		end = start + piece.length;
		const gutter = line.isCode && index === 0 ? glyphs.codeGutter : glyphs.gutter;
		return [
			...(hasGutter ? [span(`${gutter} `, 'dim')] : []),
			...(indent > 0 ? [fill(indent)] : []),
			...sliceLine(line, start, end, tone),
		];
	});
}
