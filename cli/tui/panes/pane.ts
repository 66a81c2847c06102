import type {ScreenInput} from '../cluster-view.ts';
import {eventsOf} from '../event-feed.ts';
import {type Pane, refreshHz, type UiState} from '../state.ts';
import {type Row, separator, span} from '../text-rows.ts';
import {eventRows} from './events.ts';
import {loadRows} from './load.ts';
import {lastSlot, logRows} from './log-grid.ts';
import {agreementRow, replicaTable, throughputRow, warningRows} from './replicas.ts';

/** A pane that fills the screen. The monitor also shows the log and the events if they fit. */
export function paneRows(
	state: UiState,
	input: ScreenInput,
	pane: Pane,
	width: number,
	height: number,
): readonly Row[] {
	const {replicaCount} = input.info;
	switch (pane) {
		case 'log':
			return logRows(state, input, width, height, height > replicaCount + 4);
		case 'events':
			return eventRows(state, input, width, height);
		case 'batch':
			return state.load === null ? [] : loadRows(state, state.load, input, width, height);
		case 'monitor': {
			const table = monitorRows(state, input, width, Math.min(height, replicaCount + 6), true);
			const left = height - table.length;
			const hasDetails = left >= replicaCount + 21;
			const logHeight = hasDetails ? replicaCount + 14 : left >= replicaCount + 8 ? replicaCount + 2 : 0;
			const eventsHeight = left - (logHeight === 0 ? 0 : logHeight + 1) - 1;
			const below = (pane: Pane, rows: readonly Row[]) => [
				separator(width, ...titleOf(state, input, pane)),
				...rows,
			];
			return [
				...table,
				...(logHeight === 0 ? [] : below('log', logRows(state, input, width, logHeight, hasDetails))),
				...(eventsHeight < 1 ? [] : below('events', eventRows(state, input, width, eventsHeight))),
			];
		}
	}
}

export function titleOf(state: UiState, input: ScreenInput, pane: Pane): readonly [Row, Row] {
	switch (pane) {
		case 'log':
			return [[span('log')], logState(state, input)];
		case 'events':
			return [[span('events')], eventsState(state, input)];
		case 'monitor':
			return [[span('replicas')], [span(state.paused === null ? `live ${refreshHz}Hz` : 'paused', 'dim')]];
		case 'batch':
			return [
				[span('load')],
				[span(`${state.load?.messages ?? 0} messages from ${state.load?.clients ?? 0} at a time`, 'dim')],
			];
	}
}

function logState({log, view}: UiState, input: ScreenInput): Row {
	const last = lastSlot(input);
	const only = log.isIrregularOnly ? [span('only holes and no-ops  ', 'accent')] : [];
	if (log.slot === null) return [...only, span(last === 0 ? 'tail' : `tail, at ${last}`, 'dim')];
	return [
		...only,
		span(`slot ${log.slot} of ${last}  `, 'dim'),
		span(`${view === 'log' ? 'End' : '/log'} follows`, 'accent'),
	];
}

function eventsState(state: UiState, input: ScreenInput): Row {
	const {filter, offset} = state.events;
	return [
		...(offset > 0 ? [span(`-MORE(${offset})-  `, 'accent')] : []),
		...(filter === '' ? [] : [span(`only "${filter}"  `, 'accent')]),
		span(`${eventsOf(state, input).length}`, 'dim'),
	];
}

export function monitorRows(
	state: UiState,
	input: ScreenInput,
	width: number,
	height: number,
	isFocused: boolean,
): readonly Row[] {
	const table = replicaTable(state, input, width, Math.max(3, height - 2), isFocused);
	const left = height - table.length;
	// The throughput is dropped first if not everything fits.
	const summary = [
		...(left < 3 ? [] : [throughputRow(input, width)]),
		agreementRow(input, width - 2),
		...warningRows(input, width - 2, Math.min(maxWarningRows, left - (left < 3 ? 1 : 2))),
	];
	const below = summary.map((row): Row => [span('  '), ...row]);
	return [...table, ...below].slice(0, height);
}

const maxWarningRows = 3;
