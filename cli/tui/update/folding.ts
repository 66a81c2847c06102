import type {UiState} from '../state.ts';

/** Unfolds the long message at this position, or folds it again. */
export function toggleFold(state: UiState, position: number): UiState {
	const expanded = new Set(state.expanded);
	if (!expanded.delete(position)) expanded.add(position);
	return {...state, expanded};
}
