import type {ScreenInput} from '../cluster-view.ts';
import {filterOf, parseQuery, resultsOf, selectedIndex} from '../search-results.ts';
import type {SearchState, UiEvent, UiState, UpdateResult} from '../state.ts';
import {stopSearch, withEffects} from './results.ts';
import {find} from './scrolling.ts';

/** The number of matches requested at a time. */
const pageResults = 50;

/** Opens the list of search results, or changes its query. */
export function openSearch(state: UiState, query: string, selected: number | null = null): UpdateResult {
	// Wait for the answer to an earlier query, so that typing does not start a read for every character.
	const isReading = state.overlay?.type === 'search' && state.overlay.isReading;
	const overlay: SearchState = {
		type: 'search',
		query,
		selected,
		found: [],
		before: null,
		isReading,
		hasFailed: false,
	};
	return stopSearch({...state, overlay});
}

/** Edits the query of the command menu or of a search. */
export function editQuery(state: UiState, edit: (query: string) => string): UpdateResult {
	const {overlay} = state;
	if (overlay === null || overlay.type === 'dialog') return withEffects(state);
	const query = edit(overlay.query);
	return overlay.type === 'search'
		? openSearch(state, query)
		: withEffects({...state, overlay: {...overlay, query, index: 0}});
}

/** Asks the replica for older matches, as long as less than a screenful follows the selected one. */
export function readMoreResults(state: UiState, input: ScreenInput): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'search' || overlay.isReading || overlay.hasFailed || isComplete(overlay))
		return withEffects(state);
	const {query, before} = overlay;
	const parsed = parseQuery(query, state.conversation);
	if (parsed === null) return withEffects(state);
	const filter = filterOf(parsed);
	if (filter === null) return withEffects({...state, overlay: {...overlay, before: 1}});
	// Loaded messages from before the searched range do not count, because matches may be missing among them.
	const results = resultsOf(overlay, state, input);
	const lastVisible = results[selectedIndex(overlay, results) + input.rows];
	if (before !== null && lastVisible !== undefined && lastVisible.position >= before)
		return withEffects(state);
	const request = {
		...filter,
		after: 0,
		...(before !== null && {before}),
		by: -1,
		limit: pageResults,
	} as const;
	return withEffects(
		{...state, overlay: {...overlay, isReading: true}},
		{type: 'readMatches', query, request},
	);
}

/** Whether the replica has searched back to the first message. */
export const isComplete = ({before}: SearchState): boolean => before === 1;

/** Adds a replica's answer to the results, unless the query has changed since it was requested. */
export function onMatches(state: UiState, {query, request, range}: UiEvent & {type: 'matches'}): UiState {
	const {overlay} = state;
	if (overlay?.type !== 'search') return state;
	const idle = {...overlay, isReading: false};
	if (query !== overlay.query || (request.before ?? null) !== overlay.before)
		return {...state, overlay: idle};
	if (range === null) return {...state, overlay: {...idle, hasFailed: true}};
	return {
		...state,
		overlay: {...idle, found: [...overlay.found, ...range.messages], before: range.after + 1},
	};
}

/** Moves the selection down the list, to older results, or up if `by` is negative. */
export function selectResult(state: UiState, input: ScreenInput, by: number): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'search') return withEffects(state);
	const results = resultsOf(overlay, state, input);
	const index = Math.max(0, Math.min(results.length - 1, selectedIndex(overlay, results) + Math.trunc(by)));
	return withEffects({...state, overlay: {...overlay, selected: results[index]?.position ?? null}});
}

/** Selects the next older result. While the query is empty, returns to the previous search instead. */
export const repeatSearch = (state: UiState, input: ScreenInput): UpdateResult =>
	state.overlay?.type === 'search' && state.overlay.query === '' && state.lastSearch !== null
		? openSearch(state, state.lastSearch.query, state.lastSearch.selected)
		: selectResult(state, input, 1);

/** Closes the list, and shows the selected result in its conversation with the words highlighted. */
export function showResult(state: UiState, input: ScreenInput): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'search') return withEffects(state);
	const results = resultsOf(overlay, state, input);
	const position = results[selectedIndex(overlay, results)]?.position;
	if (position === undefined) return withEffects(state);
	const {query} = overlay;
	const searchText = parseQuery(query, state.conversation)!.words.join(' ');
	const closed = {...state, overlay: null, searchText, lastSearch: {query, selected: position}};
	return find(closed, input, {type: 'position', position}, -1);
}

/** Closes the list, and removes the highlights of an earlier search. */
export const closeSearch = (state: UiState): UpdateResult =>
	withEffects({...state, overlay: null, searchText: ''});
