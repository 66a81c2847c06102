import type {ScreenInput} from '../cluster-view.ts';
import {glyphs} from '../glyphs.ts';
import type {MenuEntry} from '../menu.ts';
import {type Dialog, faultIn, type Overlay} from '../state.ts';
import {
	drawBox,
	fill,
	fitWidth,
	justify,
	type Row,
	rowWidth,
	span,
	truncate,
	widthOf,
	wrapText,
} from '../text-rows.ts';

export function dialogRows(dialog: Dialog, input: ScreenInput): readonly Row[] {
	const {columns, monitor} = input;
	const longest = Math.max(widthOf(dialog.title) + 4, ...dialog.lines.map(widthOf), 46);
	const inner = Math.min(longest, columns - 6, 72);
	const text = dialog.lines.flatMap(line => wrapText(line, inner)).map((line): Row => [span(` ${line}`)]);
	const button = (label: string, isChosen: boolean): Row => [
		span(isChosen ? ` ${glyphs.selected}` : '  ', 'bold'),
		span(`[ ${label} ]`, isChosen ? 'inverse' : 'plain'),
	];
	const fault = faultIn(dialog);
	const lastId = Math.min(9, Math.max(...monitor.replicas.map(({id}) => id)));
	const hint: Row = [span(` 0-${lastId}: another replica  a: all`, 'dim')];
	const {alternative, selectedButton} = dialog;
	const buttons = [
		button('Cancel', selectedButton === 'cancel'),
		button(dialog.confirmLabel, selectedButton === 'confirm'),
		...(alternative ? [button(alternative.label, selectedButton === 'alternative')] : []),
	];
	const buttonRow = buttons.flatMap((each, index) => (index === 0 ? each : [span('  '), ...each]));
	const rows = [
		...text,
		...(fault === null ? [] : [hint]),
		[],
		...(rowWidth(buttonRow) <= inner ? [buttonRow] : buttons),
	];
	const tone = dialog.stopsService ? 'bad' : 'warn';
	const title: Row = [span(truncate(dialog.title, inner - 2), tone)];
	return drawBox({title, isFocused: true, tone}, rows, inner + 4, rows.length + 2);
}

/** The list of commands and keys: a filter, and the entries that match it. */
export function menuRows(
	menu: Overlay & {type: 'menu'},
	entries: readonly MenuEntry[],
	/** Number of entries without the filter: the box keeps its size while the user types. */
	totalCount: number,
	columns: number,
	height: number,
): readonly Row[] {
	const width = Math.min(columns, 90);
	const inner = Math.max(1, height - 3);
	const from = Math.max(0, Math.min(menu.index - Math.floor(inner / 2), entries.length - inner));
	const usageWidth = Math.min(30, Math.floor(width / 2) - 4);
	const rows = entries.slice(from, from + inner).flatMap((entry, index): readonly Row[] => {
		const isChosen = from + index === menu.index;
		const tone = entry.refusal === null ? (isChosen ? 'bold' : 'plain') : 'dim';
		const keys: Row = entry.keys === '' ? [] : [span(`${entry.keys} `, 'accent')];
		const description = (entry.refusal === null ? '' : `(${entry.refusal})  `) + entry.description;
		const descriptionWidth = width - usageWidth - rowWidth(keys) - 6;
		// The chosen entry is shown whole.
		const [first = '', ...rest] = isChosen
			? wrapText(description, descriptionWidth)
			: [truncate(description, descriptionWidth)];
		const usage = span(truncate(entry.usage, usageWidth), entry.refusal === null ? 'accent' : 'dim');
		const head = justify(
			[
				span(`${isChosen ? glyphs.selected : ' '} `, 'accent'),
				...fitWidth([usage], usageWidth),
				span(` ${first}`, tone),
			],
			keys,
			width - 2,
		);
		return [head, ...rest.map((text): Row => [fill(usageWidth + 3), span(text, tone)])];
	});
	// The last entries may be chosen: then the first row gives way.
	const hiddenRows = menu.index - from > inner / 2 ? Math.max(0, rows.length - inner) : 0;
	const filter: Row = [span(' > ', 'dim'), span(menu.query, 'bold'), span(' ', 'inverse')];
	return drawBox(
		{
			title: [span('Commands and keys', 'bold')],
			right: [span(`${entries.length === 0 ? 0 : menu.index + 1} of ${entries.length}`, 'dim')],
			foot: [span('Enter runs the line   Esc closes', 'dim')],
			isFocused: true,
		},
		[filter, ...rows.slice(hiddenRows)],
		width,
		Math.min(height, totalCount + 3),
	);
}
