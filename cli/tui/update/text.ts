import {safeLine} from '../../../source/common/safe-text.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {keyScopesOf} from '../layout.ts';
import {insert, maxDraftLength, sanitizeInput} from '../line-editor.ts';
import {showsChat} from '../screen-size.ts';
import type {DialogState, UiState, UpdateResult} from '../state.ts';
import {graphemesOf} from '../text-rows.ts';
import {chooseReplicas} from './confirmations.ts';
import {showChat} from './display.ts';
import {withPopup} from './input.ts';
import {bindingOf} from './overlay-keys.ts';
import {andThen, showError, withEffects, withLine, withToast} from './results.ts';
import {editQuery} from './scrolling.ts';

/** Handles a run of printable characters. In views without an input line, each character is a shortcut. */
export function onText(state: UiState, text: string, input: ScreenInput): UpdateResult {
	const {overlay} = state;
	if (overlay?.type === 'dialog') return onDialogText(state, overlay, text, input);
	if (overlay !== null) return editQuery(state, query => query + text, input);
	const [key = '', ...rest] = graphemesOf(text);
	const binding = bindingOf(key, keyScopesOf(state));
	// A character that is not a shortcut for the selected message is typed into the input line.
	if (showsChat(state.view) && binding === undefined) {
		const line = insert(state.line, text);
		const isCompletable = /^\/(?!\/)|(?:^|\s)@\S*$/.test(line.text.slice(0, line.cursor));
		const next = withLine(state, line);
		// A popup opened with Tab stays open until the user types whitespace.
		const isRequested = state.popup?.kind === 'requested' && !/\s/.test(text);
		return withEffects(isCompletable || isRequested ? withPopup(next, input, isRequested) : next);
	}

	const first = binding?.run(state, input) ?? withEffects(state);
	return rest.length === 0 ? first : andThen(first, next => onText(next, rest.join(''), input));
}

export function onPaste(state: UiState, text: string, input: ScreenInput): UpdateResult {
	if (state.overlay?.type === 'menu' || state.overlay?.type === 'search')
		return onText(state, safeLine(text.trim().split(/[\r\n]/)[0] ?? ''), input);
	const lines = text.replace(/[\r\n]+$/, '');
	// A multi-line paste keeps its trailing newline, so further typing starts on a new line.
	const pasted = lines !== text && /[\r\n]/.test(lines) ? `${lines}\n` : lines;
	// A paste dismisses an open dialog; it must never confirm one.
	const shown = showChat({...state, overlay: null});
	const next = withLine(shown, insert({...state.line, lastEdit: 'other'}, pasted));
	return state.line.text.length + sanitizeInput(pasted).length > maxDraftLength
		? showError(
				next,
				`the paste was truncated: a draft holds ${maxDraftLength} characters; paste the rest later`,
				input,
			)
		: withEffects(next);
}

/** Handles text typed in a dialog. It never confirms, but in a fault dialog a digit selects a replica. */
const onDialogText = (state: UiState, overlay: DialogState, text: string, input: ScreenInput): UpdateResult =>
	chooseReplicas(state, overlay, text, input) ??
	withEffects({
		...withToast(state, 'to confirm, press → and then Enter', input),
		overlay: {...overlay, selectedButton: 'cancel'},
	});
