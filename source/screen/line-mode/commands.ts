/** The commands that line mode offers, and how a line is told to be one. */
import {idLimitOf, type ScreenInput} from '../cluster-view.ts';
import {wholeNumber} from '../slash-commands/arguments.ts';
import {messageCommands} from '../slash-commands/messages.ts';
import {
	commandOf,
	nameOf,
	type ParsedInput,
	parseInput,
	refusalOfRole,
	type SlashName,
	slashNames,
	usageOf,
} from '../slash-commands/slash-commands.ts';
import {notifyLevels} from '../state.ts';
import type {TypedLine} from './draft.ts';

/** The commands of the table that need neither a pane nor a key. The reducer runs them for both screens. */
const sharedNames: ReadonlySet<SlashName> = new Set([
	...(['help', 'quit', 'status', 'nick', 'me', 'who', 'members', 'away', 'resend', 'cancel'] as const),
	...(['join', 'part', 'msg', 'topic', 'list', 'reply', 'edit', 'delete', 'react'] as const),
	...(['ignore', 'unignore', 'set', 'invite', 'search', 'mention', 'thread'] as const),
]);
const sharedCommands = slashNames.filter(name => sharedNames.has(name));

/** The commands that take the place of the TUI's scrolling and dialogs. Each takes one number. */
const ownCommands = {
	history: {argument: 'count', example: 50, description: 'print your last private messages'},
	send: {argument: 'number', example: 1, description: 'send lines that were held back'},
	drop: {argument: 'number', example: 1, description: 'discard lines that were held back'},
} as const;
type OwnName = keyof typeof ownCommands;
const ownNames = Object.keys(ownCommands) as readonly OwnName[];

export type ParsedLine =
	| ParsedInput
	/** See `TypedLine.hasStrayKey`. */
	| {readonly type: 'garbled'}
	/** One of `ownCommands` with a wrong argument. */
	| {readonly type: 'misused'; readonly reason: string}
	/** `isForced` is set by a trailing `!`. */
	/** Prints the next unread messages, or with `isClearing`, counts all as read. */
	| {readonly type: 'unread'; readonly isClearing: boolean}
	| {readonly type: 'own'; readonly name: OwnName; readonly number: number; readonly isForced: boolean};

/** Resolves a word without its slash. A single letter, as in `/h`, is left to the shared commands. */
const ownNameOf = (word: string): OwnName | undefined =>
	ownNames.find(name => word.length > 1 && name.startsWith(word.toLowerCase()));

/**
 * Parses a line that is none of `ownCommands`. `/s` is short for /status, although /send and /set start like
 * it.
 */
const parseShared = (text: string, idLimit: number): ParsedInput =>
	parseInput(text.replace(/^\/s(?!\S)/i, '/status'), idLimit, sharedCommands);

const usageOfOwn = (name: OwnName): string => `/${name} <${ownCommands[name].argument}>`;
const describeOwn = (name: OwnName): string => `${usageOfOwn(name)}: ${ownCommands[name].description}`;

/** `/un` is left to /unignore. */
const isUnread = (word: string): boolean => word.length > 2 && 'unread'.startsWith(word.toLowerCase());
const unreadHelp = '/unread [clear]: print the next messages that you have missed, or count them all as read';

/** The other settings concern only the TUI. */
export const settingHelp = `/set notify [${notifyLevels.join('|')}]: which messages of this conversation ring the bell`;

/**
 * Returns the answer to /help, or undefined if `topic` is a command of the table, which the reducer
 * describes.
 */
export function helpLines(topic = ''): readonly string[] | undefined {
	const own = ownNameOf(topic.replace(/^\//, ''));
	if (own !== undefined) return [describeOwn(own)];
	if (isUnread(topic.replace(/^\//, ''))) return [unreadHelp];
	if (nameOf(topic) === 'set') return [settingHelp];
	if (nameOf(topic) !== undefined) return undefined;
	return [
		...sharedCommands.map(name =>
			name === 'set' ? settingHelp : `${usageOf(name)}: ${commandOf(name).description}`,
		),
		unreadHelp,
		...ownNames.map(describeOwn),
		'// begins a message that starts with a slash',
	];
}

/**
 * Parses a line. One that starts with a blank or was pasted counts as text, about which the reducer may ask.
 */
export function parseTypedLine(
	{text, isPasted, hasStrayKey}: TypedLine,
	{monitor, info}: ScreenInput,
): ParsedLine {
	if (hasStrayKey) return {type: 'garbled'};
	if (isPasted) return {type: 'text', text};
	const [, word = '', rest = ''] = /^\/(\S+)(.*)/s.exec(text) ?? [];
	if (isUnread(word))
		return /^(?:clear)?$/i.test(rest.trim())
			? {type: 'unread', isClearing: rest.trim() !== ''}
			: {type: 'misused', reason: unreadHelp};
	const own = ownNameOf(word);
	if (own !== undefined) return parseOwn(own, rest.trim());
	const parsed = parseShared(text, idLimitOf(monitor));
	if (parsed.type !== 'command' || sharedCommands.includes(parsed.name)) return parsed;
	const inTui = `/${parsed.name} is only available in the TUI; /help lists the line mode commands`;
	return {type: 'wrong', reason: refusalOfRole(parsed.name, info) ?? inTui};
}

function parseOwn(name: OwnName, rest: string): ParsedLine {
	const {expected, parse} = wholeNumber();
	const number = parse(rest.replace(/\s*!$/, ''));
	if (number !== undefined) return {type: 'own', name, number, isForced: rest.endsWith('!')};
	const {argument, example} = ownCommands[name];
	return {
		// `/send bob` is an attempt at a private message.
		type: name === 'send' && /^[^\d#!]/.test(rest) ? 'wrong' : 'misused',
		reason: `${usageOfOwn(name)}: ${argument} must be ${expected}, as in /${name} ${example}`,
	};
}

/**
 * Returns the shared command that a line is, if any. It needs no chat, since no shared command names a
 * replica.
 */
export function sharedCommandOf({text, isPasted, hasStrayKey}: TypedLine): SlashName | undefined {
	const parsed = isPasted || hasStrayKey ? undefined : parseShared(text, 0);
	return parsed?.type === 'command' ? parsed.name : undefined;
}

/** Whether a command names a message by its number, or means the user's last one. */
export const refersToMessage = (name: SlashName | undefined): boolean =>
	name !== undefined && name in messageCommands;
