import {hidesCluster, type ScreenInput} from '../cluster-view.ts';
import {normalMode} from '../modes.ts';
import {type ScreenView, showsChat} from '../screen-size.ts';
import {current, type UiState, type UpdateResult, withCurrent} from '../state.ts';
import {showError, withEffects} from './results.ts';

export const openList = (state: UiState, type: 'menu' | 'history'): UiState => ({
	...state,
	mode: {type, query: '', index: 0},
});

/** Switches the view, marks the visible chat as read when leaving it, and resets the replica selection. */
export function showView(state: UiState, view: ScreenView): UiState {
	const hasRead = showsChat(state.view) && !showsChat(view) && current(state).anchor === null;
	const isReturning = !showsChat(state.view) && showsChat(view);
	return {
		...(hasRead ? withCurrent(state, {firstUnread: null}) : state),
		// The chat has no keys for the panes beside it, so they must follow the newest slot and event again.
		...(isReturning && {log: {slot: null, isIrregularOnly: false}, events: {...state.events, offset: 0}}),
		view,
		chatView: showsChat(view) ? view : state.chatView,
		followsLeader: true,
		showsDetail: false,
		mode: normalMode,
	};
}

export const showChat = (state: UiState): UiState =>
	showsChat(state.view) ? state : showView(state, state.chatView);

export function refusalOfView(view: ScreenView, {load}: UiState, {info}: ScreenInput): string | null {
	if (view === 'batch' && load === null) return 'no load has run: /batch starts one';
	return showsChat(view) && !info.hasChat ? 'no chat is shown with --batch; Ctrl+C stops the load' : null;
}

/** Cycles through the views: chat, monitor, log, events and, if one was started, the load. */
export function showNextView(state: UiState, input: ScreenInput): UpdateResult {
	if (hidesCluster(input.info)) return withEffects(state);
	const views = [state.chatView, 'monitor', 'log', 'events', 'batch'] as const;
	const shown = views.filter(view => refusalOfView(view, state, input) === null);
	return withEffects(showView(state, shown[(shown.indexOf(state.view) + 1) % shown.length]!));
}

/** Closes the replica details, or else returns to the chat. A running load continues. */
export function leaveView(state: UiState, input: ScreenInput): UpdateResult {
	if (state.showsDetail) return withEffects({...state, showsDetail: false});
	const refusal = refusalOfView(state.chatView, state, input);
	return refusal === null ? withEffects(showView(state, state.chatView)) : showError(state, refusal, input);
}

export const togglePause = (state: UiState, {monitor, now}: ScreenInput): UiState => ({
	...state,
	paused: state.paused === null ? {monitor, at: now} : null,
});
