/**
 * Everything that line mode does differently from the TUI, as a wrapper around the reducer, which does not
 * know of it. Line mode prints all conversations in one stream, has no keys, and can neither draw a dialog
 * nor take back its output.
 */

import {findOriginal} from '../../chat/client/store/message-history.ts';
import {labelOf} from '../../chat/model/people/names.ts';
import {describeDenial} from '../../chat/model/protocol/event-text.ts';
import {isGroup} from '../../chat/model/state/group-names.ts';
import {isPrivate, mainRoom} from '../../chat/model/state/rooms.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {opensConversation} from '../attention.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, labelFrom, roomLines, spacedLabel} from '../conversations.ts';
import {emptyLine} from '../line-editor.ts';
import {describeRenames} from '../panes/participants.ts';
import {parseQuery} from '../search-results.ts';
import {describeChat} from '../slash-commands/chat.ts';
import {exampleOf, type ParsedInput, usageOf} from '../slash-commands/slash-commands.ts';
import {
	current,
	initialUiState,
	joinedRooms,
	newConversation,
	type UiState,
	type UpdateResult,
} from '../state.ts';
import type {UiEvent} from '../ui-events.ts';
import {showConversation} from '../update/conversations.ts';
import {findPrivateCommand, startsPrivately} from '../update/doubts.ts';
import {withLine} from '../update/results.ts';
import {submit, submitConfirmed} from '../update/submit.ts';
import {markNameOf} from '../update/unread.ts';
import {withRefusedLine} from '../update/unsure-destination.ts';
import {update} from '../update/update.ts';
import {
	helpLines,
	type ParsedLine,
	parseTypedLine,
	refersToMessage,
	settingHelp,
	sharedCommandOf,
} from './commands.ts';
import type {TypedLine} from './draft.ts';
import {openerOf} from './held-advice.ts';
import type {TypedIn} from './held-lines.ts';

/** The result of an event or a line. */
export type LineResult = UpdateResult & {
	/** The lines to print. */
	readonly output: readonly string[];
	/** Set if the line has chosen the conversation of those behind it. */
	readonly hasMoved?: true;
	/** The other conversation that the line's message has gone to, if any. */
	readonly aside?: string;
	readonly held?: Held;
	readonly listing?: Listing;
};

/** Messages that a line asks for, and that have to be read from the log. */
export type Listing =
	| {readonly type: 'private'; readonly count: number}
	| {readonly type: 'room'; readonly room: string}
	| {readonly type: 'mentions'}
	| {readonly type: 'unread'; readonly isClearing: boolean}
	| {readonly type: 'search'; readonly query: string};

/** A line to hold back. */
export type Held = {
	/** The line in the form in which /send enters it. */
	readonly line: TypedLine;
	readonly destination: TypedIn;
	/** Describes the effect of /send, if it does not simply send the line. */
	readonly action?: string;
	/** Set if the line is held only because the destination is unsure. */
	readonly isFollower?: true;
};

export type LineInput = ScreenInput & {
	/** The groups of which a message was printed, and with it their names; see `markNameOf`. */
	readonly printedGroups: ReadonlySet<string | null>;
	/** The `aside` of the user's last message, unless they have moved since. */
	readonly aside?: string | undefined;
};

type Command = Extract<ParsedInput, {type: 'command'}>;

/**
 * Returns line mode's first state. `Backlog` counts the missed messages, so the reducer starts as if its
 * first load were over, and the very first new message can ring the bell.
 */
export const initialLineState = (
	nick: string,
	rooms: readonly string[] = [],
	notifyLevels: UiState['notifyLevels'] = new Map(),
): UiState => ({
	...initialUiState({
		nick,
		view: 'chat',
		theme: 'mono',
		notifyLevels,
		conversations: [...new Set([mainRoom, ...rooms])].map(newConversation),
	}),
	firstLoad: {missedThrough: 0, isReturningUser: false},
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

export const describeNextLine = ({conversation, unsure}: UiState, input: ScreenInput): string =>
	unsure === null
		? `the next line goes to ${describeDestination(conversation, input)}`
		: 'text is held back until you choose a conversation with /msg NICK or /join #ROOM';

const noReadMarks: ScreenInput['client']['readMarks'] = [];

/** Turns the notices and the toast into output, and closes the conversations that only a list would show. */
function withOutput({state, effects}: UpdateResult): LineResult {
	const texts = [...state.notices, ...(state.toast ? [state.toast] : [])].map(({text}) => text);
	const conversations = state.conversations.filter(({isJoined}) => isJoined);
	return {
		state: withLine({...state, conversations, notices: [], toast: null}, emptyLine),
		effects,
		output: [...new Set(texts)],
	};
}

export function onEvent(state: UiState, event: UiEvent, input: ScreenInput): LineResult {
	// A program may be reading the output of --read-only, so that does not follow the rooms of other windows.
	const readMarks = input.info.isReadOnly ? noReadMarks : input.client.readMarks;
	const result = withOutput(update(state, event, {...input, client: {...input.client, readMarks}}));
	if (event.type !== 'storeUpdate') return result;
	// The TUI rewrites its notices about people and incidents in place. Of all that, only new nicks are
	// printed.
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
	if (parsed.type === 'misused') return answer(state, parsed.reason);
	if (parsed.type === 'unread') return {...answer(state), listing: parsed};
	if (state.unsure !== null && needsDestination(line, parsed, input)) {
		const held = {
			line: {...line, hasStrayKey: false},
			destination: destinationOf(state),
			isFollower: true,
		} as const;
		return {...answer(state), held};
	}

	if (parsed.type === 'garbled') {
		const reason =
			'not sent: the line has a control character, as from an arrow key; edit with Backspace or Ctrl+U';
		if (line.text.trim() === '') return answer(state, reason);
		const next = mayHidePrivateCommand(line.text) ? withUnsureDestination(state) : state;
		return {
			...answer(next, reason),
			held: {line: {...line, hasStrayKey: false}, destination: destinationOf(next)},
		};
	}

	if (parsed.type === 'command') return onCommand(state, line, parsed, input);
	return line.text.trim() === '' ? answer(state) : enter(state, line, parsed, input);
}

export const destinationOf = ({conversation, unsure}: UiState): TypedIn => ({
	conversation,
	isUnsure: unsure !== null,
});

const originalOf = ({values: {numbers}}: Command, {client}: ScreenInput) =>
	numbers.number === undefined ? undefined : findOriginal(client, numbers.number);

/**
 * Whether a line has a text that depends on the current conversation. The number of a public message does not
 * count as a destination, because it may be mistyped.
 */
function needsDestination(
	line: TypedLine,
	parsed: ParsedInput | {type: 'garbled'},
	input: ScreenInput,
): boolean {
	if (parsed.type !== 'command') return parsed.type !== 'wrong' && line.text.trim() !== '';
	if (parsed.name === 'invite') return true;
	if (parsed.name === 'msg' || parsed.values.texts.text === undefined) return false;
	const original = originalOf(parsed, input);
	return original ? !isPrivate(original) : parsed.values.numbers.number === undefined;
}

const answer = (state: UiState, ...output: readonly string[]): LineResult => ({state, effects: [], output});

const withUnsureDestination = (state: UiState): UiState => ({...state, unsure: {type: 'refused'}});

/** Whether a stray key may have spoiled a private command, or the name or number in one. */
function mayHidePrivateCommand(text: string): boolean {
	const name = sharedCommandOf({text});
	if (name === undefined) return text.normalize('NFKC').includes('/');
	return name === 'msg' || refersToMessage(name) || /@|\S.*\//s.test(text.normalize('NFKC'));
}

/**
 * Records that a question has held a line back. The lines behind it wait too if it may lead to a private
 * conversation.
 */
function withQuestionedLine(state: UiState, {text}: TypedLine, input: ScreenInput): UiState {
	const parsed = parseTypedLine({text: text.trimStart()}, input);
	if (findPrivateCommand(text) !== undefined) return withUnsureDestination(state);
	return parsed.type === 'command' || parsed.type === 'wrong'
		? withRefusedLine(state, text, parsed, input)
		: state;
}

/** Refuses a line, and holds it back whole if it may have a private text. */
function refuse(
	state: UiState,
	line: TypedLine,
	parsed: ParsedInput,
	reason: string,
	input: ScreenInput,
): LineResult {
	const original = parsed.type === 'command' ? originalOf(parsed, input) : undefined;
	const next = withRefusedLine(state, line.text, parsed, input);
	// A single word behind a mistyped command is a name.
	const words = /^\/(?:msg|query|dm)[^\s]/i.test(line.text) ? 2 : 3;
	const hasText =
		parsed.type === 'command'
			? parsed.values.texts.text !== undefined
			: line.text.trim().split(/\s+/).length >= words;
	const destination = destinationOf(next);
	const isPublic = !destination.isUnsure && destination.conversation.startsWith('#');
	if (!hasText || (isPublic && !original)) return answer(next, reason);
	// A command that names no existing conversation would only be refused again, so it can be sent only as a
	// text.
	const canRun = parsed.type === 'command' && (next.unsure === state.unsure || original);
	if (canRun)
		return {
			...answer(next, reason),
			held: {line, destination, action: 'tries it again, once that is resolved'},
		};
	return {
		...answer(next, reason, 'it is kept as plain text, and will not run as a command'),
		held: {line: {text: `/${line.text}`, isConfirmed: true}, destination},
	};
}

type Entry = {
	/** The state in which the line runs, if that differs from the one that it leaves if it does not. */
	readonly from?: UiState;
	/** Adapts the result of a line that has run. */
	readonly onDone?: (result: LineResult) => LineResult;
};

/** Submits a line. A question holds it back. */
function enter(
	state: UiState,
	line: TypedLine,
	parsed: ParsedInput,
	input: ScreenInput,
	{from = state, onDone = result => result}: Entry = {},
): LineResult {
	const {text, isPasted = false, isConfirmed} = line;
	const entered = withLine(from, {...emptyLine, text, cursor: text.length, isPasted});
	const result = (isConfirmed ? submitConfirmed : submit)(entered, parsed, input);
	const {outcome} = result;
	if (outcome.type === 'done') return onDone(withOutput(result));
	if (outcome.type === 'refused') return refuse(state, line, parsed, outcome.reason, input);
	const {title, lines, confirmLabel, onConfirm} = outcome.question;
	const as = onConfirm.type === 'submit' ? onConfirm.as : undefined;
	const question = [title, ...lines.map(each => (/[.?!]$/.test(each) ? each : `${each}.`))].join(' ');
	const held: Held = {
		// A line that turns out to be a command must pass through `onCommand` like a typed one.
		line:
			as === 'command' && parsed.type === 'text' ? {text: text.trimStart()} : {...line, isConfirmed: true},
		destination: destinationOf(
			as === 'message' && startsPrivately(text) ? withUnsureDestination(state) : state,
		),
		action: `answers "${confirmLabel}"`,
	};
	return {...answer(withQuestionedLine(state, line, input), `not sent: ${question}`), held};
}

function onCommand(state: UiState, line: TypedLine, command: Command, input: LineInput): LineResult {
	const {name, values} = command;
	const run = (onDone?: Entry['onDone'], given: ScreenInput = input) =>
		enter(state, line, command, given, onDone && {onDone});
	if (refersToMessage(name)) return onReference(state, line, command, input);
	switch (name) {
		case 'help': {
			const lines = helpLines(values.texts.command);
			return lines ? answer(state, ...lines) : run();
		}
		// Line mode has no monitor, and no label that shows the conversation.
		case 'status': {
			const advice = input.info.isMember ? [] : [`for all replicas ${input.info.monitorAdvice}`];
			return answer(state, [describeChat(input), describeNextLine(state, input), ...advice].join('; '));
		}
		case 'list':
			return answer(state, ...roomLines(input.client));
		case 'set':
			return values.texts.setting === 'notify'
				? run()
				: answer(state, `line mode has one setting, ${settingHelp}`);
		case 'join':
			return run(result => ({
				...withDestinationShown(result),
				listing: {type: 'room', room: result.state.conversation},
			}));
		case 'invite':
			return state.conversation.startsWith('@') ? run(withDestinationShown) : run();
		case 'mention':
			return {...answer(state), listing: {type: 'mentions'}};
		case 'search':
		case 'thread': {
			const query = name === 'thread' ? `thread:${values.numbers.number}` : (values.texts.words ?? '');
			return parseQuery(query, state.conversation)?.period
				? {...answer(state), listing: {type: 'search', query}}
				: answer(
						state,
						`${usageOf('search')}: give words, or a date in local time, as in /search release after:2026-03-31`,
					);
		}
		case 'msg':
			if (values.texts.text === undefined) return run(withDestinationShown);
			// Switching to a room would publish the next line of a private conversation.
			return run(result =>
				(result.state.conversation.startsWith('#') ? withoutMove : withMove)(result, state),
			);
		// The TUI refuses to close a conversation with undelivered messages, because it shows their results only
		// there. Line mode prints all results, so it hides those messages from the check. It then goes to #main.
		case 'part':
			return run(
				result => withDestinationShown({...result, state: {...result.state, conversation: mainRoom}}),
				{
					...input,
					client: {...input.client, pending: []},
				},
			);
		// The new nick is announced a moment later.
		case 'nick':
			return run(result => ({...result, output: []}));
		case 'cancel':
			return run(result => ({...result, output: ['cancelled']}));
		default:
			return run();
	}
}

/** Says where a line has taken the user. */
function withDestinationShown(result: LineResult): LineResult {
	const {conversation} = result.state;
	const label = spacedLabel(current(result.state).label);
	const destination = conversation.startsWith('@') ? `to ${label.slice(1)}, privately` : `in ${label}`;
	const line = `writing ${destination}; showing ${joinedRooms(result.state).join(' ')}`;
	return {...result, output: [line, ...result.output], hasMoved: true};
}

/** Stays in the conversation that a text has gone to, and says so if that is news. */
const withMove = (result: LineResult, {conversation, unsure}: UiState): LineResult =>
	result.state.conversation === conversation && unsure === null
		? {...result, hasMoved: true}
		: withDestinationShown(result);

/** Returns to the conversation of `before`. */
const withoutMove = (
	result: LineResult,
	{conversation, conversations, roomChanges, unsure}: UiState,
): LineResult => ({
	...result,
	state: {...result.state, conversation, conversations, roomChanges, unsure},
	...(result.state.conversation !== conversation && {aside: result.state.conversation}),
});

/**
 * Runs a command about a message in that message's conversation, since all are printed together. What it
 * sends thus names that conversation, and stays in it if a restore turns it into an ordinary message. A text
 * for a private conversation also takes the user there.
 */
function onReference(state: UiState, line: TypedLine, command: Command, input: LineInput): LineResult {
	const {name, values} = command;
	const refusal = (reason: string) => refuse(state, line, command, reason, input);
	const hasText = name === 'reply' || name === 'edit';
	if (hasText && values.texts.text === undefined)
		return refusal(`${usageOf(name)}: text is missing, as in ${exampleOf(name)}`);
	if (values.numbers.number === undefined && input.aside !== undefined)
		return refusal(`not sent: your last message went to ${input.aside}, so give /edit a number`);
	const original = originalOf(command, input);
	const conversation = original ? conversationOf(original, state) : state.conversation;
	if (conversation === null || (hasText && !original && values.numbers.number !== undefined))
		return refusal(`not sent: ${describeDenial('messageUnknown')}`);
	// A wrong number must not take a text out of a private conversation, nor to a group that the user has not
	// seen.
	const isUnseen = original && isGroup(original) && !input.printedGroups.has(markNameOf(original, state));
	if (conversation !== state.conversation && hasText && (isUnseen || state.conversation.startsWith('@'))) {
		const opener = openerOf(labelFrom(original!, conversation, input.client));
		return refusal(`not sent: #${original!.position} is in another conversation; ${opener} opens it`);
	}

	const from =
		conversation === state.conversation
			? {...state, unsure: null}
			: showConversation(state, conversation, input).state;
	const confirmed = line.isConfirmed
		? {...command, values: {...values, skipConfirmation: true as const}}
		: command;
	const onDone = (result: LineResult) =>
		(hasText && conversation.startsWith('@') ? withMove : withoutMove)(result, state);
	const result = enter(state, line, confirmed, input, {from, onDone});
	return name === 'delete' && result.held ? answer(state, describeDeletion(original!)) : result;
}

/**
 * Says how to confirm a deletion. The exclamation mark is spelled out, because a screen reader does not speak
 * it.
 */
const describeDeletion = ({position, text}: ChatMessage): string =>
	`not deleted yet: /delete ${position}! (with the exclamation mark) deletes your message "${safeLine(text)}"`;
