import type {ScreenInput} from '../cluster-view.ts';
import {acceptCompletion, completionsFor} from '../completion.ts';
import {historyMatches} from '../input-history.ts';
import {type Edit, edits, moveRow, withText} from '../line-editor.ts';
import type {UiState, UpdateResult} from '../state.ts';
import {withEffects, withLine} from './results.ts';

/** Opens the completion popup for the word at the cursor, or closes it if there are no completions. */
export function withPopup(
	state: UiState,
	input: ScreenInput,
	isRequested = state.popup?.kind === 'requested',
): UiState {
	const completions = completionsFor(state, input, isRequested);
	return {...state, popup: completions && {...completions, index: 0}};
}

/** Applies an edit to the input line. An edit that only moves the cursor closes the completion popup. */
export function editLine(state: UiState, input: ScreenInput, edit: Edit): UpdateResult {
	const line = edits[edit](state.line);
	const isTyping = line.text !== state.line.text;
	const edited = {...state, line, historyCursor: isTyping ? null : state.historyCursor};
	return withEffects(isTyping && state.popup !== null ? withPopup(edited, input) : {...edited, popup: null});
}

/**
 * Handles the Up and Down keys: moves within a multi-line draft first, then through the history entries that
 * start with the draft. Moving past the newest entry restores the draft.
 */
export function browseHistory(state: UiState, by: -1 | 1): UiState {
	const moved = moveRow(state.line, by);
	if (moved !== null && state.historyCursor === null) return {...state, line: moved};
	const draft = state.historyCursor?.draft ?? state.line;
	const from = state.historyCursor?.index ?? state.inputHistory.length;
	for (let index = from + by; index >= 0 && index < state.inputHistory.length; index += by) {
		const text = state.inputHistory[index]!;
		if (text.startsWith(draft.text) && text !== draft.text)
			return {
				...state,
				historyCursor: {index, draft},
				popup: null,
				line: {...draft, text, cursor: text.length, lastEdit: 'other', isPasted: false},
			};
	}

	return by > 0 && state.historyCursor !== null ? {...state, historyCursor: null, line: draft} : state;
}

/** Handles Tab: opens the popup if there are several completions, or accepts the selected or only one. */
export function completeInput(state: UiState, input: ScreenInput): UpdateResult {
	const {popup} = state.popup === null ? withPopup(state, input, true) : state;
	if (popup === null || (state.popup === null && popup.choices.length > 1))
		return withEffects({...state, popup});
	const line = acceptCompletion(state.line, popup.start, popup.choices[popup.index]!);
	const completed = withLine(state, line);
	const hasMore = line.text.startsWith('/') && line.text.endsWith(' ');
	return withEffects(hasMore ? withPopup(completed, input) : completed);
}

export function moveCompletion(state: UiState, by: -1 | 1): UiState {
	const {popup} = state;
	if (popup === null) return state;
	const count = popup.choices.length;
	return {...state, popup: {...popup, index: (popup.index + by + count) % count}};
}

/** Ends a search of the input history, and puts its match into the input line. */
export function acceptEarlierInput(state: UiState): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'history') return withEffects(state);
	const text = historyMatches(state, overlay.query)[overlay.index];
	return withEffects({
		...state,
		overlay: null,
		line: text === undefined ? state.line : {...withText(state.line, text), isPasted: false},
	});
}
