/** Keeps `UiState.unsure`: whether the user may believe that they are writing in another conversation. */

import {findOriginal} from '../../chat/client/store/message-history.ts';
import {isPrivate} from '../../chat/model/state/rooms.ts';
import {foldCase} from '../../chat/model/text/searchable.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {spacedLabel} from '../conversations.ts';
import {withLineInHistory} from '../input-history.ts';
import {edits, type Line, maxDraftLength} from '../line-editor.ts';
import {nameOf, type ParsedInput} from '../slash-commands/slash-commands.ts';
import {current, type InMode, leaveMode, type UiState, withCurrent} from '../state.ts';
import {findPrivateCommand} from './doubts.ts';
import {knownNicks} from './people.ts';
import {withNotice} from './results.ts';

/** A key that follows Alt and a character within this time suggests that the terminal has made up the Alt. */
export const joinedKeyMs = 1000;

/** Whether a message number may be that of a private message, which an unknown one may. */
export function mayBePrivate(position: number | undefined, {client}: ScreenInput): boolean {
	const original = position === undefined ? undefined : findOriginal(client, position);
	return !original || isPrivate(original);
}

/** Whether a command line could have led to a private conversation, if it had run. */
function mayLeadToPrivate(state: UiState, text: string, parsed: ParsedInput, input: ScreenInput): boolean {
	const [, word, rest = ''] = /^\s*(\/(?!\/)\S*)\s*(.*)/s.exec(text) ?? [];
	if (word === undefined || parsed.type === 'text') return false;
	const position = parsed.type === 'command' ? parsed.values.numbers.number : undefined;
	switch (parsed.type === 'command' ? parsed.name : nameOf(word)) {
		case 'msg':
			return true;
		case 'reply':
			return mayBePrivate(position, input);
		case 'edit':
			return /^#?\d/.test(rest) && mayBePrivate(position, input);
		case 'join':
		case 'part':
			return rest.startsWith('@');
		// Elsewhere, `/chat bob` opens a private conversation.
		case 'chat':
			return rest !== '';
		case undefined: {
			if (/^\/(?:msg|mgs|smg|query|dm|r[a-z]*\d)/i.test(word)) return true;
			// A path, as in `/usr/bin is full`, is no mistyped command.
			if (word.includes('/', 1)) return false;
			// Any argument but a room may be a name, and so may the end of the word, as in `/tobob`.
			const endsWord = (nick: string) => foldCase(word).endsWith(foldCase(nick));
			return !/^(?:#\D\S*)?$/.test(rest) || [...knownNicks(state, input)].some(endsWord);
		}
		default:
			return false;
	}
}

/**
 * Records that a line has not run. The destination is then unsure if the line could have led to a private
 * conversation.
 */
export const withRefusedLine = (
	state: UiState,
	text: string,
	parsed: ParsedInput,
	input: ScreenInput,
): UiState => (mayLeadToPrivate(state, text, parsed, input) ? {...state, unsure: {type: 'refused'}} : state);

/** Returns the label of the private conversation that the input line may be for, if any. */
function privateDestinationOf(state: UiState): string | null {
	const {label, line} = current(state);
	if (state.conversation.startsWith('@')) return spacedLabel(label);
	if (findPrivateCommand(line.text) !== undefined) return 'a private message';
	return /^\s*\/(?!\/)/.test(line.text.normalize('NFKC')) ? 'an unfinished command' : null;
}

/**
 * Records a switch by Alt and a digit, which terminals also report for Esc and a digit, or for AltGr. `shown`
 * is the state after an ordinary switch.
 */
export function withSwitchByDigit(state: UiState, shown: UiState, {now}: ScreenInput): UiState {
	if (shown.conversation === state.conversation) return {...shown, unsure: state.unsure};
	// Going back undoes the earlier switch, but may itself be misread.
	const unsure =
		state.unsure?.type === 'digit' && state.unsure.from === shown.conversation ? null : state.unsure;
	const destination = privateDestinationOf(state);
	const {line} = current(state);
	const leavesDraft = destination !== null && line.text !== '';
	const conversations = shown.conversations.map(each => {
		if (each.name === state.conversation && leavesDraft)
			return {...each, line: {...line, doubt: line.doubt ?? ('interrupted' as const)}};
		const isResumed = each.name === shown.conversation && each.line.doubt === 'interrupted';
		return isResumed ? {...each, line: {...each.line, doubt: undefined}} : each;
	});
	const next = {...shown, conversations};
	if (unsure?.type === 'digit' ? unsure.lapsesAt === null : unsure !== null) return {...next, unsure};
	const lapsesAt = leavesDraft ? null : now + joinedKeyMs;
	if (unsure?.type === 'digit') return {...next, unsure: {...unsure, lapsesAt}};
	if (destination === null) return next;
	return {...next, unsure: {type: 'digit', from: state.conversation, label: destination, lapsesAt}};
}

/** Settles a switch by Alt and a digit at the next input. `name` is undefined for text. */
export function afterSwitchByDigit(state: UiState, name: string | undefined, {now}: ScreenInput): UiState {
	const {unsure} = state;
	if (unsure?.type !== 'digit' || unsure.lapsesAt === null) return state;
	if (now >= unsure.lapsesAt) return {...state, unsure: null};
	return /^alt\+\d$/.test(name ?? '') ? state : {...state, unsure: {...unsure, lapsesAt: null}};
}

/**
 * Marks text that is typed while the destination is unsure, so that it still needs a confirmation if the user
 * returns to it later.
 */
export const withDoubtIfUnsure = (line: Line, state: UiState): Line =>
	state.unsure === null ? line : {...line, doubt: 'misplaced'};

/**
 * Ends the doubt about the destination once the user corrects or clears a refused line, since they have then
 * seen the refusal.
 */
export function afterNamedKey(before: UiState, state: UiState): UiState {
	const hasSeen =
		before.unsure?.type === 'refused' &&
		current(before).line.lastEdit === 'refused' &&
		state.conversation === before.conversation &&
		current(state).line.lastEdit !== 'refused';
	return hasSeen ? {...state, unsure: null} : state;
}

/**
 * Closes a question about a message, because the user has gone on with `text`, which the input line is to
 * take. A message continues on a new line. A command cannot, so the questioned line then moves to the
 * history.
 */
export function withoutQuestion(state: InMode<'dialog'>, text: string, input: ScreenInput): UiState {
	const next: UiState = {
		...leaveMode(state),
		unsure: state.unsure ?? {type: 'unanswered'},
	};
	const tell = (told: UiState, more = '') =>
		withNotice(told, `not answered: ${state.mode.title}${more}`, input, {kind: 'answer'});
	if (state.mode.onConfirm.type !== 'submit') return tell(next);
	const {line} = current(state);
	if (line.text.length >= maxDraftLength || [line.text, text].some(each => each.startsWith('/')))
		return tell(withLineInHistory(next), ' The line is in the history, under ↑.');
	return withCurrent(next, {line: edits.newline({...line, cursor: line.text.length})});
}
