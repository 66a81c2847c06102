import {safeLine} from '../common/text/safe-text.ts';
import type {ScreenInput} from './cluster-view.ts';
import {overviewSizes} from './layout.ts';
import {clusterPanes} from './panes/cluster-panes.ts';
import {labeledRows} from './panes/lists.ts';
import {createPane, labelMargin} from './panes/pane.ts';
import {emptyScreen, type ScreenContent} from './screen-content.ts';
import type {UiState} from './state.ts';
import {justify, type Row, span, truncate} from './text/text-rows.ts';
import type {Tone} from './text/theme.ts';

/** The narration that `paxos-chat demo --watch` shows alongside the cluster. */
export type DemoContent = {
	/** The scenario's title, such as `2 of 6: leader-crash`. */
	readonly title: string;
	readonly phase: string;
	readonly paragraphs: readonly Paragraph[];
	readonly progress: string;
	/** Seconds until the next step starts automatically; null while a step is running. */
	readonly secondsLeft: number | null;
	readonly isPaused: boolean;
};
export type Paragraph = {
	readonly label: string;
	readonly tone: Extract<Tone, 'plain' | 'accent' | 'good' | 'warn' | 'bad'>;
	readonly text: string;
};

const labelWidth = 9;
/** Reserves two rows for each of three paragraphs, so that the box rarely changes height. */
const minTextRows = 6;

export function drawDemo(content: DemoContent, state: UiState, input: ScreenInput): ScreenContent {
	const {columns, rows, info} = input;
	const text = content.paragraphs.flatMap(({label, tone, text}) =>
		labeledRows(span(label.padEnd(labelWidth), tone), span(safeLine(text)), columns - 4),
	);
	const boxHeight = Math.min(rows - 1, Math.max(minTextRows, text.length) + 2);
	const labels = {
		title: [span(truncate(safeLine(content.progress), columns - labelMargin), 'dim')],
		footer: keyHints(content),
	};
	// The narration replaces the input line.
	const explanation = createPane(
		{width: columns, height: boxHeight},
		text.map(row => [span(' '), ...row]),
		labels,
		'accent',
	);
	const title = [span(' paxos-chat demo  ', 'bold'), span(content.title, 'accent')];
	const height = rows - 1 - boxHeight;
	const sizes = height < 3 ? {} : overviewSizes({width: columns, height}, info.replicaCount, false);
	return {
		...emptyScreen(state, input),
		banner: [justify(title, [span(`${content.phase} `, 'dim')], columns)],
		panes: {...clusterPanes(state, input, sizes), input: explanation},
	};
}

function keyHints({secondsLeft, isPaused}: DemoContent): Row {
	const hint = (key: string, label: string) => [span(key, 'bold'), span(` ${label}  `)];
	if (isPaused)
		return [span('PAUSED  ', 'warn'), ...hint('Space', 'or'), ...hint('→', 'continue'), ...hint('q', 'quit')];
	return [
		...hint('Space', 'pause'),
		...(secondsLeft === null ? [] : hint('→', `next (${secondsLeft} s)`)),
		...hint('q', 'quit'),
	];
}
