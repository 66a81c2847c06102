import type {ScreenInput} from '../cluster-view.ts';
import {eventsOf} from '../event-feed.ts';
import type {ClusterPaneName, PaneSizes} from '../layout.ts';
import {showsChat} from '../screen-size.ts';
import type {UiState} from '../state.ts';
import {type Row, span} from '../text-rows.ts';
import {eventRows} from './events.ts';
import {eventsDuringLoad, loadEventRows, loadRows} from './load.ts';
import {briefLegend, lastSlot, logRows} from './log-grid.ts';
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
	const hasSelection = !showsChat(state.view) && state.view !== 'events';
	const table = replicaTable(state, input, width, Math.max(3, height - 1), hasSelection);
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
	const {width, height} = innerSize(size);
	const {replicaCount} = input.info;
	const isFocused = state.view === 'log';
	const hasDetails = height > replicaCount + (isFocused ? 4 : 5);
	const labels = {
		title: titleOf('Log'),
		status: logStatus(state, input),
		footer: briefLegend(input),
	};
	return createPane(size, logRows(state, input, width, height, hasDetails), labels, borderOf(isFocused));
}

function logStatus({log, view}: UiState, input: ScreenInput): Row {
	const last = lastSlot(input);
	const only = log.isIrregularOnly ? [span('only holes and no-ops  ', 'accent')] : [];
	if (log.slot === null) return [...only, span(last === 0 ? 'empty' : `latest slot ${last}`, 'dim')];
	return [
		...only,
		span(`slot ${log.slot} of ${last}  `, 'dim'),
		span(`${view === 'log' ? 'End' : '/log'} follows`, 'accent'),
	];
}

function eventsPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {width, height} = innerSize(size);
	if (state.view === 'batch' && state.load !== null) {
		const rows = loadEventRows(eventsDuringLoad(state, state.load, input), input, width, height);
		return createPane(size, rows, {title: titleOf('Events during the load')});
	}

	const {filter, offset} = state.events;
	const status = [
		...(offset > 0 ? [span(`↓ ${offset} more  `, 'accent')] : []),
		...(filter === '' ? [] : [span(`only "${filter}"  `, 'accent')]),
		span(`${eventsOf(state, input).length} in all`, 'dim'),
	];
	const labels = {title: titleOf('Events'), status};
	return createPane(size, eventRows(state, input, width, height), labels, borderOf(state.view === 'events'));
}

function loadPane(state: UiState, input: ScreenInput, size: Size): PaneContent {
	const {width, height} = innerSize(size);
	const {load} = state;
	const status = [span(`${load?.messages ?? 0} messages, ${load?.clients ?? 0} at a time`, 'dim')];
	return createPane(size, load ? loadRows(state, load, input, width, height) : [], {
		title: titleOf('Load'),
		status,
	});
}
