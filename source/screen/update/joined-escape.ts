/** tmux and some terminals report Esc and a letter that follows it quickly as Alt and that letter. */

import type {ScreenInput} from '../cluster-view.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {joinedKeyMs} from './unsure-destination.ts';

export const isAltLetter = (name: string | undefined): boolean => /^alt\+[a-z]$/.test(name ?? '');

function hasNoEffect(before: UiState, {state, effects}: UpdateResult): boolean {
	const [line, next] = [current(before).line, current(state).line];
	const isSameLine = line.text === next.text && line.cursor === next.cursor;
	const isSameView = state.expanded === before.expanded && state.mode.type !== 'message';
	return isSameLine && isSameView && effects.length === 0;
}

/** Whether Esc is a natural key here. In the middle of an ordinary draft, it does nothing. */
function invitesEscape(state: UiState): boolean {
	const {line, anchor} = current(state);
	return line.text === '' || line.reference !== null || anchor !== null;
}

/**
 * Takes the result of the binding for Alt and a letter. Returns null if the key is to be read as Esc and that
 * letter, because it has done nothing. In a run of such keys it is not, since somebody who moves by words may
 * overshoot.
 */
export function withAltLetter(
	before: UiState,
	result: UpdateResult,
	{now}: ScreenInput,
): UpdateResult | null {
	const isFirst = before.altLetter === null;
	const isIdle = hasNoEffect(before, result);
	if (isFirst && isIdle && invitesEscape(before)) return null;
	const {text, undoStack} = current(before).line;
	const isUntouched = text === '' || current(before).anchor !== null || undoStack.length <= 1;
	const isSuspect = isFirst && (isIdle || (isUntouched && invitesEscape(before)));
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
