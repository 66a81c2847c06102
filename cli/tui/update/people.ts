import type {ScreenInput} from '../cluster-view.ts';
import {describeChanges, isIn} from '../panes/participants.ts';
import type {UiState} from '../state.ts';
import {withNotice} from './results.ts';

/** Changes within this time are one line, unless somebody writes in between. */
const coalesceMs = 60_000;

/** Says who has joined or left the conversation that is shown, or is away. The first list is no news. */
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
	// Somebody who came and went, or left and returned, needs no line.
	if (text === '') return {...next, notices};
	return withNotice({...next, notices}, text, {now}, {people: {before, sinceMs}});
}
