/**
 * Everything that line mode does differently from the TUI, as a wrapper around the reducer, which does not know of it.
 * Line mode prints all conversations in one stream, has no keys, and can neither draw a dialog nor take back its output.
 */

import {findOriginal} from '../../chat/client/message-history.ts';
import {labelOf} from '../../chat/client/names.ts';
import {describeDenial} from '../../chat/protocol/event-text.ts';
import {isGroup} from '../../chat/state/group-names.ts';
import {isPrivate, mainRoom} from '../../chat/state/rooms.ts';
import type {ChatMessage} from '../../chat/state/types.ts';
import {safeLine} from '../../common/safe-text.ts';
import {opensConversation} from '../attention.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, labelFrom, spacedLabel} from '../conversations.ts';
import {emptyLine} from '../line-editor.ts';
import {describeRenames} from '../panes/participants.ts';
import {describeChat} from '../slash-commands/chat.ts';
import {moreRoomsHint} from '../slash-commands/rooms.ts';
import {exampleOf, isIndentedCommand, type ParsedInput, usageOf} from '../slash-commands.ts';
import {
	current,
	type DialogState,
	initialUiState,
	joinedRooms,
	leaveMode,
	newConversation,
	type UiEvent,
	type UiState,
	type UpdateResult,
} from '../state.ts';
import {switchingHint} from '../update/conversations.ts';
import {andThen, withLine} from '../update/results.ts';
import {markNameOf} from '../update/unread.ts';
import {update} from '../update/update.ts';
import {helpLines, type ParsedLine, refersToMessage, settingHelp} from './commands.ts';
import type {TypedLine} from './draft.ts';

/** The result of an event or a line. */
export type LineResult = UpdateResult & {
	/** The lines to print. */
	readonly output: readonly string[];
	/**
	 * The line's effect on those behind it. `chosen`: it has selected their conversation. `doubtful`: the person may
	 * have expected that, but it has not.
	 */
	readonly destination?: 'chosen' | 'doubtful';
	/** The line to hold back, in the form in which /send enters it. `action` names what that does, if not sending. */
	readonly held?: {readonly line: TypedLine; readonly action?: string};
};

export type LineInput = ScreenInput & {
	/** The groups of which a message was printed, and with it their names; see `markNameOf`. */
	readonly printedGroups: ReadonlySet<string | null>;
};

type Command = Extract<ParsedInput, {type: 'command'}>;

/** Line mode has no unread counts, so no message was missed, and the very first one can ring the bell. */
export const initialLineState = (nick: string): UiState => ({
	...initialUiState({nick, view: 'chat', theme: 'mono'}),
	missedThrough: 0,
});

/** Whether line mode prints a message. The user's own one confirms that it was sent, wherever it went. */
export const isPrinted = (
	message: ChatMessage,
	conversation: string,
	state: UiState,
	{info}: ScreenInput,
): boolean =>
	opensConversation(message, state) ||
	state.conversations.some(({name}) => name === conversation) ||
	message.client === info.client;

/** Names a conversation as the destination of a line. */
export function describeDestination(conversation: string, {client}: ScreenInput): string {
	const label = spacedLabel(labelOf(conversation, client));
	return conversation.startsWith('@') ? `${label.slice(1)}, privately` : label;
}

const describeNextLine = ({conversation}: UiState, input: ScreenInput): string =>
	`the next line goes to ${describeDestination(conversation, input)}`;

/** Runs the reducer without the rooms that other devices have joined, which are not printed here. */
const reduce = (state: UiState, event: UiEvent, input: ScreenInput): UpdateResult =>
	update(state, event, {...input, client: {...input.client, readMarks: noReadMarks}});
const noReadMarks: ScreenInput['client']['readMarks'] = [];

/** Turns the notices and the toast into output, and closes the conversations that only a list would show. */
function withOutput({state, effects}: UpdateResult): LineResult {
	const texts = [...state.notices, ...(state.toast ? [state.toast] : [])].map(({text}) => text);
	const conversations = state.conversations.filter(({isJoined}) => isJoined);
	return {
		state: withLine({...state, conversations, notices: [], toast: null}, emptyLine),
		effects,
		output: [...new Set(texts)]
			.filter(text => text !== switchingHint)
			.map(text => text.replace(moreRoomsHint, '')),
	};
}

/** Handles an event that is not a line. */
export function onEvent(state: UiState, event: UiEvent, input: ScreenInput): LineResult {
	const result = withOutput(reduce(state, event, input));
	if (event.type !== 'storeUpdate') return result;
	// The TUI rewrites its notices about people and incidents in place. Of all that, only new nicks are printed.
	const people = result.state.people === state.people ? [] : (state.people ?? []);
	const renames = describeRenames(people, result.state);
	return {...result, output: renames === '' ? [] : [renames]};
}

/** Handles an entered line. A message that it names must have been loaded. */
export function onLine(
	state: UiState,
	line: TypedLine,
	parsed: Exclude<ParsedLine, {type: 'own'}>,
	input: LineInput,
): LineResult {
	if (parsed.type === 'garbled') {
		const reason = 'the line has a control character, as from an arrow key; edit with Backspace or Ctrl+U';
		const held = line.text.trim() === '' ? undefined : {line: {...line, hasStrayKey: false}};
		return {...refuse(state, `not sent: ${reason}`), ...(held && {held})};
	}

	if (parsed.type === 'wrong') return refuse(state, parsed.reason);
	if (parsed.type === 'text') return enter(state, line, input);
	// The reducer would resolve an abbreviation among all of the TUI's commands.
	const spelled = {...line, text: line.text.replace(/^[^\s!]+/, `/${parsed.name}`)};
	return onCommand(state, spelled, parsed, input);
}

const answer = (state: UiState, ...output: readonly string[]): LineResult => ({state, effects: [], output});
const refuse = (state: UiState, reason: string): LineResult => ({
	...answer(state, reason),
	destination: 'doubtful',
});

const enterKey: UiEvent = {type: 'key', key: {name: 'enter'}};

/** Puts a whole line into the reducer's input line and presses Enter. A question holds the line back. */
function enter(state: UiState, line: TypedLine, input: ScreenInput): LineResult {
	const {text, isPasted = false, isConfirmed} = line;
	let result = reduce(withLine(state, {...emptyLine, text, cursor: text.length, isPasted}), enterKey, input);
	if (isConfirmed)
		result = andThen(result, asked =>
			asked.mode.type === 'dialog'
				? reduce({...asked, mode: {...asked.mode, selectedButton: 'confirm'}}, enterKey, input)
				: {state: asked, effects: []},
		);
	const {mode, toast} = result.state;
	if (mode.type === 'dialog') return withQuestion(leaveMode(state), mode, line);
	return toast?.isError ? refuse(state, toast.text) : withOutput(result);
}

function withQuestion(state: UiState, dialog: DialogState, line: TypedLine): LineResult {
	const {title, lines, confirmLabel, onConfirm} = dialog;
	// A line that turns out to be a command must pass through `onCommand` like a typed one.
	const isCommand =
		onConfirm.type === 'submit' &&
		onConfirm.as === 'command' &&
		(line.isPasted || isIndentedCommand(line.text));
	const next = isCommand
		? {text: line.text.trimStart(), begunAtMs: line.begunAtMs}
		: {...line, isConfirmed: true};
	const question = [title, ...lines.map(each => (/[.?!]$/.test(each) ? each : `${each}.`))].join(' ');
	return {...refuse(state, `not sent: ${question}`), held: {line: next, action: confirmLabel ?? 'send'}};
}

function onCommand(state: UiState, line: TypedLine, command: Command, input: LineInput): LineResult {
	const {name, values} = command;
	if (refersToMessage(name)) return onReference(state, line, command, input);
	switch (name) {
		case 'help': {
			const lines = helpLines(values.texts.command);
			return lines ? answer(state, ...lines) : enter(state, line, input);
		}
		// Line mode has no monitor, and no label that shows the conversation.
		case 'status': {
			const advice = input.info.isMember ? [] : [`for all replicas ${input.info.monitorAdvice}`];
			return answer(state, [describeChat(input), describeNextLine(state, input), ...advice].join('; '));
		}
		case 'set':
			return values.texts.setting === 'notify'
				? withoutDoubt(enter(state, line, input))
				: answer(state, `line mode has one setting, ${settingHelp}`);
		case 'join':
			return withPlace(enter(state, line, input));
		case 'msg':
			return onPrivateMessage(state, line, command, input);
		// The fate of a message is printed wherever the user is, and no list suggests another place than #main.
		case 'part': {
			const result = enter(state, line, {...input, client: {...input.client, pending: []}});
			return result.destination
				? result
				: withPlace({...result, state: {...result.state, conversation: mainRoom}});
		}
		// The new nick is announced a moment later.
		case 'nick': {
			const result = enter(state, line, input);
			return result.destination ? withoutDoubt(result) : {...result, output: []};
		}
		case 'cancel': {
			const result = enter(state, line, input);
			return result.destination ? withoutDoubt(result) : {...result, output: ['cancelled']};
		}
		default: {
			const result = enter(state, line, input);
			return result.held ? result : withoutDoubt(result);
		}
	}
}

/** For a command that nobody expects to change the conversation. */
const withoutDoubt = ({destination: _, ...result}: LineResult): LineResult => result;

/** Says where a line that was not refused has taken the user. */
function withPlace(result: LineResult): LineResult {
	if (result.destination) return result;
	const {conversation} = result.state;
	const label = spacedLabel(current(result.state).label);
	const place = conversation.startsWith('@') ? `to ${label.slice(1)}, privately` : `in ${label}`;
	const line = `writing ${place}; showing ${joinedRooms(result.state).join(' ')}`;
	return {...result, output: [line, ...result.output], destination: 'chosen'};
}

/** Returns to the conversations of `before`. */
const withoutMove = (result: LineResult, {conversation, conversations}: UiState): LineResult => ({
	...result,
	state: {...result.state, conversation, conversations},
});

function onPrivateMessage(
	state: UiState,
	line: TypedLine,
	{values}: Command,
	input: ScreenInput,
): LineResult {
	const result = enter(state, line, input);
	if (result.destination || values.texts.text === undefined) return withPlace(result);
	// Switching to a room would publish the next line of a private conversation.
	if (result.state.conversation.startsWith('#')) return withoutMove(result, state);
	return result.state.conversation === state.conversation
		? {...result, destination: 'chosen'}
		: withPlace(result);
}

/**
 * Runs a command about a message in that message's conversation, since all are printed together. What it sends thus
 * names that conversation, and stays in it if a restore turns it into an ordinary message.
 */
function onReference(state: UiState, line: TypedLine, command: Command, input: LineInput): LineResult {
	const {name, values} = command;
	const position = values.numbers.number;
	const hasText = name === 'reply' || name === 'edit';
	if (hasText && values.texts.text === undefined)
		return refuse(state, `${usageOf(name)}: text is missing, as in ${exampleOf(name)}`);
	const original = position === undefined ? undefined : findOriginal(input.client, position);
	const conversation = original ? conversationOf(original, state) : state.conversation;
	if (conversation === null) return refuse(state, `not sent: ${describeDenial('messageUnknown')}`);
	const isElsewhere = original && conversation !== state.conversation;
	// A wrong number must not take a text out of a private conversation, nor to a group that the user has not seen.
	const isUnseen = original && isGroup(original) && !input.printedGroups.has(markNameOf(original, state));
	if (isElsewhere && hasText && (isUnseen || state.conversation.startsWith('@'))) {
		const label = labelFrom(original, conversation, input.client);
		const opener = isPrivate(original) ? `/msg ${label.slice(1)}` : `/join ${label}`;
		return refuse(state, `not sent: #${position} is in another conversation; ${opener} opens it`);
	}

	const there = {...state, conversation, conversations: [newConversation(conversation)]};
	const result = withoutMove(enter(there, line, input), state);
	if (name === 'delete' && result.held && original) return answer(state, describeDeletion(original));
	if (!hasText) return withoutDoubt(result);
	if (result.destination) return result.held ? result : refuse(state, `not sent: ${result.output[0]}`);
	if (!isElsewhere || !isPrivate(original)) return result;
	const subject = `${name === 'reply' ? 'a reply to' : 'an edit of'} #${position}`;
	const warning = `${subject} is private, but ${describeNextLine(state, input)}`;
	return {...result, output: [...result.output, warning], destination: 'doubtful'};
}

/** A screen reader does not speak the mark itself. */
const describeDeletion = ({position, text}: ChatMessage): string =>
	`not deleted yet: /delete ${position}! (with the exclamation mark) deletes your message "${safeLine(text)}"`;
