import type {ScreenInput} from '../cluster-view.ts';
import {messageArea} from '../layout.ts';
import {MessageList} from '../panes/message-list.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {showError, withEffects} from './results.ts';

export function toggleFold(state: UiState, position: number): UiState {
	const expanded = new Set(state.expanded);
	if (!expanded.delete(position)) expanded.add(position);
	return {...state, expanded};
}

/**
 * Unfolds the last folded message in the viewport or, if there is none, folds the last unfolded one. If the
 * message no longer fits, scrolls to its first row.
 */
export function toggleVisibleFold(state: UiState, input: ScreenInput, fromEnd = 0): UpdateResult {
	const size = messageArea(state, input);
	const long = size
		? new MessageList(state, input, size.width).longMessages(current(state).anchor, size.height)
		: [];
	const position = long.filter(each => !state.expanded.has(each)).at(-1 - fromEnd) ?? long.at(-1);
	if (size === null || position === undefined)
		return showError(state, 'no long message is on the screen', input);
	const toggled = toggleFold(state, position);
	const list = new MessageList(toggled, input, size.width);
	return withEffects(
		withCurrent(toggled, {anchor: list.anchorShowingStart(position, current(state).anchor, size.height)}),
	);
}
