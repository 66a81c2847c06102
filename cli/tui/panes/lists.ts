import {glyphs} from '../glyphs.ts';
import {fill, type Row, rowWidth, type Span, sliceRow, span, widthOf, wrapText} from '../text-rows.ts';

/** At most `height` rows with the selected one. If some are left out, the last row counts them. */
export function windowOf(rows: readonly Row[], selected: number, height: number): readonly Row[] {
	if (rows.length <= height) return rows;
	const shown = Math.max(1, height - 1);
	const first = Math.max(0, Math.min(rows.length - shown, selected - Math.floor(shown / 2)));
	const below = rows.length - first - shown;
	const hidden = [
		...(first > 0 ? [`${first} more above`] : []),
		...(below > 0 ? [`${below} more below`] : []),
	];
	return [...rows.slice(first, first + shown), [span(`  ${hidden.join(', ')}`, 'dim')]].slice(
		0,
		Math.max(0, height),
	);
}

/** Sets texts one after the other, in as many rows as they need. If `height` is too small, the end is cut. */
export function flow(spans: Row, width: number, height: number): readonly Row[] {
	const rows: Row[] = [];
	for (const {text, tone} of spans) {
		const last = rows.at(-1);
		if (last !== undefined && rowWidth(last) + 2 + widthOf(text) <= width)
			rows[rows.length - 1] = [...last, span('  '), span(text, tone)];
		else rows.push(...wrapText(text, width).map((line): Row => [span(line, tone)]));
	}

	return firstRows(rows, height, width);
}

/** At most `count` rows. If some are left out, the last one ends with `glyphs.more`. */
export function firstRows(rows: readonly Row[], count: number, width: number): readonly Row[] {
	const last = rows[count - 1];
	if (rows.length <= count || last === undefined) return rows.slice(0, Math.max(0, count));
	return [...rows.slice(0, count - 1), [...sliceRow(last, 0, width - 1).row, span(glyphs.more, 'dim')]];
}

/** A wrapped text behind a label. Its later rows are indented as far. */
export const labeledRows = (label: Span, {text, tone}: Span, width: number): readonly Row[] =>
	wrapText(text, Math.max(10, width - label.text.length)).map((line, index) => [
		index === 0 ? label : fill(label.text.length),
		span(line, tone),
	]);
