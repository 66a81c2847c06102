import {fitHeight, fitWidth, type Row, rowWidth, sliceRow, span} from '../text-rows.ts';
import type {Tone} from '../theme.ts';

/** Columns and rows of the terminal. */
export type Size = {readonly width: number; readonly height: number};

/** The texts on the border of a pane, at its corners. */
type Labels = {readonly title: Row; readonly status: Row; readonly footer: Row; readonly footerRight: Row};

/** A box with a border. Its size includes the border, and its rows fill the rest exactly. */
export type PaneContent = Size & Labels & {readonly rows: readonly Row[]; readonly borderTone: Tone};

/** Returns the size of the space inside the border. */
export const innerSize = ({width, height}: Size): Size => ({
	width: width - 2,
	height: Math.max(0, height - 2),
});

/** The columns of a border that no label can use: the corners, a line beside each, and a space on each side of it. */
export const labelMargin = 6;

/** Cuts or pads the rows and labels to the size of the pane. Where two labels meet, the left one is cut. */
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
		rows: fitHeight(rows, height).map(row => fitWidth(row, width)),
		borderTone,
	};
}
