import type {ScreenInput} from '../cluster-view.ts';
import {type ScreenView, showsChat} from '../screen-size.ts';
import type {Overlay, UiState, UpdateResult} from '../state.ts';
import {showError, withEffects, withToast} from './results.ts';

export const openMenu = (state: UiState): UiState => ({
	...state,
	overlay: {type: 'menu', query: '', index: 0},
});

export const searchOverlay = (scope: 'history' | 'chat', {anchor}: UiState): Overlay => ({
	type: 'search',
	scope,
	query: '',
	index: 0,
	previousAnchor: anchor,
});

/** Switches the view. What was visible of the chat is read. A replica is selected only for as long as its view is open. */
export function showView(state: UiState, view: ScreenView): UiState {
	const hasRead = showsChat(state.view) && !showsChat(view) && state.anchor === null;
	return {
		...state,
		view,
		chatView: showsChat(view) ? view : state.chatView,
		followsLeader: true,
		showsDetail: false,
		popup: null,
		firstUnread: hasRead ? null : state.firstUnread,
	};
}

export const showChat = (state: UiState): UiState =>
	showsChat(state.view) ? state : showView(state, state.chatView);

/** Why there is nothing to show in a view; null if there is. */
export function refusalOfView(view: ScreenView, {load}: UiState, {info}: ScreenInput): string | null {
	if (view === 'batch' && load === null) return 'no load was started: /batch does';
	return showsChat(view) && !info.hasChat ? 'no chat is shown with --batch; Ctrl+C stops the load' : null;
}

/** The chat, the monitor, the log, the events, the load if there is one, and the chat again. */
export function showNextView(state: UiState, input: ScreenInput): UiState {
	const views = [state.chatView, 'monitor', 'log', 'events', 'batch'] as const;
	const shown = views.filter(view => refusalOfView(view, state, input) === null);
	return showView(state, shown[(shown.indexOf(state.view) + 1) % shown.length]!);
}

/** Closes the details of a replica, or returns to the chat. A load continues. */
export function leaveView(state: UiState, input: ScreenInput): UpdateResult {
	if (state.showsDetail) return withEffects({...state, showsDetail: false});
	const refusal = refusalOfView(state.chatView, state, input);
	return refusal === null ? withEffects(showView(state, state.chatView)) : showError(state, refusal, input);
}

/** Freezes what the screen shows of the cluster, or resumes. */
export const togglePause = (state: UiState, {monitor, now}: ScreenInput): UiState => ({
	...state,
	paused: state.paused === null ? {monitor, at: now} : null,
});

export const setMouse = (state: UiState, isOn: boolean, input: ScreenInput): UpdateResult =>
	withEffects(
		withToast(
			{...state, isMouseOn: isOn},
			isOn ? 'the wheel scrolls; text is selected with Shift' : 'the terminal handles the mouse again',
			input,
		),
		{type: 'mouse', isOn},
	);
