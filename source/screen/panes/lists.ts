import {glyphs} from '../text/glyphs.ts';
import {fill, type Row, rowWidth, type Span, sliceRow, span, widthOf, wrapText} from '../text/text-rows.ts';

/** Returns at most `height` rows around the selected one. If rows are hidden, the last row counts them. */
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

/** Lays out spans left to right, wrapping onto new rows, and truncates the result to `height` rows. */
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

/** Returns the first `count` rows, ending the last one with an ellipsis if any were dropped. */
export function firstRows(rows: readonly Row[], count: number, width: number): readonly Row[] {
	const last = rows[count - 1];
	if (rows.length <= count || last === undefined) return rows.slice(0, Math.max(0, count));
	return [...rows.slice(0, count - 1), [...sliceRow(last, 0, width - 1).row, span(glyphs.more, 'dim')]];
}

/** Wraps text after a label, with a hanging indent of the label's width. */
export const labeledRows = (label: Span, {text, tone}: Span, width: number): readonly Row[] =>
	wrapText(text, Math.max(10, width - label.text.length)).map((line, index) => [
		index === 0 ? label : fill(label.text.length),
		span(line, tone),
	]);
