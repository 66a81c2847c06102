/** tmux and some terminals report Esc and a letter that follows it quickly as Alt and that letter. */

import type {ScreenInput} from '../cluster-view.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {joinedKeyMs} from './unsure-place.ts';

export const isAltLetter = (name: string | undefined): boolean => /^alt\+[a-z]$/.test(name ?? '');

function hasNoEffect(before: UiState, {state, effects}: UpdateResult): boolean {
	const [line, next] = [current(before).line, current(state).line];
	const isSameLine = line.text === next.text && line.cursor === next.cursor;
	const isSameView = state.expanded === before.expanded && state.mode.type !== 'message';
	return isSameLine && isSameView && effects.length === 0;
}

/** Whether Esc would have been a natural key before a sentence: in an empty line, an untouched edit, or older messages. */
function invitesEscape(state: UiState): boolean {
	const {line, anchor} = current(state);
	return (
		line.text === '' || anchor !== null || (line.reference?.kind === 'edit' && line.undoStack.length <= 1)
	);
}

/**
 * Takes the result of the binding for Alt and a letter. Returns null if the key is to be read as Esc and that letter,
 * because it has done nothing. In a run of such keys it is not, since somebody who moves by words may overshoot.
 */
export function withAltLetter(
	before: UiState,
	result: UpdateResult,
	{now}: ScreenInput,
): UpdateResult | null {
	const isFirst = before.altLetter === null;
	const isIdle = hasNoEffect(before, result);
	if (isFirst && isIdle) return null;
	const isSuspect = isIdle || (isFirst && invitesEscape(before));
	return {...result, state: {...result.state, altLetter: {at: now, isSuspect}}};
}

/** Marks the draft if typing follows a suspect Alt and a letter at once. `name` is undefined for text. */
export function afterAltLetter(state: UiState, name: string | undefined, {now}: ScreenInput): UiState {
	const {altLetter} = state;
	if (altLetter === null || isAltLetter(name)) return state;
	const next = {...state, altLetter: null};
	const isSpoiled = name === undefined && altLetter.isSuspect && now - altLetter.at < joinedKeyMs;
	return isSpoiled ? withCurrent(next, {line: {...current(next).line, doubt: 'joinedEscape'}}) : next;
}
