import {findOriginal} from '../../chat/client/store/message-history.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {drawnText, type RowRange} from '../line-editor.ts';
import type {ModeOf} from '../modes.ts';
import {promptOf} from '../prompt.ts';
import {current, type UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {graphemesOf} from '../text/text-pieces.ts';
import {
	fill,
	fitWidth,
	type Row,
	rowWidth,
	selectedRow,
	span,
	truncate,
	truncateName,
	widthOf,
} from '../text/text-rows.ts';
import {nickTone} from '../text/theme.ts';
import {quotationOf} from './message-annotations.ts';
import {createPane, type PaneContent} from './pane.ts';

export type InputBox = {
	readonly rows: readonly Row[];
	/** Cursor position, relative to the first visible row. */
	readonly cursor: {readonly x: number; readonly y: number};
	/** The text of each row, including the rows that are out of view. */
	readonly ranges: readonly RowRange[];
};

const maxTextRows = 6;

/**
 * Returns the wrapped input line: the rows that name its readers, if any, and those around the cursor that
 * fit in `maxRows`.
 */
export function inputBox(state: UiState, input: ScreenInput, width: number, maxRows: number): InputBox {
	const {line} = current(state);
	const {destination, name, rows: readers, namesAll} = promptOf(state, input);
	const prompt = [
		span(destination === '' ? ' ' : ` ${destination} `, 'bold'),
		span(`${name}> `, nickTone(state.nick, state.nickTones)),
	];
	const above = readers.map((text): Row => [span(` ${text}`, namesAll ? 'bold' : 'warn')]);
	const maxInputRows = Math.max(1, Math.min(maxTextRows, maxRows - above.length));
	const indent = rowWidth(prompt);
	const textWidth = Math.max(8, width - indent - 1);
	const rows: RowRange[] = [];
	let cursor = {x: indent, y: 0};
	let at = 0;
	for (const part of line.text.split('\n')) {
		let start = at;
		let used = 0;
		if (at === line.cursor) cursor = {x: indent, y: rows.length};
		for (const grapheme of graphemesOf(part)) {
			const step = widthOf(drawnText(grapheme));
			if (used + step > textWidth) {
				rows.push({start, end: at});
				start = at;
				used = 0;
			}

			used += step;
			at += grapheme.length;
			if (at === line.cursor) cursor = {x: indent + used, y: rows.length};
		}

		rows.push({start, end: at});
		at++;
	}

	const top = Math.max(0, Math.min(cursor.y - maxInputRows + 1, rows.length - maxInputRows));
	const tone = line.lastEdit === 'refused' ? 'inverse' : 'plain';
	// A private prompt names the readers, so it does not scroll away with a long draft.
	const hasPrompt = top === 0 || state.conversation.startsWith('@');
	const shown = rows
		.slice(top, top + maxInputRows)
		.map(({start, end}) => drawnText(line.text.slice(start, end)))
		.map((text, index): Row => [...(index === 0 && hasPrompt ? prompt : [fill(indent)]), span(text, tone)]);
	return {rows: [...above, ...shown], cursor: {x: cursor.x, y: above.length + cursor.y - top}, ranges: rows};
}

/** Returns the title of the input pane, which names the message that is being edited or replied to. */
export function inputTitle(state: UiState, {client}: ScreenInput, width: number): Row {
	const {reference} = current(state).line;
	if (reference === null) return [];
	const {kind, position} = reference;
	const original = findOriginal(client, position);
	const subject = original ? `${safeNick(original.nick)}: ${quotationOf(original)}` : `#${position}`;
	return [span(truncate(`${kind === 'edit' ? 'editing' : 'replying to'} ${subject}`, width), 'warn')];
}

export function completionsPane(
	{title, choices, index: selectedIndex}: ModeOf<'popup'>,
	width: number,
	maxHeight: number,
): PaneContent {
	const count = Math.max(1, Math.min(8, maxHeight - 2));
	const from = Math.max(0, Math.min(selectedIndex - count + 1, choices.length - count));
	const shown = choices.slice(from, from + count);
	const labelWidth = Math.min(Math.floor(width / 2), Math.max(...shown.map(({label}) => widthOf(label))) + 2);
	const rows = shown.map(({label, description}, index): Row => {
		const isSelected = from + index === selectedIndex;
		const row = [
			span(`${isSelected ? glyphs.selected : ' '} `),
			...fitWidth([span(truncateName(label, labelWidth))], labelWidth),
			span(` ${truncate(description, width - labelWidth - 5)}`, 'dim'),
		];
		return isSelected ? selectedRow(row, width - 2) : row;
	});
	return createPane({width, height: rows.length + 2}, rows, {
		title: title === '' ? [] : [span(title, 'bold')],
		status: [span(`${selectedIndex + 1} of ${choices.length}`, 'dim')],
	});
}
