import {isAmendment} from '../../../source/chat/state/amendments.ts';
import {idLimitOf, type ScreenInput} from '../cluster-view.ts';
import {withLineInHistory} from '../input-history.ts';
import {splitMessage} from '../message-text/outgoing.ts';
import type {ParsedValues} from '../slash-commands/command.ts';
import {commandOf, offeredCommands, parseInput, refusalOfCommand, type SlashName} from '../slash-commands.ts';
import type {Effect, UiState, UpdateResult} from '../state.ts';
import {completeInput} from './input.ts';
import {say, showError, withEffects, withToast} from './results.ts';
import {scrollToEnd} from './scrolling.ts';

const parse = (line: string, {monitor, info}: ScreenInput) =>
	parseInput(line, idLimitOf(monitor), offeredCommands(info));

/**
 * Whether Enter should insert the selected completion. An automatic suggestion is inserted only if the user
 * has moved the selection.
 */
export const acceptsWord = ({popup}: UiState): boolean =>
	popup?.kind === 'requested' || (popup?.kind === 'suggested' && popup.index > 0);

/** Handles Enter in the popup: submits a complete command, or else accepts the selected completion. */
export function enterPopup(state: UiState, input: ScreenInput): UpdateResult {
	if (acceptsWord(state)) return completeInput(state, input);
	const parsed = parse(state.line.text, input);
	const isMoved = (state.popup?.index ?? 0) > 0;
	// A lone slash must not run whichever command happens to be listed first.
	const isChosenByText = parsed.type === 'command' || state.line.text.trim() === '/';
	if (parsed.type === 'text' || (isChosenByText && !isMoved))
		return submitInput({...state, popup: null}, input);
	const completed = completeInput(state, input);
	const command = parse(completed.state.line.text, input);
	// Completing a command's name or its last argument also runs the command.
	const isChosen = !/\s/.test(state.line.text) || completed.state.popup === null;
	return command.type === 'command' && isChosen
		? submitInput({...completed.state, popup: null}, input)
		: completed;
}

/**
 * Sends the input line as a message or runs it as a command. Rejected input stays in the line for editing.
 */
export function submitInput(state: UiState, input: ScreenInput): UpdateResult {
	const {state: next, effects} = submitLine(state, input);
	const split = effects.flatMap(inParts);
	const parts = split.filter(({type}) => type === 'say').length;
	return withEffects(
		split.length > effects.length
			? withToast(next, `too long for one message: sending ${parts} parts`, input)
			: next,
		...split,
	);
}

const inParts = (effect: Effect): readonly Effect[] =>
	effect.type === 'say' && !isAmendment(effect)
		? splitMessage(effect.text).map(text => ({...effect, text}))
		: [effect];

function submitLine(state: UiState, input: ScreenInput): UpdateResult {
	const {text} = state.line;
	const cleared = withLineInHistory(state);
	const refused: UiState = {...cleared, line: {...state.line, lastEdit: 'refused'}, popup: state.popup};
	if (text.trim() === '')
		return state.anchor === null ? withEffects({...state, firstUnread: null}) : scrollToEnd(state);
	// Strip leading and trailing blank lines.
	const parsed = parse(text.trimEnd().replace(/^(?:[^\S\n]*\n)+/, ''), input);
	if (parsed.type === 'wrong') return showError(refused, parsed.reason, input);
	if (parsed.type === 'text' && !input.info.hasChat)
		return showError(refused, 'no chat is shown with --batch: only commands can be entered', input);
	if (parsed.type === 'text' && input.info.isReadOnly)
		return showError(refused, 'read-only: restart without --read-only to send messages', input);
	const storeInput: Effect = {type: 'saveInput', text};
	if (parsed.type === 'text')
		return withEffects(
			{...cleared, anchor: null, firstUnread: null, foundPosition: null, search: null, away: null},
			say(state, parsed.text),
			storeInput,
			{type: 'atEnd'},
		);
	const result = runCommand(cleared, parsed.name, parsed.values, input);
	const isRefused = result.state.toast !== cleared.toast && result.state.toast?.isError === true;
	if (isRefused) return {state: {...result.state, line: refused.line}, effects: []};
	const hasWritten = result.effects.some(effect => effect.type === 'say' && !isAmendment(effect));
	return {
		state: hasWritten ? {...result.state, anchor: null, away: null} : result.state,
		effects: [storeInput, ...result.effects],
	};
}

/** Runs a slash command, or shows why it is unavailable. */
export function runCommand(
	state: UiState,
	name: SlashName,
	values: ParsedValues,
	input: ScreenInput,
): UpdateResult {
	const context = {...values, state, input};
	const refusal = refusalOfCommand(name, context);
	return refusal === null ? commandOf(name).run(context) : showError(state, refusal, input);
}
