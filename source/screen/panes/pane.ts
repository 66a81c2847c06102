import {fitHeight, fitWidth, type Row, rowWidth, sliceRow, span} from '../text/text-rows.ts';
import type {Tone} from '../text/theme.ts';

/** A size in terminal columns and rows. */
export type Size = {readonly width: number; readonly height: number};

/** The labels at the four corners of a pane's border. */
type Labels = {readonly title: Row; readonly status: Row; readonly footer: Row; readonly footerRight: Row};

/** A bordered box. Its size includes the border, and its rows fill the interior exactly. */
export type PaneContent = Size & Labels & {readonly rows: readonly Row[]; readonly borderTone: Tone};

export const innerSize = ({width, height}: Size): Size => ({
	width: width - 2,
	height: Math.max(0, height - 2),
});

/** Border columns unavailable to a label: on each side, a corner, a line segment and a space. */
export const labelMargin = 6;

/** The rows of a message are the same objects in every frame, and need not be measured again. */
const fittedRows = new WeakMap<Row, {readonly width: number; readonly row: Row}>();

function fitRow(row: Row, width: number): Row {
	if (fittedRows.get(row)?.width !== width) fittedRows.set(row, {width, row: fitWidth(row, width)});
	return fittedRows.get(row)!.row;
}

/** Fits rows and labels to the pane's size. If two labels collide, the left one is truncated. */
export function createPane(
	size: Size,
	rows: readonly Row[],
	{title = [], status = [], footer = [], footerRight = []}: Partial<Labels>,
	borderTone: Tone = 'dim',
): PaneContent {
	const {width, height} = innerSize(size);
	const fitLabel = (label: Row, other: Row = []): Row => {
		const room = size.width - labelMargin - (other.length === 0 ? 0 : rowWidth(other) + 3);
		return label.length === 0 || room < 1 ? [] : [span(' '), ...sliceRow(label, 0, room).row, span(' ')];
	};
	return {
		...size,
		title: fitLabel(title, status),
		status: fitLabel(status),
		footer: fitLabel(footer, footerRight),
		footerRight: fitLabel(footerRight),
		rows: fitHeight(rows, height).map(row => fitRow(row, width)),
		borderTone,
	};
}
