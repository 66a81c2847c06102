import {safeLine} from '../../common/text/safe-text.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {maxDeferredEvents, textOfEvents} from '../keyboard-events.ts';
import {type AmbiguousInput, type DialogState, faultIn, type ModeOf} from '../modes.ts';
import type {MenuEntry} from '../slash-commands/menu.ts';
import type {UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {
	fill,
	fitWidth,
	justify,
	type Row,
	rowWidth,
	selectedRow,
	span,
	truncate,
	widthOf,
	wrapText,
} from '../text/text-rows.ts';
import {windowOf} from './lists.ts';
import {createPane, type PaneContent} from './pane.ts';
import {detailRows} from './replicas.ts';

type Question = {
	readonly title: string;
	readonly lines: readonly string[];
	readonly hint?: string | undefined;
	readonly buttons: ReadonlyArray<readonly [label: string, isSelected: boolean]>;
	readonly tone: 'warn' | 'bad';
};

export function confirmationPane(dialog: DialogState, input: ScreenInput): PaneContent {
	const {title, lines, confirmLabel, alternative, selectedButton} = dialog;
	const lastId = Math.min(9, Math.max(...input.monitor.replicas.map(({id}) => id)));
	if (confirmLabel === null)
		return questionPane({title, lines, buttons: [['Close', true]], tone: 'warn'}, input);
	const buttons: Question['buttons'] = [
		['Cancel', selectedButton === 'cancel'],
		[confirmLabel, selectedButton === 'confirm'],
		...(alternative ? [[alternative.label, selectedButton === 'alternative'] as const] : []),
	];
	const hint = faultIn(dialog) === null ? undefined : `0-${lastId}: another replica  a: all`;
	return questionPane({title, lines, hint, buttons, tone: dialog.stopsService ? 'bad' : 'warn'}, input);
}

const maxQuotedLines = 4;

export function ambiguousInputPane({events, choice}: AmbiguousInput, input: ScreenInput): PaneContent {
	const entered = textOfEvents(events).trim().split('\n');
	const quoted = entered
		.slice(0, maxQuotedLines)
		.map(line =>
			truncate(`${glyphs.gutter} ${safeLine(line)}`, Math.min(maxQuestionWidth, input.columns - 6)),
		);
	const cut = events.length < maxDeferredEvents ? [] : ['There was too much input, so the rest was dropped.'];
	const lines = [...quoted, ...cut, 'Typed lines are entered one by one. A paste goes into the draft.'];
	const buttons: Question['buttons'] = [
		['typed', choice === 'typed'],
		['pasted', choice === 'pasted'],
	];
	const title = `Were these ${entered.length} lines typed or pasted?`;
	return questionPane({title, lines, buttons, tone: 'warn'}, input);
}

const maxQuestionWidth = 72;

function questionPane({title, lines, hint, buttons, tone}: Question, input: ScreenInput): PaneContent {
	const longest = Math.max(widthOf(title) + 4, ...lines.map(widthOf), 46);
	const inner = Math.min(longest, input.columns - 6, maxQuestionWidth);
	const text = lines.flatMap(line => wrapText(line, inner)).map((line): Row => [span(` ${line}`)]);
	const drawn = buttons.map(
		([label, isSelected]): Row => [
			span(isSelected ? ` ${glyphs.selected}` : '  ', 'bold'),
			span(`[ ${label} ]`, isSelected ? 'selected' : 'plain'),
		],
	);
	const buttonRow = drawn.flatMap((each, index) => (index === 0 ? each : [span('  '), ...each]));
	const buttonRows = rowWidth(buttonRow) <= inner ? [buttonRow] : drawn;
	// In a short window, drop the hint first and then the start of the text; the end states the consequences.
	const height = input.rows - 2 - buttonRows.length;
	const hintRows = hint === undefined ? [] : [[span(` ${hint}`, 'dim')]];
	const extras = [...hintRows, []].slice(0, Math.max(0, height - text.length));
	const rows = [...text.slice(-height), ...extras, ...buttonRows];
	const labels = {title: [span(truncate(title, inner - 2), tone)]};
	return createPane({width: inner + 4, height: rows.length + 2}, rows, labels, tone);
}

export function detailPane(state: UiState, input: ScreenInput): PaneContent {
	const rows = windowOf(detailRows(state, input), 0, input.rows - 4);
	const width = Math.min(input.columns, Math.max(50, ...rows.map(rowWidth)) + 3);
	const labels = {title: [span(`r${state.selectedReplica}`, 'bold')], footer: [span('Esc closes', 'dim')]};
	return createPane({width, height: rows.length + 2}, rows, labels, 'accent');
}

export function menuPane(
	menu: ModeOf<'menu' | 'history'>,
	entries: readonly MenuEntry[],
	{columns, rows}: ScreenInput,
): PaneContent {
	const size = {width: Math.min(columns, 90), height: rows - 2};
	const blocks = entries.map((entry, index): readonly Row[] => {
		const isFirstOfGroup = entry.group !== null && entry.group !== entries[index - 1]?.group;
		const heading = isFirstOfGroup ? [[span(` ${entry.group}`, 'bold')]] : [];
		return [...heading, ...entryRows(entry, index === menu.index, size.width - 2)];
	});
	const all = blocks.flat();
	const height = Math.max(1, size.height - 3);
	const selectedEnd = blocks.slice(0, menu.index + 1).flat().length;
	const from = Math.max(0, Math.min(selectedEnd - Math.ceil(height / 2), all.length - height));
	const filter: Row = [span(' > ', 'dim'), span(menu.query, 'bold'), span(' ', 'inverse')];
	const labels = {
		title: [span('Commands and keys', 'bold')],
		status: [span(`${entries.length === 0 ? 0 : menu.index + 1} of ${entries.length}`, 'dim')],
		footer: [span('Enter runs the line   Esc closes', 'dim')],
	};
	return createPane(size, [filter, ...all.slice(from)], labels, 'accent');
}

/** Renders a menu entry. The description is wrapped if the entry is selected and truncated otherwise. */
function entryRows(entry: MenuEntry, isSelected: boolean, width: number): readonly Row[] {
	const usageWidth = Math.min(24, Math.floor(width / 2) - 3);
	const isPossible = entry.refusal === null;
	const keys: Row = entry.keys === '' ? [] : [span(`${entry.keys} `, 'accent')];
	const description = (isPossible ? '' : `(${entry.refusal})  `) + entry.description;
	const descriptionWidth = width - usageWidth - rowWidth(keys) - 4;
	const [first = '', ...rest] = isSelected
		? wrapText(description, descriptionWidth)
		: [truncate(description, descriptionWidth)];
	const left = [
		span(`${isSelected ? glyphs.selected : ' '} `),
		...fitWidth([span(truncate(entry.usage, usageWidth), isPossible ? 'accent' : 'dim')], usageWidth),
		span(` ${first}`, isPossible ? 'plain' : 'dim'),
	];
	const rows = [justify(left, keys, width), ...rest.map((text): Row => [fill(usageWidth + 3), span(text)])];
	return isSelected ? rows.map(row => selectedRow(row, width)) : rows;
}
