import {isUp, type ScreenInput} from '../cluster-view.ts';
import {eventsOf} from '../event-feed.ts';
import type {ClusterPaneName, PaneSizes} from '../layout.ts';
import type {UiState} from '../state.ts';
import {type Row, span} from '../text/text-rows.ts';
import {eventRows} from './events.ts';
import {eventsDuringLoad, loadRows} from './load.ts';
import {lastSlot, logGrid} from './log-grid.ts';
import {legendRow} from './log-legend.ts';
import {createPane, innerSize, labelMargin, type PaneContent, type Size} from './pane.ts';
import {agreementRow, replicaTable, throughputRow, warningRows} from './replicas.ts';

const maxWarningRows = 3;

/** Builds each cluster pane to which the layout has assigned a size. */
export const clusterPanes = (
	state: UiState,
	input: ScreenInput,
	{monitor, load, log, events}: PaneSizes,
): Record<ClusterPaneName, PaneContent | undefined> => ({
	monitor: monitor && monitorPane(state, input, monitor),
	load: load && loadPane(state, input, load),
	log: log && logPane(state, input, log),
	events: events && eventsPane(state, input, events),
});

const titleOf = (text: string): Row => [span(text, 'bold')];

/** The focused pane, which receives the arrow keys, has a coloured border. */
const borderOf = (isFocused: boolean) => (isFocused ? 'accent' : 'dim');

function monitorPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {width, height} = innerSize(size);
	const table = replicaTable(state, input, {width, height: Math.max(3, height - 1)});
	const left = height - table.length;
	const warnings = warningRows(input, width - 2, Math.min(maxWarningRows, left));
	const summary = [...(left > warnings.length ? [throughputRow(input, width - 2)] : []), ...warnings];
	const labels = {
		title: titleOf('Replicas'),
		status: state.paused === null ? [] : [span('paused', 'warn')],
		footer: agreementRow(input, size.width - labelMargin),
	};
	const rows = [...table, ...summary.map(row => [span('  '), ...row])];
	return createPane(size, rows, labels, borderOf(state.view === 'monitor' && state.selectedReplica >= 0));
}

function logPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {rows, states} = logGrid(state, input, innerSize(size));
	const footer = legendRow(states, size.width - labelMargin);
	const labels = {title: titleOf('Log'), status: logStatus(state, input), footer};
	return createPane(size, rows, labels, borderOf(state.view === 'log'));
}

function logStatus({log, view}: UiState, input: ScreenInput): Row {
	const last = lastSlot(input);
	const only = log.isIrregularOnly ? [span('only holes and no-ops  ', 'accent')] : [];
	if (log.slot === null) return [...only, span(last === 0 ? 'empty' : `latest slot ${last}`, 'dim')];
	return [
		...only,
		span(`slot ${log.slot} of ${last}  `, 'dim'),
		span(`${view === 'log' ? 'End' : '/log'} shows the latest`, 'accent'),
	];
}

function eventsPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	if (state.view === 'batch' && state.load !== null) {
		const emptyText = input.monitor.replicas.some(isUp)
			? 'nothing happened to the replicas'
			: `no replica is up; ${input.info.startAdvice}`;
		const rows = eventRows(eventsDuringLoad(state, state.load, input), 0, emptyText, input, innerSize(size));
		return createPane(size, rows, {title: titleOf('Events during the load')});
	}

	const {filter, offset} = state.events;
	const events = eventsOf(state, input);
	const status = [
		...(offset > 0 ? [span(`↓ ${offset} more  `, 'accent')] : []),
		...(filter === '' ? [] : [span(`only "${filter}"  `, 'accent')]),
		span(`${events.length} in all`, 'dim'),
	];
	const emptyText = filter === '' ? 'the replicas have reported no events' : `nothing matches "${filter}"`;
	const rows = eventRows(events, offset, emptyText, input, innerSize(size));
	return createPane(size, rows, {title: titleOf('Events'), status}, borderOf(state.view === 'events'));
}

function loadPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {load} = state;
	const status = [span(`${load?.messages ?? 0} messages, ${load?.clients ?? 0} at a time`, 'dim')];
	const rows = load ? loadRows(state, load, input, innerSize(size)) : [];
	return createPane(size, rows, {title: titleOf('Load'), status});
}
