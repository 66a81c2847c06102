import {widthOf} from '../source/screen/text/text-rows.ts';

export function formatTable(rows: ReadonlyArray<readonly string[]>): readonly string[] {
	const widths = (rows[0] ?? []).map((_, column) => Math.max(...rows.map(row => widthOf(row[column] ?? ''))));
	return rows.map(row =>
		row
			.map((cell, column) => cell + ' '.repeat(widths[column]! - widthOf(cell)))
			.join('  ')
			.trimEnd(),
	);
}

/** Formats Unix milliseconds for a table cell, as in `2026-03-01 09:30 UTC`. */
export const formatUtc = (time: number): string =>
	`${new Date(time).toISOString().slice(0, 16).replace('T', ' ')} UTC`;
