import {formatTime, formatTimeMs, type ScreenInput} from '../cluster-view.ts';
import {eventsOf, type FeedEvent, sourceLabel} from '../event-feed.ts';
import type {UiState} from '../state.ts';
import {fill, type Row, span, textOf, truncate, wrapText} from '../text-rows.ts';
import type {Tone} from '../theme.ts';
import {firstRows} from './lists.ts';

const kindTones: Readonly<Record<string, Tone>> = {
	suspect: 'warn',
	lag: 'warn',
	busy: 'warn',
	clock: 'warn',
	unseen: 'warn',
	hole: 'bad',
	down: 'bad',
	silent: 'bad',
	filled: 'good',
	back: 'good',
};
const maxEventRows = 4;
/** Width of the topic column, enough for `election v999`. */
const topicWidth = 13;

/** Renders the newest events that fit, or older ones if the user has scrolled back. */
export function eventRows(state: UiState, input: ScreenInput, width: number, height: number): readonly Row[] {
	const events = eventsOf(state, input);
	if (events.length === 0)
		return [
			[
				span(
					state.events.filter === ''
						? '  the replicas have reported no events'
						: `  nothing matches "${state.events.filter}"`,
					'dim',
				),
			],
		];
	return lastRows(events, events.length - state.events.offset, input, width, height);
}

/** Renders as many events as fit in `height` rows, ending just before index `end`. */
export function lastRows(
	events: readonly FeedEvent[],
	end: number,
	input: ScreenInput,
	width: number,
	height: number,
): readonly Row[] {
	const rows: Row[] = [];
	for (let index = Math.min(events.length, end) - 1; index >= 0 && rows.length < height; index--)
		// If the topmost event does not fit, its first rows are shown.
		rows.unshift(...firstRows(rowsOf(events[index]!, input, width), height - rows.length, width));
	// When scrolled to the very top, fill the remaining rows with later events.
	for (let index = Math.max(0, end); index < events.length && rows.length < height; index++)
		rows.push(...firstRows(rowsOf(events[index]!, input, width), height - rows.length, width));
	return rows;
}

function rowsOf(
	{at, replicas, kind, topic: fullTopic, text}: FeedEvent,
	input: ScreenInput,
	width: number,
): readonly Row[] {
	const isNarrow = width < 70;
	const isOwn = replicas.length === 0;
	const {replicaCount} = input.info;
	const maxNamed = width < 100 ? 2 : 4;
	const column = isNarrow ? 5 : Math.max(6, Math.min(replicaCount - 1, maxNamed) * 3 - 1);
	const names = sourceLabel(replicas, replicaCount, maxNamed).padEnd(column);
	const topic = truncate(fullTopic, topicWidth, '.').padEnd(isNarrow ? 0 : topicWidth);
	const time = isNarrow ? formatTime(at) : formatTimeMs(at);
	const head: Row = [
		span(` ${time} `, 'dim'),
		span(`${names} `, isOwn ? 'accent' : 'bold'),
		span(`${topic}${isNarrow ? ':' : ''} `, kindTones[kind] ?? (isOwn ? 'accent' : 'dim')),
	];
	// In a narrow pane, continuation lines start below the replica names to use the full width.
	const indent = isNarrow ? time.length + 2 : textOf(head).length;
	const lead = textOf(head).slice(indent);
	const [first = '', ...rest] = wrapText(lead + text, Math.max(lead.length + 1, width - indent - 1));
	const rows = [
		[...head, span(first.slice(lead.length))],
		...rest.map((line): Row => [fill(indent), span(line)]),
	];
	return firstRows(rows, maxEventRows, width);
}
