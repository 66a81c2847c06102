import {searchable} from '../chat/model/text/searchable.ts';
import {emptyLine} from './line-editor.ts';
import {current, leaveMode, type UiState, withCurrent} from './state.ts';

export const maxHistoryEntries = 200;

/** Returns the history entries that contain `query`, newest first. */
export const historyMatches = (state: UiState, query: string): readonly string[] =>
	current(state)
		.inputHistory.filter(text => searchable(text).includes(searchable(query)))
		.toReversed();

/**
 * Returns the text in which a line is kept. A pasted slash is doubled, so that it does not come back as a
 * command.
 */
export const keptTextOf = ({text, isPasted}: {readonly text: string; readonly isPasted?: boolean}): string =>
	isPasted && text.startsWith('/') ? `/${text}` : text;

export function withLineInHistory(state: UiState): UiState {
	const {line} = current(state);
	const kept = withHistoryEntry(state, keptTextOf(line));
	return withCurrent(leaveMode(kept), {line: {...emptyLine, killed: line.killed}});
}

/** Makes `text` the newest entry of the history, removing any older duplicate. */
export function withHistoryEntry(state: UiState, text: string): UiState {
	const others = current(state).inputHistory.filter(each => each !== text);
	return withCurrent(state, {inputHistory: [...others, text].slice(-maxHistoryEntries), historyCursor: null});
}
