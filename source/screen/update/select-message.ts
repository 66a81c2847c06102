import {isUnloaded} from '../../chat/client/store/message-history.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {entriesIn} from '../conversations.ts';
import {messageArea} from '../layout.ts';
import {MessageList} from '../panes/message-list.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {showError, withEffects} from './results.ts';

/** Selects the search match, or else the last visible message. */
export function startSelection(state: UiState, input: ScreenInput): UpdateResult {
	if (messageArea(state, input) === null) return showError(state, 'no message is on the screen', input);
	const lowest = current(state).foundPosition ?? current(state).anchor?.position ?? Number.POSITIVE_INFINITY;
	const message = entriesIn(state, input).findLast(each => each.position <= lowest && !isUnloaded(each));
	if (message === undefined) return showError(state, 'there is no message to select', input);
	return select(withCurrent(state, {foundPosition: null}), message.position, input);
}

/** Selects a message, scrolling it into view if necessary. */
export function select(state: UiState, position: number, input: ScreenInput): UpdateResult {
	const selected: UiState = {...state, mode: {type: 'message', position}};
	const {anchor} = current(state);
	const {width, height} = messageArea(selected, input)!;
	const list = new MessageList(selected, input, width);
	const isAbove = position <= list.visibleRows(anchor, height).from;
	const isBelow = anchor !== null && position >= anchor.position;
	return withEffects(
		isAbove || isBelow ? withCurrent(selected, {anchor: list.anchorAt(position, height)}) : selected,
	);
}
