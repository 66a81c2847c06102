import {idLimitOf, type ScreenInput} from '../cluster-view.ts';
import {historyMatches} from '../input-history.ts';
import {backspaceTarget} from '../line-editor.ts';
import type {KeyScope} from '../slash-commands/command.ts';
import {entriesOf, isNamed} from '../slash-commands/menu.ts';
import {
	commandOf,
	exampleOf,
	parseInput,
	selectionAdvice,
	slashArgumentsOf,
} from '../slash-commands/slash-commands.ts';
import {type InMode, leaveMode, type UiState, type UpdateResult} from '../state.ts';
import {ambiguousInputKeys} from './ambiguous-input.ts';
import {cancelDialog, runConfirmed} from './confirmations.ts';
import {acceptEarlierInput, completeInput} from './input.ts';
import {type Binding, type KeyHandler, type KeyTable, toBindings} from './key-table.ts';
import {commandBindings, plainBindings} from './keys.ts';
import {showError, withEffects, withToast} from './results.ts';
import {editQuery, repeatSearch, selectResult, showResult} from './search.ts';
import {reactionKeys, selectionKeys} from './selection.ts';
import {acceptsWord, enterPopup, runCommand, submitAs, submitInput} from './submit.ts';

const close = (state: UiState): UpdateResult => withEffects(leaveMode(state));
const deleteCharacter = (state: UiState) => editQuery(state, text => text.slice(0, backspaceTarget(text)));

const keyTable: KeyTable = {
	message: selectionKeys,
	reaction: reactionKeys,
	ambiguous: ambiguousInputKeys,
	popup: [
		[['enter'], 'run the selected command, or insert the selected word', enterPopup, enterHint],
		[['tab'], 'accept', completeInput, 'accept'],
		[['up', 'ctrl+p'], 'select the previous entry', move(-1), 'choose'],
		[['down', 'ctrl+n'], 'select the next entry', move(1)],
		[['escape'], 'close', close, 'close'],
		[['alt+enter'], 'close and send, like Esc followed by Enter', submitInput],
	],
	dialog: [
		[['left'], 'select the button to the left; the first is Cancel', selectButton(-1), '→ choose'],
		[['right'], 'select the button to the right', selectButton(1)],
		[['tab', 'shift+tab'], 'select the next button', selectButton()],
		[['enter'], 'press the selected button', pressButton, 'press'],
		[['escape', 'ctrl+c'], 'cancel', cancelDialog, 'cancel'],
	],
	menu: [
		[['enter'], 'run', runEntry, 'run'],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', close, 'close'],
		[['up', 'ctrl+p'], 'up', move(-1)],
		[['down', 'ctrl+n'], 'down', move(1)],
		[['pageup'], 'page up', move(-1, true)],
		[['pagedown'], 'page down', move(1, true)],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
	],
	search: [
		[['enter'], 'go to the selected message', showResult, 'go to message'],
		[['up', 'ctrl+p'], 'select a newer message', move(-1), '↓ choose'],
		[['down', 'ctrl+n'], 'select an older message', move(1)],
		[['pageup'], 'page up', move(-1, true)],
		[['pagedown'], 'page down', move(1, true)],
		[['ctrl+s'], 'return to the previous search if nothing is typed; otherwise like ↓', repeatSearch],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', state => close({...state, searchText: ''}), 'close'],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
		[['ctrl+u'], 'clear the query', state => editQuery(state, () => '')],
	],
	history: [
		[['enter'], 'accept the match', acceptEarlierInput, 'accept'],
		[['up', 'ctrl+r', 'ctrl+s'], 'previous match', move(1), 'older'],
		[['down', 'ctrl+n'], 'next match', move(-1), 'newer'],
		[['escape', 'ctrl+c', 'ctrl+g'], 'close', close, 'close'],
		[['backspace', 'ctrl+h'], 'delete', deleteCharacter],
	],
};

function enterHint(state: InMode<'popup'>): string {
	if (state.mode.kind === 'command') return 'run';
	return acceptsWord(state) ? 'insert' : 'send';
}

export const overlayBindings: readonly Binding[] = toBindings(keyTable);

export const bindings: readonly Binding[] = [...commandBindings, ...plainBindings, ...overlayBindings];

const bindingsByKey = new Map(
	bindings.flatMap(binding => binding.keys.map(key => [`${binding.scope} ${key}`, binding] as const)),
);

/** Returns the binding for `key` from the first of `scopes` that has one. */
export const bindingOf = (key: string, scopes: readonly KeyScope[]): Binding | undefined =>
	scopes.map(scope => bindingsByKey.get(`${scope} ${key}`)).find(binding => binding !== undefined);

/** Moves the dialog's selection left (-1) or right (1). Without `by`, moves right and wraps around. */
function selectButton(by?: -1 | 1): KeyHandler<InMode<'dialog'>> {
	return ({mode, ...state}) => {
		if (mode.confirmLabel === null) return withEffects({...state, mode});
		const buttons = ['cancel', 'confirm', ...(mode.alternative ? ['alternative' as const] : [])] as const;
		const index = buttons.indexOf(mode.selectedButton) + (by ?? 1);
		const selectedButton = buttons[by === undefined ? index % buttons.length : index] ?? mode.selectedButton;
		return withEffects({...state, mode: {...mode, selectedButton}});
	};
}

function pressButton(state: InMode<'dialog'>, input: ScreenInput): UpdateResult {
	const {onConfirm, alternative, selectedButton} = state.mode;
	if (state.mode.confirmLabel === null) return withEffects(leaveMode(state));
	if (selectedButton === 'cancel') return cancelDialog(state, input);
	const confirmed = selectedButton === 'alternative' && alternative ? alternative.onConfirm : onConfirm;
	// Whoever confirms a question has looked at the screen.
	const closed: UiState = {...leaveMode(state), unsure: null};
	return confirmed.type === 'submit'
		? submitAs(confirmed.as, closed, input)
		: runConfirmed(closed, confirmed, input);
}

/** Returns a handler that moves down a list, by an entry or by half a screen; -1 moves up. */
function move(by: -1 | 1, isPage = false): KeyHandler<InMode<'popup' | 'menu' | 'history' | 'search'>> {
	return (state, input) => {
		const {mode} = state;
		const step = isPage ? by * Math.floor(input.rows / 2) : by;
		if (mode.type === 'search') return selectResult({...state, mode}, input, step);
		const select = (index: number) => withEffects({...state, mode: {...mode, index}});
		if (mode.type === 'popup') return select((mode.index + by + mode.choices.length) % mode.choices.length);
		const list =
			mode.type === 'menu' ? entriesOf(mode.query, state, input) : historyMatches(state, mode.query);
		return select(Math.max(0, Math.min(list.length - 1, mode.index + step)));
	};
}

/** Runs the selected menu entry with any arguments typed after its name. */
function runEntry(state: InMode<'menu'>, input: ScreenInput): UpdateResult {
	const {mode} = state;
	const entry = entriesOf(mode.query, state, input)[mode.index];
	if (entry === undefined) return withEffects(state);
	const closed = leaveMode(state);
	if ('binding' in entry.run) return entry.run.binding.run(closed, input);
	const {name, given} = entry.run;
	// Do not run a destructive command that ranks first only because its description matches the query.
	if (mode.index === 0 && commandOf(name).needsConfirmation && !isNamed(mode.query, name))
		return showError(state, `type ${name} to do that`, input);
	const required = slashArgumentsOf(name).find(({isOptional}) => !isOptional);
	if (given === '' && required) {
		const next: UiState = {...state, mode: {...mode, query: `${name} `, index: 0}};
		return withEffects(
			withToast(next, `type the rest, as in ${exampleOf(name)}${selectionAdvice(required)}`, input),
		);
	}

	const parsed = parseInput(`/${name} ${given}`, idLimitOf(input.monitor));
	if (parsed.type !== 'command') return showError(state, parsed.type === 'wrong' ? parsed.reason : '', input);
	// The user may have opened the menu by accident while typing a message, so never skip the confirmation.
	const {skipConfirmation: _, isTyped: __, ...values} = parsed.values;
	const {state: next, effects} = runCommand(closed, name, values, input);
	const staysOpen = next.toast?.isError && next.mode.type === 'normal' && next.view === state.view;
	return {state: staysOpen ? {...next, mode} : next, effects};
}
