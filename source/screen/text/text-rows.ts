import type {Hyperlink} from '../../chat/model/text/links.ts';
import {graphemesOf, isNarrow, measure, rememberPieces, segmentsOf} from './text-pieces.ts';
import type {Tone} from './theme.ts';

export type Span = {readonly text: string; readonly tone: Tone; readonly link?: Hyperlink};
export type Row = readonly Span[];

const measureWithFillers = rememberPieces(text => measure(withFillers(text)));

/** Returns the display width of `text` in columns. Terminals may disagree: see `fixColumns`. */
export const widthOf = (text: string): number => (isNarrow(text) ? text.length : measureWithFillers(text));

export const rowWidth = (row: Row): number => row.reduce((sum, {text}) => sum + widthOf(text), 0);
export const span = (text: string, tone: Tone = 'plain'): Span => ({text, tone});
export const textOf = (row: Row): string => row.map(({text}) => text).join('');
export const fill = (width: number): Span => span(' '.repeat(Math.max(0, width)));

/** Matches strings made only of single-column characters: ASCII, box drawing and the TUI's own symbols. */
const singleWidthPattern = /^[ -~─│╭╮╰╯┄┊■█▓▒░▁▂▃▄▅▆▇·○∅⌂●◐✗✓↑↻▸▲…]*$/;
export const hasKnownWidth = (text: string): boolean => singleWidthPattern.test(text);

/** Returns where the grapheme at `index` ends, without splitting the whole text. */
export function endOfGrapheme(text: string, index: number): number {
	const found = segmentsOf(text).containing(index);
	return found ? found.index + found.segment.length : text.length;
}

/**
 * A placeholder that occupies one column in Ink's layout and is stripped before output. Untrusted text cannot
 * contain it, because sanitizing replaces private-use characters.
 */
export const filler = '\ue000';

/**
 * The characters that join the cluster after them (Prepend in UAX #29), for which patterns have no property.
 */
const prepended =
	/[\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2\u0d4e\u{110bd}\u{110cd}\u{111c2}\u{111c3}\u{113d1}\u{1193f}\u{11941}\u{11a84}-\u{11a89}\u{11d46}\u{11f02}]/gu;
/** The letters that can join the cluster before them: those of Indic scripts, Khmer, Thai and Lao. */
const joiningLetters = /[\u0900-\u109f\u1780-\u17ff](?<=\p{L})/gu;
/** Matches a cluster that starts with a Hangul jamo, in which `string-width` counts every letter itself. */
const jamoCluster = /^[\u1100-\u11ff\ua960-\ua97f\ud7b0-\ud7ff]/;

const joinedLetterCount = (cluster: string): number =>
	jamoCluster.test(cluster) ? 0 : (cluster.slice(1).match(joiningLetters)?.length ?? 0);

/**
 * Adds a filler for each character that has a column of its own in a terminal, but that Ink and
 * `string-width` overlook because it shares a grapheme cluster. The width of a cluster never depends on the
 * rest of the text.
 */
export function withFillers(text: string): string {
	if (isNarrow(text)) return text;
	const separated = text.replace(prepended, `$&${filler}`);
	if (separated.search(joiningLetters) === -1) return separated;
	return graphemesOf(separated)
		.map(cluster => cluster + filler.repeat(joinedLetterCount(cluster)))
		.join('');
}

/** Truncates `text` to `width` columns, ending it with `more` if anything was cut. */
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

/**
 * Shortens a name to `width` columns by cutting out its middle, since similar names tend to differ at the
 * end.
 */
export function truncateName(name: string, width: number): string {
	if (widthOf(name) <= width) return name;
	const end = [...graphemesOf(name)];
	while (end.length > 0 && 2 * widthOf(end.join('')) >= width) end.shift();
	return truncate(name, width, `…${end.join('')}`);
}

/** Truncates or pads a row to exactly `width` columns. */
export function fitWidth(row: Row, width: number): Row {
	const {row: cut, used} = sliceRow(row, 0, width);
	return used === width ? cut : [...cut, fill(width - used)];
}

/** Truncates or pads a list of rows to exactly `height` rows. */
export const fitHeight = (rows: readonly Row[], height: number): readonly Row[] =>
	Array.from({length: height}, (_, index) => rows[index] ?? []);

/** Aligns `left` and `right` to the two ends of `width` columns, truncating `left` if both do not fit. */
export function justify(left: Row, right: Row, width: number): Row {
	const rightWidth = Math.min(rowWidth(right), width);
	const leftWidth = Math.min(rowWidth(left), Math.max(0, width - rightWidth - 1));
	const between = width - leftWidth - rightWidth;
	return [...sliceRow(left, 0, leftWidth).row, fill(between), ...sliceRow(right, 0, rightWidth).row];
}

/** Slices a row to the columns [`from`, `to`). A wide character that is cut in half becomes a space. */
export function sliceRow(row: Row, from: number, to: number): {readonly row: Row; readonly used: number} {
	const spans: Span[] = [];
	let at = 0;
	let used = 0;
	for (const each of row) {
		const {text, tone} = each;
		const width = widthOf(text);
		if (at >= to) break;
		if (at >= from && at + width <= to) {
			spans.push(each);
			used += width;
		} else if (at + width > from) {
			let part = '';
			let column = at;
			for (const grapheme of graphemesOf(text)) {
				if (column >= to) break;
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

/** Highlights a row as a selection bar of `width` columns. Errors keep a distinct colour. */
export const selectedRow = (row: Row, width: number): Row =>
	fitWidth(row, width).map(({text, tone}) =>
		span(text, tone === 'bad' || tone === 'alarm' ? 'alarm' : 'selected'),
	);

/**
 * Wraps a line that starts at the column `offset`. Words longer than `width` are split. Returns at least one
 * line.
 */
export function wrapText(text: string, width: number, offset = 0): readonly string[] {
	if (offset + widthOf(text) <= width) return [text];
	const lines: string[] = [];
	let line = '';
	let used = offset;
	const push = () => {
		lines.push(line);
		line = '';
		used = 0;
	};
	for (const word of (text.match(/\s+|\S+/gu) ?? []).flatMap(each => splitLongAddress(each, width))) {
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
		for (const grapheme of graphemesOf(word).flatMap(each => splitWideCluster(each, width))) {
			const step = widthOf(grapheme);
			if (used + step > width && used > 0) push();
			line += grapheme;
			used += step;
		}
	}

	if (line !== '' || lines.length === 0) push();
	return lines;
}

/**
 * Splits a grapheme cluster that is wider than a row into its characters, each with the marks that sit on it.
 */
const splitWideCluster = (cluster: string, width: number): readonly string[] =>
	cluster.length === 1 || widthOf(cluster) <= width ? [cluster] : cluster.split(/(?![\p{Mn}\p{Me}])/u);

/** Splits a URL that is wider than a row at natural break points: after the host and after punctuation. */
function splitLongAddress(word: string, width: number): readonly string[] {
	const [origin] = /^.*?:\/\/[^/]*\/?/.exec(word) ?? [];
	if (origin === undefined || widthOf(word) <= width) return [word];
	const parts = [origin, ...word.slice(origin.length).split(/(?<=[/?&=_-])(?=\w)/)];
	return parts.flatMap(part => (widthOf(part) <= width ? [part] : part.split(/(?<=[./])(?=\w)/)));
}
