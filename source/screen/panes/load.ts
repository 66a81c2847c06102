import {type LoadMetrics, latencyBucketsMs} from '../../load/load-metrics.ts';
import {formatDuration, formatTime, type ScreenInput} from '../cluster-view.ts';
import {eventsOf, type FeedEvent} from '../event-feed.ts';
import type {LoadState, UiState} from '../state.ts';
import {glyphs} from '../text/glyphs.ts';
import {fill, justify, type Row, rowWidth, span, widthOf} from '../text/text-rows.ts';
import {barChart, downsample} from './charts.ts';
import type {Size} from './pane.ts';

const maxChartRows = 12;
const maxBarRows = 6;
/** Rows for progress, counts, throughput and latency. */
const fixedRows = 4;
/** After this long without an acknowledgement, the load is shown as stalled instead of with an ETA. */
const stalledMs = 1000;
/** Width of a histogram bar and of the gap between bars, in columns. */
const barWidth = 4;
const barGap = 2;

export function loadRows(state: UiState, load: LoadState, input: ScreenInput, size: Size): readonly Row[] {
	const {width, height} = size;
	const events = eventsDuringLoad(state, load, input);
	const summary = load.summary === null ? [] : load.summary.split('\n');
	const summaryRows = summary.length === 0 ? 0 : summary.length + 1;
	// The two charts share the rows left over by the text.
	const spareRows = height - fixedRows - summaryRows;
	const hasBars = spareRows >= 4 && width >= latencyBucketsMs.length * (barWidth + barGap) + barWidth + 2;
	const chartRows = Math.max(
		0,
		Math.min(maxChartRows, hasBars ? Math.floor((spareRows - 3) / 2) : spareRows - 1),
	);
	const barRows = hasBars ? Math.max(1, Math.min(maxBarRows, spareRows - chartRows - 3)) : 0;
	return [
		progressRow(load, width),
		countsRow(load),
		throughputRow(load, input),
		...(chartRows === 0 ? [] : throughputChart(load, events, width, chartRows)),
		latencyRow(load.metrics),
		...(hasBars ? histogram(load.metrics, barRows) : []),
		...(summaryRows === 0 ? [] : [[], ...summary.map((line): Row => [span(` ${line}`, 'bold')])]),
	];
}

export function eventsDuringLoad(
	state: UiState,
	{startedAt, endedAt}: LoadState,
	input: ScreenInput,
): readonly FeedEvent[] {
	const events = eventsOf({...state, events: {filter: '', offset: 0}}, input);
	return events.filter(
		({steadyAt: at, isImportant}) =>
			isImportant && at >= startedAt && at <= (endedAt ?? Number.POSITIVE_INFINITY),
	);
}

function progressRow({messages, metrics, isStopping, endedAt}: LoadState, width: number): Row {
	const done = metrics.acknowledged;
	const mean = (done * 1000) / Math.max(1, metrics.elapsedMs);
	const left = done > 0 ? formatDuration(((messages - done) * 1000) / mean) : '?';
	const isStalled = metrics.sinceLastAckMs >= stalledMs;
	const state = endedAt !== null ? 'ended' : isStopping ? 'stopping' : isStalled ? 'stalled' : `eta ${left}`;
	const label: Row = [
		span(`  ${done} / ${messages}  ${Math.floor((done / messages) * 100)}%`, 'bold'),
		span(`  ${state} `, 'dim'),
	];
	const barColumns = Math.max(4, width - rowWidth(label) - 2);
	const full = Math.floor((done / messages) * barColumns);
	return justify(
		[span(` ${glyphs.full.repeat(full)}`, 'accent'), span(glyphs.empty.repeat(barColumns - full), 'dim')],
		label,
		width,
	);
}

function countsRow({metrics}: LoadState): Row {
	const {progress, unknown, failed} = metrics;
	const count = (name: string, value: number | string, isBad = false): Row => [
		span(` ${name} `, 'dim'),
		span(`${value} `, isBad ? 'bad' : 'plain'),
	];
	return [
		...count('in flight', progress?.inFlight ?? '-'),
		...count('retried', progress?.retried ?? '-'),
		...count('unknown', unknown, unknown > 0),
		...count('failed', failed, failed > 0),
	];
}

function throughputRow({metrics, startedAt, endedAt}: LoadState, {setBackMs}: ScreenInput): Row {
	const {currentRate, acknowledged, elapsedMs, longestPause, sinceLastAckMs, progress} = metrics;
	const label = span(' throughput ', 'dim');
	if (endedAt === null && sinceLastAckMs >= stalledMs) {
		const reason = progress?.description ?? 'connecting';
		return [label, span(`nothing for ${formatDuration(sinceLastAckMs)}: ${reason}`, 'bad')];
	}

	const mean = Math.round((acknowledged * 1000) / Math.max(1, elapsedMs));
	const rates = span(endedAt === null ? `now ${currentRate}/s  mean ${mean}/s` : `mean ${mean}/s`);
	if (longestPause === null || longestPause.durationMs < 100) return [label, rates];
	const time = formatTime(startedAt - setBackMs + longestPause.startedAfterMs);
	return [label, rates, span(`  longest pause ${formatMs(longestPause.durationMs)} at ${time}`, 'warn')];
}

/** Charts throughput since the start of the load, with a marker below each event. */
function throughputChart(
	{metrics, startedAt}: LoadState,
	events: readonly FeedEvent[],
	width: number,
	height: number,
): readonly Row[] {
	const {values, each} = downsample(metrics.rates, width - 10);
	const max = String(Math.round(Math.max(0, ...values)));
	const labelWidth = Math.max(6, max.length + 1);
	// A short load gets wider bars, so that the chart fills the pane.
	const step = Math.max(1, Math.floor((width - 10) / Math.max(1, values.length)));
	const rows = barChart(values, height, step).map(
		(bars, index): Row => [
			span(`${(index === 0 ? max : index === height - 1 ? '0' : '').padStart(labelWidth)} `, 'dim'),
			span(bars, 'accent'),
		],
	);
	const marks = Array.from({length: values.length}, () => ' ');
	for (const {steadyAt} of events) {
		const column = Math.floor((steadyAt - startedAt) / (metrics.intervalMs * each));
		if (column >= 0 && column < marks.length) marks[column] = glyphs.mark;
	}

	return [...rows, [fill(labelWidth + 1), span(marks.map(mark => mark.padEnd(step)).join(''), 'warn')]];
}

function latencyRow({latency}: LoadMetrics): Row {
	const {p50, p95, p99, max} = latency;
	const times = `p50 ${formatMs(p50)}  p95 ${formatMs(p95)}  p99 ${formatMs(p99)}  max ${formatMs(max)}`;
	return [span(' latency    ', 'dim'), max === 0 ? span('no answers yet', 'dim') : span(times)];
}

/** Draws the latency histogram. Each bar is labelled with its bucket's upper bound. */
function histogram({latency}: LoadMetrics, height: number): readonly Row[] {
	const names = [...latencyBucketsMs.map(ms => (ms < 1000 ? `${ms}ms` : `${ms / 1000}s`)), 'more'];
	const labels = names.map(name => centered(name, barWidth + barGap)).join('');
	return [
		...barChart(latency.counts, height, barWidth, barGap).map((bars): Row => [fill(2), span(bars, 'accent')]),
		[fill(1), span(labels, 'dim')],
	];
}

function centered(text: string, width: number): string {
	const before = Math.max(0, Math.floor((width - widthOf(text)) / 2));
	return (' '.repeat(before) + text).padEnd(width);
}

const formatMs = (value: number): string =>
	value < 10
		? `${value.toFixed(1)}ms`
		: value < 1000
			? `${Math.round(value)}ms`
			: `${(value / 1000).toFixed(2)}s`;
