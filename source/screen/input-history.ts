import {searchable} from '../chat/model/text/searchable.ts';
import {emptyLine} from './line-editor.ts';
import {current, leaveMode, type UiState, withCurrent} from './state.ts';

export const maxHistoryEntries = 200;

/** Returns the history entries that contain `query`, newest first. */
export const historyMatches = (state: UiState, query: string): readonly string[] =>
	current(state)
		.inputHistory.filter(text => searchable(text).includes(searchable(query)))
		.toReversed();

/** Clears the input line and appends its text to the history. */
export function withLineInHistory(state: UiState): UiState {
	const {text: entered, isPasted, killRing} = current(state).line;
	// A pasted slash is doubled, so that the recalled message does not become a command.
	const text = isPasted && entered.startsWith('/') ? `/${entered}` : entered;
	return withCurrent(leaveMode(withHistoryEntry(state, text)), {line: {...emptyLine, killRing}});
}

/** Makes `text` the newest entry of the history, removing any older duplicate. */
export function withHistoryEntry(state: UiState, text: string): UiState {
	const others = current(state).inputHistory.filter(each => each !== text);
	return withCurrent(state, {inputHistory: [...others, text].slice(-maxHistoryEntries), historyCursor: null});
}
