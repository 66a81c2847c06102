import type {ScreenInput} from '../cluster-view.ts';
import {describeChanges, isIn} from '../panes/participants.ts';
import type {UiState} from '../state.ts';
import {withNotice} from './results.ts';

/** Presence changes within this window are merged into one notice, unless a message arrives in between. */
const coalesceMs = 60_000;

/** Adds a notice about joins, leaves and away changes in this conversation, except for the initial list. */
export function withPeople(state: UiState, {client, now}: ScreenInput): UiState {
	const {hasAllPeople, people} = client;
	const {conversation} = state;
	if (people === null || !hasAllPeople || people === state.people) return state;
	const next: UiState = {...state, people};
	if (state.people === null) return next;
	const last = state.notices.at(-1);
	const isContinued =
		last?.people !== undefined &&
		last.conversation === conversation &&
		last.afterPosition === state.lastPosition &&
		now - last.people.sinceMs < coalesceMs;
	const {before, sinceMs} = isContinued ? last.people! : {before: state.people, sinceMs: now};
	const text = describeChanges(
		before.filter(isIn(conversation)),
		people.filter(isIn(conversation)),
		state.ownNicks,
	);
	if (isContinued && text === last.text) return next;
	const notices = isContinued ? state.notices.slice(0, -1) : state.notices;
	// The changes cancelled out, for example a join followed by a leave, so no notice is needed.
	if (text === '') return {...next, notices};
	return withNotice({...next, notices}, text, {now}, {people: {before, sinceMs}});
}
