import {idLimitOf, type ScreenInput} from '../cluster-view.ts';
import {historyMatches} from '../input-history.ts';
import {entriesOf, isNamed} from '../menu.ts';
import type {KeyScope} from '../slash-commands/command.ts';
import {commandOf, exampleOf, parseInput, slashArgumentsOf} from '../slash-commands.ts';
import type {UiState, UpdateResult} from '../state.ts';
import {graphemesOf} from '../text-rows.ts';
import {cancelDialog, runConfirmed} from './confirmations.ts';
import {heldKeys} from './held-input.ts';
import {acceptEarlierInput, completeInput, moveCompletion} from './input.ts';
import {type Binding, type KeyTable, toBindings} from './key-table.ts';
import {commandBindings, plainBindings} from './keys.ts';
import {showError, withEffects, withToast} from './results.ts';
import {closeSearch, editQuery, repeatSearch, selectResult, showResult} from './search.ts';
import {selectionKeys} from './selection.ts';
import {acceptsWord, enterPopup, runCommand, submitAs, submitInput} from './submit.ts';

/** Key bindings of the overlays: selected message, completion popup, questions, command menu and searches. */
const keyTable: KeyTable = {
	message: selectionKeys,
	held: heldKeys,
	popup: [
		[['enter'], 'run the selected command, or insert the selected word', enterPopup, enterHint],
		[['tab'], 'accept', completeInput, 'accept'],
		[
			['up', 'ctrl+p'],
			'select the previous entry',
			state => withEffects(moveCompletion(state, -1)),
			'choose',
		],
		[['down', 'ctrl+n'], 'select the next entry', state => withEffects(moveCompletion(state, 1))],
		[['escape'], 'close', state => withEffects({...state, popup: null}), 'close'],
		[['alt+enter'], 'close and send, like Esc followed by Enter', sendWithoutPopup],
	],
	dialog: [
		[
			['left'],
			'select the button to the left; the first is Cancel',
			state => selectButton(state, -1),
			'→ choose',
		],
		[['right'], 'select the button to the right', state => selectButton(state, 1)],
		[['tab', 'shift+tab'], 'select the next button', state => selectButton(state)],
		[['enter'], 'press the selected button', pressButton, 'press'],
		[['escape', 'ctrl+c'], 'cancel', cancelDialog, 'cancel'],
	],
	menu: [
		[['enter'], 'run', runEntry, 'run'],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', state => withEffects({...state, overlay: null}), 'close'],
		[['up', 'ctrl+p'], 'up', (state, input) => moveInList(state, input, -1)],
		[['down', 'ctrl+n'], 'down', (state, input) => moveInList(state, input, 1)],
		[['pageup'], 'page up', (state, input) => moveInList(state, input, -input.rows / 2)],
		[['pagedown'], 'page down', (state, input) => moveInList(state, input, input.rows / 2)],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
	],
	search: [
		[['enter'], 'go to the selected message', showResult, 'go to message'],
		[
			['up', 'ctrl+p'],
			'select a newer message',
			(state, input) => selectResult(state, input, -1),
			'↓ choose',
		],
		[['down', 'ctrl+n'], 'select an older message', (state, input) => selectResult(state, input, 1)],
		[['pageup'], 'page up', (state, input) => selectResult(state, input, -input.rows / 2)],
		[['pagedown'], 'page down', (state, input) => selectResult(state, input, input.rows / 2)],
		[['ctrl+s'], 'return to the previous search if nothing is typed; otherwise like ↓', repeatSearch],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', closeSearch, 'close'],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
		[['ctrl+u'], 'clear the query', state => editQuery(state, () => '')],
	],
	history: [
		[['enter'], 'accept the match', acceptEarlierInput, 'accept'],
		[['up', 'ctrl+r', 'ctrl+s'], 'previous match', (state, input) => moveInList(state, input, 1), 'older'],
		[['down', 'ctrl+n'], 'next match', (state, input) => moveInList(state, input, -1), 'newer'],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', state => withEffects({...state, overlay: null}), 'close'],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
	],
};

function enterHint(state: UiState): string {
	if (state.popup?.kind === 'command') return 'run';
	return acceptsWord(state) ? 'insert' : 'send';
}

export const overlayBindings: readonly Binding[] = toBindings(keyTable);

/** All key bindings: command shortcuts first, then editing and navigation keys, then overlay keys. */
export const bindings: readonly Binding[] = [...commandBindings, ...plainBindings, ...overlayBindings];

const bindingsByKey = new Map(
	bindings.flatMap(binding => binding.keys.map(key => [`${binding.scope} ${key}`, binding] as const)),
);

/** Returns the binding for `key` from the first of `scopes` that has one. */
export const bindingOf = (key: string, scopes: readonly KeyScope[]): Binding | undefined =>
	scopes.map(scope => bindingsByKey.get(`${scope} ${key}`)).find(binding => binding !== undefined);

/** Handles Esc followed quickly by Enter, which some terminals report as Alt+Enter. */
function sendWithoutPopup(state: UiState, input: ScreenInput): UpdateResult {
	return submitInput({...state, popup: null}, input);
}

/** Moves the dialog's selection left (-1) or right (1). Without `by`, moves right and wraps around. */
function selectButton(state: UiState, by?: -1 | 1): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'dialog') return withEffects(state);
	const buttons = ['cancel', 'confirm', ...(overlay.alternative ? ['alternative' as const] : [])] as const;
	const index = buttons.indexOf(overlay.selectedButton) + (by ?? 1);
	const selectedButton = buttons[by === undefined ? index % buttons.length : index] ?? overlay.selectedButton;
	return withEffects({...state, overlay: {...overlay, selectedButton}});
}

function pressButton(state: UiState, input: ScreenInput): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'dialog' || overlay.selectedButton === 'cancel') return cancelDialog(state, input);
	const {onConfirm, alternative, selectedButton} = overlay;
	const confirmed = selectedButton === 'alternative' && alternative ? alternative.onConfirm : onConfirm;
	const closed = {...state, overlay: null};
	return confirmed.type === 'submit'
		? submitAs(confirmed.as, closed, input)
		: runConfirmed(closed, confirmed, input);
}

function deleteCharacter(state: UiState): UpdateResult {
	return editQuery(state, query => graphemesOf(query).slice(0, -1).join(''));
}

/**
 * Moves down the command menu, or to an older match in the input history; a negative `by` moves the other
 * way.
 */
function moveInList(state: UiState, input: ScreenInput, by: number): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'menu' && overlay?.type !== 'history') return withEffects(state);
	const list =
		overlay.type === 'menu' ? entriesOf(overlay.query, state, input) : historyMatches(state, overlay.query);
	const index = Math.max(0, Math.min(list.length - 1, overlay.index + Math.trunc(by)));
	return withEffects({...state, overlay: {...overlay, index}});
}

/** Runs the selected menu entry with any arguments typed after its name. */
function runEntry(state: UiState, input: ScreenInput): UpdateResult {
	const {overlay} = state;
	if (overlay?.type !== 'menu') return withEffects(state);
	const entry = entriesOf(overlay.query, state, input)[overlay.index];
	if (entry === undefined) return withEffects(state);
	const closed: UiState = {...state, overlay: null};
	if ('binding' in entry.run) return entry.run.binding.run(closed, input);
	const {name, given} = entry.run;
	// Do not run a destructive command that ranks first only because its description matches the query.
	if (overlay.index === 0 && commandOf(name).needsConfirmation && !isNamed(overlay.query, name))
		return showError(state, `type ${name} to do that`, input);
	if (given === '' && slashArgumentsOf(name).some(({isOptional}) => !isOptional)) {
		const next: UiState = {...state, overlay: {...overlay, query: `${name} `, index: 0}};
		return withEffects(withToast(next, `type the rest, as in ${exampleOf(name)}`, input));
	}

	const parsed = parseInput(`/${name} ${given}`, idLimitOf(input.monitor));
	if (parsed.type !== 'command') return showError(state, parsed.type === 'wrong' ? parsed.reason : '', input);
	// The user may have opened the menu by accident while typing a message, so never skip the confirmation.
	const {skipConfirmation: _, isTyped: __, ...values} = parsed.values;
	const {state: next, effects} = runCommand(closed, name, values, input);
	return next.toast?.isError && next.overlay === null && next.view === state.view
		? {state: {...next, overlay}, effects}
		: {state: next, effects};
}
