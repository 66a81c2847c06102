import type {ScreenInput} from '../cluster-view.ts';
import {eventsOf} from '../event-feed.ts';
import {irregularSlots, lastSlot, shownSlot} from '../panes/log-grid.ts';
import {showsChat} from '../screen-size.ts';
import type {UiState, UpdateResult} from '../state.ts';
import {showView} from './display.ts';
import {showError, withEffects} from './results.ts';
import {find, scroll} from './scrolling.ts';

const slotsPerPage = 20;

/** Moves by `by` rows or pages: depending on the view, scrolls or selects another replica or slot. */
export function moveSelection(
	state: UiState,
	input: ScreenInput,
	by: number,
	isPage: boolean,
	chatRows = 1,
): UpdateResult {
	switch (state.view) {
		case 'split':
		case 'chat':
			return scroll(state, input, by * chatRows, isPage);
		case 'log':
			if (!Number.isFinite(by) || isPage)
				return withEffects(moveSlot(state, input, isPage ? by * slotsPerPage : by));
			return withEffects(selectReplica(state, input.monitor.replicas, by));
		case 'batch':
		case 'monitor':
			return withEffects(selectReplica(state, input.monitor.replicas, by));
		case 'events': {
			const maxOffset = Math.max(0, eventsOf(state, input).length - 3);
			const offset = state.events.offset - by * (isPage ? Math.max(1, Math.floor(input.rows / 2)) : 1);
			return withEffects({
				...state,
				events: {...state.events, offset: Math.max(0, Math.min(maxOffset, offset))},
			});
		}
	}
}

function selectReplica(state: UiState, replicas: ScreenInput['monitor']['replicas'], by: number): UiState {
	const index = replicas.findIndex(({id}) => id === state.selectedReplica) + by;
	const selectedReplica = replicas[Math.max(0, Math.min(replicas.length - 1, index))]!.id;
	return {...state, selectedReplica, followsLeader: false};
}

/** Moves the slot cursor. Reaching the last slot resumes following the tail of the log. */
export function moveSlot(state: UiState, input: ScreenInput, by: number): UiState {
	const last = lastSlot(input);
	if (state.log.isIrregularOnly && Math.abs(by) === 1) {
		const slot = nextIrregularSlot(state, input, by);
		return slot === undefined ? state : {...state, log: {...state.log, slot}};
	}

	const slot = Math.max(1, Math.min(last, (state.log.slot ?? last) + by));
	return {...state, log: {...state.log, slot: slot >= last && by > 0 ? null : slot}};
}

/** The next hole or no-op after the slot cursor, or before it if `by` is negative. */
function nextIrregularSlot(state: UiState, input: ScreenInput, by: number): number | undefined {
	const slots = irregularSlots(state, input);
	const cursor = state.log.slot ?? lastSlot(input) + 1;
	return by > 0 ? slots.find(slot => slot > cursor) : slots.findLast(slot => slot < cursor);
}

/** Toggles the filter for holes and no-ops. Turning it on moves the cursor to a slot that passes it. */
export function toggleIrregularOnly(state: UiState, input: ScreenInput): UiState {
	const isIrregularOnly = !state.log.isIrregularOnly;
	// The chat has no key that would release the cursor later.
	const keptSlot = showsChat(state.view) ? null : state.log.slot;
	if (!isIrregularOnly) return {...state, log: {slot: keptSlot, isIrregularOnly}};
	const slots = irregularSlots(state, input);
	const cursor = state.log.slot ?? lastSlot(input);
	return {...state, log: {slot: slots.findLast(slot => slot <= cursor) ?? slots[0]!, isIrregularOnly}};
}

/** Handles Enter in the log view: jumps to the first message of the selected slot. */
export const openSlot = (state: UiState, input: ScreenInput): UpdateResult =>
	find(state, input, {type: 'slot', slot: state.log.slot ?? lastSlot(input)});

/** Handles Enter in the events view: opens the log view at the slot of the last visible event. */
export function openEvent(state: UiState, input: ScreenInput): UpdateResult {
	const events = eventsOf(state, input);
	const {slot = null, text = ''} = events[events.length - 1 - state.events.offset] ?? {};
	return slot === null
		? showError(state, `the last event shown has no slot${text === '' ? '' : `: ${text}`}`, input)
		: withEffects({...showView(state, 'log'), log: {slot, isIrregularOnly: false}});
}

/** Reads the selected slot from the chat log, one at a time, because statuses cover only recent slots. */
export function lookUpSlot(state: UiState, input: ScreenInput): UpdateResult {
	const slot = shownSlot(state, input);
	const isShown = state.view === 'log' || state.view === 'monitor' || state.log.slot !== null;
	const isReading = state.lookup?.found === null;
	const isApplied = slot > 0 && slot <= (input.client.serviceState?.appliedSlot ?? 0);
	if (!isShown || isReading || !isApplied || slot === state.lookup?.slot) return withEffects(state);
	return withEffects({...state, lookup: {slot, found: null}}, {type: 'lookUp', slot});
}
