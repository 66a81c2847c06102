import {safeLine} from '../../source/common/safe-text.ts';
import type {ScreenInput} from './cluster-view.ts';
import type {Frame} from './frame.ts';
import {toAscii} from './glyphs.ts';
import {eventRows} from './panes/events.ts';
import {labeledRows} from './panes/lists.ts';
import {briefLegend, logRows} from './panes/log-grid.ts';
import {monitorRows} from './panes/pane.ts';
import type {UiState} from './state.ts';
import {drawBox, fitHeight, fitWidth, justify, type Row, separator, span, truncate} from './text-rows.ts';
import type {Tone} from './theme.ts';

/** What the screen of `paxos-chat demo --watch` shows besides the cluster. */
export type DemoContent = {
	/** `2 of 6: leader-crash`. */
	readonly title: string;
	/** Title of the phase. */
	readonly phase: string;
	readonly paragraphs: readonly Paragraph[];
	/** The last line of progress. */
	readonly progress: string;
	/** Until the next step begins by itself; null while a step runs. */
	readonly secondsLeft: number | null;
	readonly isHeld: boolean;
};
export type Paragraph = {
	readonly label: string;
	readonly tone: Extract<Tone, 'plain' | 'accent' | 'good' | 'warn' | 'bad'>;
	readonly text: string;
};

const labelWidth = 9;
/** Two rows for each of three paragraphs, so that the height seldom changes. */
const minTextRows = 6;

export function drawDemo(content: DemoContent, state: UiState, input: ScreenInput): Frame {
	const {columns, rows, info} = input;
	const text = content.paragraphs.flatMap(({label, tone, text}) =>
		labeledRows(span(label.padEnd(labelWidth), tone), span(safeLine(text)), columns - 4),
	);
	const boxHeight = Math.min(rows - 1, Math.max(minTextRows, text.length) + 2);
	const box = drawBox(
		{
			title: [span(truncate(safeLine(content.progress), columns - 6), 'dim')],
			foot: keyHints(content),
			isFocused: true,
		},
		text.map(row => [span(' '), ...row]),
		columns,
		boxHeight,
	);
	const head = justify(
		[span(' paxos-chat demo  ', 'bold'), span(content.title, 'accent')],
		[span(`${content.phase} `, 'dim')],
		columns,
	);
	const cluster = clusterRows(state, input, Math.max(0, rows - 1 - boxHeight));
	const drawn = fitHeight([head, ...cluster, ...box], rows).map(row => fitWidth(row, columns));
	return {rows: info.isAscii ? toAscii(drawn) : drawn, columns, cursor: null, theme: state.theme};
}

function keyHints({secondsLeft, isHeld}: DemoContent): Row {
	const hint = (key: string, label: string) => [span(key, 'bold'), span(` ${label}  `)];
	if (isHeld)
		return [span('HELD  ', 'warn'), ...hint('Space', 'or'), ...hint('→', 'goes on'), ...hint('q', 'ends')];
	return [
		...hint('Space', 'holds'),
		...(secondsLeft === null ? [] : hint('→', `goes on (${secondsLeft} s)`)),
		...hint('q', 'ends'),
	];
}

/** The replicas; below them the log, or the events if the log does not fit; and both if there is space. */
function clusterRows(state: UiState, input: ScreenInput, height: number): readonly Row[] {
	const {columns, info} = input;
	const table = monitorRows(state, input, columns, Math.min(height, info.replicaCount + 4), false);
	const left = height - table.length - 1;
	const hasLog = left > info.replicaCount;
	const logHeight = hasLog ? Math.min(left, info.replicaCount + 3) : 0;
	const rest = left - logHeight - (hasLog ? 1 : 0);
	const rows = [
		...table,
		...(hasLog
			? [
					separator(columns, [span('log')], briefLegend(input)),
					...logRows(state, input, columns, logHeight, false),
				]
			: []),
		...(rest > 0 ? [separator(columns, [span('events')]), ...eventRows(state, input, columns, rest)] : []),
	];
	return fitHeight(rows, height);
}
