import stringWidth from 'string-width';
import type {Tone} from './theme.ts';

export type Span = {readonly text: string; readonly tone: Tone};
export type Row = readonly Span[];

/** Columns of a text. Terminals may differ: see `fixColumns`. */
export const widthOf = (text: string): number =>
	hasKnownWidth(text) ? text.length : stringWidth(text) + joinedLetters(text);
export const rowWidth = (row: Row): number => row.reduce((sum, {text}) => sum + widthOf(text), 0);
export const span = (text: string, tone: Tone = 'plain'): Span => ({text, tone});
export const textOf = (row: Row): string => row.map(({text}) => text).join('');
export const fill = (width: number, tone: Tone = 'plain', character = ' '): Span =>
	span(character.repeat(Math.max(0, width)), tone);

/** Matches texts whose characters are all one column wide: ASCII, and the symbols of frames and states. */
const singleWidthPattern = /^[ -~─│╭╮╰╯═║╔╗╚╝┴┄┊█▓▒░▁▂▃▄▅▆▇·○∅⌂●◐✗✓↑↻▸▲…]*$/;
export const hasKnownWidth = (text: string): boolean => singleWidthPattern.test(text);
const segmenter = new Intl.Segmenter(undefined, {granularity: 'grapheme'});
export const graphemesOf = (text: string): readonly string[] =>
	hasKnownWidth(text) ? text.split('') : Array.from(segmenter.segment(text), ({segment}) => segment);

/**
 * Letters that share a cluster with the letter before them, in Indic scripts, Khmer, Thai and Lao. `string-width`
 * leaves them out, but terminals give them columns of their own.
 */
function joinedLetters(text: string): number {
	if (!/[\u0900-\u109f\u1780-\u17ff]/.test(text)) return 0;
	return graphemesOf(text).reduce(
		(sum, cluster) => sum + Math.max(0, (cluster.match(/\p{L}/gu)?.length ?? 0) - 1),
		0,
	);
}

/** Cuts a text to a width; a cut text ends with `more`. */
export function truncate(text: string, width: number, more = '…'): string {
	if (widthOf(text) <= width) return text;
	if (width <= widthOf(more)) return more.slice(0, Math.max(0, width));
	let cut = '';
	let used = widthOf(more);
	for (const grapheme of graphemesOf(text)) {
		used += widthOf(grapheme);
		if (used > width) break;
		cut += grapheme;
	}

	return cut + more;
}

/** Cuts or pads a row to exactly `width` columns. */
export function fitWidth(row: Row, width: number): Row {
	const {row: cut, used} = sliceRow(row, 0, width);
	return used === width
		? cut
		: [...cut, fill(width - used, cut.at(-1)?.tone === 'inverse' ? 'inverse' : 'plain')];
}

/** Cuts or pads a block to exactly `height` rows. */
export const fitHeight = (rows: readonly Row[], height: number): readonly Row[] =>
	Array.from({length: height}, (_, index) => rows[index] ?? []);

/** Puts two rows at the left and right end of `width` columns. If they do not fit, the left one is cut. */
export function justify(left: Row, right: Row, width: number, gap: Span = span(' ')): Row {
	const rightWidth = Math.min(rowWidth(right), width);
	const leftWidth = Math.min(rowWidth(left), Math.max(0, width - rightWidth - 1));
	const between = width - leftWidth - rightWidth;
	return [
		...sliceRow(left, 0, leftWidth).row,
		fill(between, gap.tone, gap.text),
		...sliceRow(right, 0, rightWidth).row,
	];
}

/** The columns from `from` (inclusive) to `to` (exclusive). Half of a wide character becomes a space. */
export function sliceRow(row: Row, from: number, to: number): {readonly row: Row; readonly used: number} {
	const spans: Span[] = [];
	let at = 0;
	let used = 0;
	for (const {text, tone} of row) {
		const width = widthOf(text);
		if (at >= to) break;
		if (at >= from && at + width <= to) {
			spans.push({text, tone});
			used += width;
		} else if (at + width > from) {
			let part = '';
			let column = at;
			for (const grapheme of graphemesOf(text)) {
				const step = widthOf(grapheme);
				const shown = Math.min(column + step, to) - Math.max(column, from);
				if (shown > 0 || (step === 0 && part !== '')) part += shown === step ? grapheme : ' '.repeat(shown);
				used += Math.max(0, shown);
				column += step;
			}

			if (part !== '') spans.push({text: part, tone});
		}

		at += width;
	}

	return {row: spans, used};
}

/** Draws `top` over `base`, with its upper left corner at column `x` and row `y`. */
export function overlayRows(
	base: readonly Row[],
	top: readonly Row[],
	x: number,
	y: number,
	columns: number,
): readonly Row[] {
	return base.map((row, index) => {
		const over = top[index - y];
		if (over === undefined) return row;
		const width = Math.min(rowWidth(over), columns - x);
		return [
			...fitWidth(sliceRow(row, 0, x).row, x),
			...fitWidth(over, width),
			...sliceRow(row, x + width, columns).row,
		];
	});
}

/** Joins two blocks side by side. The rows of `left` must have the same width. */
export const joinColumns = (left: readonly Row[], right: readonly Row[]): readonly Row[] =>
	left.map((row, index) => [...row, ...(right[index] ?? [])]);

/** Wraps a line between words; words longer than `width` are split. Returns at least one line. */
export function wrapText(text: string, width: number): readonly string[] {
	if (widthOf(text) <= width) return [text];
	const lines: string[] = [];
	let line = '';
	let used = 0;
	const push = () => {
		lines.push(line);
		line = '';
		used = 0;
	};
	for (const word of text.match(/\s+|\S+/gu) ?? []) {
		const wordWidth = widthOf(word);
		if (used + wordWidth <= width) {
			line += word;
			used += wordWidth;
			continue;
		}

		if (/^\s/u.test(word)) {
			if (used > 0) push();
			continue;
		}

		if (used > 0 && wordWidth <= width) push();
		for (const grapheme of graphemesOf(word)) {
			const step = widthOf(grapheme);
			if (used + step > width && used > 0) push();
			line += grapheme;
			used += step;
		}
	}

	if (line !== '' || lines.length === 0) push();
	return lines;
}

/** A horizontal line with a label near each end. */
export function separator(
	width: number,
	left: Row = [],
	right: Row = [],
	line: Span = span('─', 'dim'),
): Row {
	const label: Row = left.length === 0 ? [] : [line, line, span(' '), ...left, span(' ')];
	const end: Row = right.length === 0 ? [] : [span(' '), ...right, span(' '), line, line];
	return justify(label, end, width, line);
}

/** Draws a frame around rows, exactly `width` by `height`. The frame of the focused pane has double lines. */
export function drawBox(
	frame: {
		readonly title: Row;
		readonly right?: Row;
		readonly foot?: Row;
		readonly footRight?: Row;
		readonly isFocused?: boolean;
		readonly tone?: Tone;
	},
	rows: readonly Row[],
	width: number,
	height: number,
): readonly Row[] {
	const tone = frame.tone ?? (frame.isFocused ? 'accent' : 'dim');
	const [topLeft, topRight, bottomLeft, bottomRight, line, side] = Array.from(
		frame.isFocused ? '╔╗╚╝═║' : '╭╮╰╯─│',
		character => span(character, tone),
	);
	const border = (left?: Row, right?: Row) => sliceRow(separator(width, left, right, line), 1, width - 1).row;
	return [
		[topLeft!, ...border(frame.title, frame.right), topRight!],
		...fitHeight(rows, height - 2).map(row => [side!, ...fitWidth(row, width - 2), side!]),
		[bottomLeft!, ...border(frame.foot, frame.footRight), bottomRight!],
	];
}
