import type {ScreenInput} from '../cluster-view.ts';
import {maxDraftLength} from '../line-editor.ts';
import type {SearchState} from '../modes.ts';
import {isComplete, parseQuery, requestOf, resultsOf, selectedIndex} from '../search-results.ts';
import {type InMode, leaveMode, type UiState, type UpdateResult} from '../state.ts';
import type {UiEvent} from '../ui-events.ts';
import {stopSearch, withEffects} from './results.ts';
import {find} from './scrolling.ts';

/** Opens the list of search results, or changes its query. */
export function openSearch(state: UiState, query: string, selected: number | null = null): UpdateResult {
	// Wait for the answer to an earlier query, so that typing does not start a read for every character.
	const isReading = state.mode.type === 'search' && state.mode.isReading;
	const mode: SearchState = {
		type: 'search',
		query,
		selected,
		found: [],
		after: 0,
		before: null,
		isReading,
		hasFailed: false,
	};
	return stopSearch({...state, mode});
}

/** Edits the query of the command menu or of a search. */
export function editQuery(state: UiState, edit: (query: string) => string): UpdateResult {
	const {mode} = state;
	if (!('query' in mode)) return withEffects(state);
	const query = edit(mode.query).slice(0, maxDraftLength);
	return mode.type === 'search'
		? openSearch(state, query)
		: withEffects({...state, mode: {...mode, query, index: 0}});
}

/** Asks the replica for older matches, as long as less than a screenful follows the selected one. */
export function readMoreResults(state: UiState, input: ScreenInput): UpdateResult {
	const {mode} = state;
	if (mode.type !== 'search' || mode.isReading || mode.hasFailed || isComplete(mode))
		return withEffects(state);
	const {query, after, before} = mode;
	const parsed = parseQuery(query, state.conversation);
	if (parsed === null) return withEffects(state);
	const wanted = requestOf(parsed, state, input);
	if (wanted === null || after + 1 >= (wanted.before ?? Number.POSITIVE_INFINITY))
		return withEffects({...state, mode: {...mode, before: 1}});
	// Loaded messages from before the searched range do not count, because matches may be missing among them.
	const results = resultsOf(mode, state, input);
	const lastVisible = results[selectedIndex(mode, results) + input.rows];
	if (before !== null && lastVisible !== undefined && lastVisible.position >= before)
		return withEffects(state);
	const request = {...wanted, after, ...(before !== null && {before})};
	return withEffects({...state, mode: {...mode, isReading: true}}, {type: 'readMatches', query, request});
}

/** Adds a replica's answer to the results, unless the query has changed since it was requested. */
export function onMatches(state: UiState, {query, request, range}: UiEvent & {type: 'matches'}): UiState {
	const {mode} = state;
	if (mode.type !== 'search') return state;
	const idle = {...mode, isReading: false};
	const isNext = request.by > 0 ? request.after === mode.after : (request.before ?? null) === mode.before;
	if (query !== mode.query || !isNext) return {...state, mode: idle};
	if (range === null) return {...state, mode: {...idle, hasFailed: true}};
	const found = [...mode.found, ...range.messages];
	if (request.by < 0) return {...state, mode: {...idle, found, before: range.after + 1}};
	const isLast = range.end === range.after || range.end + 1 >= request.before!;
	return {...state, mode: {...idle, found, after: range.end, before: isLast ? 1 : null}};
}

/** Moves the selection down the list, to older results, or up if `by` is negative. */
export function selectResult(state: InMode<'search'>, input: ScreenInput, by: number): UpdateResult {
	const {mode} = state;
	const results = resultsOf(mode, state, input);
	const index = Math.max(0, Math.min(results.length - 1, selectedIndex(mode, results) + Math.trunc(by)));
	return withEffects({...state, mode: {...mode, selected: results[index]?.position ?? null}});
}

/** Selects the next older result. While the query is empty, returns to the previous search instead. */
export const repeatSearch = (state: InMode<'search'>, input: ScreenInput): UpdateResult =>
	state.mode.query === '' && state.lastSearch !== null
		? openSearch(state, state.lastSearch.query, state.lastSearch.selected)
		: selectResult(state, input, 1);

/** Closes the list, and shows the selected result in its conversation with the words highlighted. */
export function showResult(state: InMode<'search'>, input: ScreenInput): UpdateResult {
	const {mode} = state;
	const results = resultsOf(mode, state, input);
	const position = results[selectedIndex(mode, results)]?.position;
	if (position === undefined) return withEffects(state);
	const {query} = mode;
	const searchText = parseQuery(query, state.conversation)!.words.join(' ');
	const closed = {...leaveMode(state), searchText, lastSearch: {query, selected: position}};
	return find(closed, input, {type: 'position', position});
}
