import {searchable} from '../common/searchable.ts';
import {emptyLine, type Line} from './line-editor.ts';
import type {UiState} from './state.ts';

const maxEntries = 1000;

/** Returns the history entries that contain `query`, newest first. */
export const historyMatches = ({inputHistory}: UiState, query: string): readonly string[] =>
	inputHistory.filter(text => searchable(text).includes(searchable(query))).toReversed();

/** Returns a line as it would have to be typed, so that a recalled message does not become a command. */
export const historyEntryOf = ({text, isPasted}: Line): string =>
	isPasted && text.startsWith('/') ? `/${text}` : text;

/** Clears the input line and appends its text to the history, removing any older duplicate. */
export function withLineInHistory(state: UiState): UiState {
	const text = historyEntryOf(state.line);
	const {killRing} = state.line;
	const inputHistory = [...state.inputHistory.filter(each => each !== text), text].slice(-maxEntries);
	return {...state, inputHistory, historyCursor: null, line: {...emptyLine, killRing}, popup: null};
}
