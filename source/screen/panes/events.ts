import {formatTime, formatTimeMs, type ScreenInput} from '../cluster-view.ts';
import {type FeedEvent, sourceLabel} from '../event-feed.ts';
import {fill, type Row, rowWidth, span, wrapText} from '../text/text-rows.ts';
import type {Tone} from '../text/theme.ts';
import {firstRows} from './lists.ts';
import type {Size} from './pane.ts';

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
/** Width of the column of kinds, enough for `reproposal`. */
const kindWidth = 10;

/** Renders as many events as fit, leaving out the `offset` newest ones. Without any, it shows `emptyText`. */
export function eventRows(
	events: readonly FeedEvent[],
	offset: number,
	emptyText: string,
	input: ScreenInput,
	{width, height}: Size,
): readonly Row[] {
	if (events.length === 0) return [[span(`  ${emptyText}`, 'dim')]];
	const end = events.length - offset;
	const rows: Row[] = [];
	for (let index = Math.min(events.length, end) - 1; index >= 0 && rows.length < height; index--)
		// If the topmost event does not fit, its first rows are shown.
		rows.unshift(...firstRows(rowsOf(events[index]!, input, width), height - rows.length, width));
	// When scrolled to the very top, fill the remaining rows with later events.
	for (let index = Math.max(0, end); index < events.length && rows.length < height; index++)
		rows.push(...firstRows(rowsOf(events[index]!, input, width), height - rows.length, width));
	return rows;
}

function rowsOf({at, replicas, kind, text}: FeedEvent, input: ScreenInput, width: number): readonly Row[] {
	const isNarrow = width < 70;
	const isOwn = replicas.length === 0;
	const {replicaCount} = input.info;
	const maxNamed = width < 100 ? 2 : 4;
	const column = isNarrow ? 6 : Math.max(6, Math.min(replicaCount - 1, maxNamed) * 3 - 1);
	const names = sourceLabel(replicas, replicaCount, maxNamed).padEnd(column);
	const kindTone = kindTones[kind] ?? (isOwn ? 'accent' : undefined);
	const time = span(` ${isNarrow ? formatTime(at) : formatTimeMs(at)} `, 'dim');
	const head: Row = [
		time,
		span(`${names} `, isOwn ? 'accent' : 'bold'),
		...(isNarrow ? [] : [span(`${kind.padEnd(kindWidth)} `, kindTone ?? 'dim')]),
	];
	// A narrow pane shows the kind only as the colour of the text, and continues the text below the names.
	const tone = isNarrow ? kindTone : undefined;
	const indent = rowWidth(isNarrow ? [time] : head);
	const lead = rowWidth(head) - indent;
	const [first = '', ...rest] = wrapText(' '.repeat(lead) + text, Math.max(lead + 1, width - indent - 1));
	const rows = [
		[...head, span(first.slice(lead), tone)],
		...rest.map((line): Row => [fill(indent), span(line, tone)]),
	];
	return firstRows(rows, maxEventRows, width);
}
