import type {ScreenInput} from '../cluster-view.ts';
import {historyMatches} from '../input-history.ts';
import {layoutOf} from '../layout.ts';
import {type Edit, edits, moveRow, replaceRange, withText} from '../line-editor.ts';
import {normalMode} from '../modes.ts';
import {completionsFor} from '../slash-commands/completion.ts';
import {current, type InMode, leaveMode, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {withEffects, withLine} from './results.ts';

export const isPopupRequested = ({mode}: UiState): boolean =>
	mode.type === 'popup' && mode.kind === 'requested';

/** Opens the completion popup for the word at the cursor, or closes it if there are no completions. */
export function withPopup(state: UiState, input: ScreenInput, isRequested: boolean): UiState {
	const completions = completionsFor(state, input, isRequested);
	return {...state, mode: completions ? {type: 'popup', ...completions, index: 0} : normalMode};
}

/** Applies an edit to the input line. An edit that only moves the cursor closes the completion popup. */
export function editLine(state: UiState, input: ScreenInput, edit: Edit): UpdateResult {
	const line = edits[edit](current(state).line);
	if (line.text === current(state).line.text) return withEffects(withCurrent(leaveMode(state), {line}));
	const edited = withLine(state, line);
	return withEffects(
		state.mode.type === 'popup' ? withPopup(edited, input, isPopupRequested(state)) : edited,
	);
}

/**
 * Handles the Up and Down keys: moves within the rows of a draft first, then through the history entries that
 * start with the draft. Moving past the newest entry restores the draft.
 */
export function browseHistory(state: UiState, input: ScreenInput, by: -1 | 1): UiState {
	const {line, historyCursor, inputHistory} = current(state);
	const moved = moveRow(line, by, layoutOf(state, input).input!.ranges);
	if (moved !== null && historyCursor === null) return withLine(state, moved);
	const {draft, index: from} = historyCursor ?? {draft: line, index: inputHistory.length};
	for (let index = from + by; index >= 0 && index < inputHistory.length; index += by) {
		const text = inputHistory[index]!;
		if (text.startsWith(draft.text) && text !== draft.text)
			return withCurrent(state, {
				historyCursor: {index, draft},
				line: {...draft, text, cursor: text.length, lastEdit: 'other', isPasted: false},
			});
	}

	return by > 0 ? withLine(state, draft) : state;
}

/** Handles Tab: opens the popup if there are several completions, or accepts the selected or only one. */
export function completeInput(state: UiState, input: ScreenInput): UpdateResult {
	const {mode} = state.mode.type === 'popup' ? state : withPopup(state, input, true);
	if (mode.type !== 'popup' || (mode !== state.mode && mode.choices.length > 1))
		return withEffects({...state, mode});
	const typed = current(state).line;
	const line = replaceRange(typed, mode.start, typed.cursor, mode.choices[mode.index]!.text);
	const completed = withLine(state, line);
	const hasMore = line.text.startsWith('/') && line.text.endsWith(' ');
	return withEffects(hasMore ? withPopup(completed, input, false) : completed);
}

/** Ends a search of the input history, and puts its match into the input line. */
export function acceptEarlierInput(state: InMode<'history'>): UpdateResult {
	const text = historyMatches(state, state.mode.query)[state.mode.index];
	if (text === undefined) return withEffects(leaveMode(state));
	return withEffects(withLine(state, {...withText(current(state).line, text), isPasted: false}));
}
