import {searchable} from '../../source/common/searchable.ts';
import {emptyLine} from './line-editor.ts';
import type {UiState} from './state.ts';

const maxEntries = 1000;

/** Returns the history entries that contain `query`, newest first. */
export const historyMatches = ({inputHistory}: UiState, query: string): readonly string[] =>
	inputHistory.filter(text => searchable(text).includes(searchable(query))).toReversed();

/** Clears the input line and appends its text to the history, removing any older duplicate. */
export function withLineInHistory(state: UiState): UiState {
	const {text, killRing} = state.line;
	const inputHistory = [...state.inputHistory.filter(each => each !== text), text].slice(-maxEntries);
	return {...state, inputHistory, historyCursor: null, line: {...emptyLine, killRing}, popup: null};
}
