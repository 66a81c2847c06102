import {safeLine} from '../../common/safe-text.ts';
import {searchable} from '../../common/searchable.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {searchedPart} from '../conversations.ts';
import {historyMatches} from '../input-history.ts';
import type {UiState} from '../state.ts';
import {type Row, span} from '../text-rows.ts';

/** Builds the bottom row during a search: the query and its matches, or the search's progress. */
export function searchRow(state: UiState, input: ScreenInput): Row {
	const {overlay, searchText} = state;
	const progress = searchProgress(state);
	if (overlay?.type !== 'search') return [span(` ${progress}`, 'accent')];
	const queryRow: Row = [span(overlay.query, 'bold'), span(' ', 'inverse')];
	if (overlay.scope === 'history') {
		const match = historyMatches(state, overlay.query)[overlay.index];
		const displayed = match === undefined ? span('nothing', 'dim') : span(safeLine(match));
		return [
			span(' earlier input: ', 'accent'),
			...queryRow,
			span('  '),
			displayed,
			span('  Enter accepts  ↑ older', 'dim'),
		];
	}

	if (progress !== '') return [span(' find: ', 'accent'), ...queryRow, span(`  ${progress}`)];
	const {includes} = searchedPart(state, {type: 'text'});
	const count =
		searchText === ''
			? 0
			: input.client.messages.filter(each => includes(each) && searchable(each.text).includes(searchText))
					.length;
	return [
		span(' find: ', 'accent'),
		...queryRow,
		span(`  ${count} found`),
		span('  ↑ older  Enter stays  Esc back', 'dim'),
	];
}

/** Describes the progress of the running history search; empty if there is none. */
function searchProgress({search}: UiState): string {
	if (search === null) return '';
	const {goal, by, reached} = search;
	if (goal.type === 'position') return `loading #${goal.position}; Esc stops`;
	if (goal.type === 'slot') return `looking for slot ${goal.slot}; Esc stops`;
	if (goal.type === 'first') return 'looking for the first message; Esc stops';
	const subject = goal.type === 'text' ? `"${goal.text}"` : 'mention';
	return reached === null
		? `looking for ${goal.type === 'text' ? subject : 'a mention'}; Esc stops`
		: `searched ${by < 0 ? 'back' : 'forward'} to #${reached}: no ${subject} yet; Esc stops`;
}
