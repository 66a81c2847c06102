import {suggestion} from '../../common/text/suggestion.ts';
import {programName} from '../../program/program-name.ts';
import {
	hidesCluster,
	readOnlyText,
	type ScreenInput,
	type SessionInfo,
	type SessionRole,
} from '../cluster-view.ts';
import type {Completion} from '../modes.ts';
import type {UiState, UpdateResult} from '../state.ts';
import {openList} from '../update/display.ts';
import {showNotice, withEffects} from '../update/results.ts';
import {choice, replicaNumber} from './arguments.ts';
import {chatCommands} from './chat.ts';
import type {CommandContext, ParsedValues, SlashArgument, SlashCommand} from './command.ts';
import {displayCommands} from './display.ts';
import {faultCommands, networkCommands} from './faults.ts';
import {ignoringCommands} from './ignoring.ts';
import {messageCommands} from './messages.ts';
import {loadCommands, requestCommands} from './requests.ts';
import {roomCommands} from './rooms.ts';
import {paneCommands, searchCommands, viewCommands} from './views.ts';

const helpCommands = {
	help: {
		description: 'all commands and keys; or one command',
		arguments: [{name: 'command', isOptional: true, choices: commandChoices}],
		example: '/help join',
		aliases: ['keys'],
		keys: {panes: ['?', '/'], anywhere: ['ctrl+g']},
		hint: 'commands',
		run: ({state, input, texts}: CommandContext): UpdateResult => {
			const name = nameOf(texts.command);
			if (name === undefined) return withEffects(openList(state, 'menu'));
			return showNotice(state, describeCommand(name, input.info), input);
		},
	},
} as const satisfies Readonly<Record<string, SlashCommand>>;

/**
 * All slash commands. Their order breaks ties in completion. To add a command, add it to one of the tables in
 * `slash-commands/`.
 */
const slashCommands = {
	...faultCommands,
	...loadCommands,
	...viewCommands,
	...helpCommands,
	...networkCommands,
	...paneCommands,
	...searchCommands,
	...messageCommands,
	...chatCommands,
	...roomCommands,
	...requestCommands,
	...displayCommands,
	...ignoringCommands,
} as const satisfies Readonly<Record<string, SlashCommand>>;

export type SlashName = keyof typeof slashCommands;
export const slashNames = Object.keys(slashCommands) as readonly SlashName[];
/** Returns a command's definition; with `info`, as the help of that screen shows it. */
export function commandOf(name: SlashName, info?: SessionInfo): SlashCommand {
	const command: SlashCommand = slashCommands[name];
	return info && command.helpFor ? {...command, ...command.helpFor(info)} : command;
}

export const slashArgumentsOf = (name: SlashName): readonly SlashArgument[] =>
	commandOf(name).arguments ?? [];
export const exampleOf = (name: SlashName, info?: SessionInfo): string =>
	commandOf(name, info).example ?? `/${name}`;

export const faultGroup = 'Faults and load';

/** The sections of the help, in display order. */
const groups = {
	Chat: {...chatCommands, ...requestCommands},
	Messages: messageCommands,
	Rooms: {...roomCommands, ...ignoringCommands},
	Search: searchCommands,
	Screens: {...viewCommands, ...paneCommands},
	[faultGroup]: {...faultCommands, ...networkCommands, ...loadCommands},
	General: {...helpCommands, ...displayCommands},
};

export const commandGroups = Object.entries(groups).map(
	([group, commands]) => [group, Object.keys(commands) as readonly SlashName[]] as const,
);

/**
 * Returns why a command is not for this user, or null if it is. Such a command is both hidden and refused.
 */
export function refusalOfRole(name: SlashName, role: SessionRole): string | null {
	const {isForOperators, isAboutCluster} = commandOf(name);
	if (role.browser?.hasCommand(name) === false) return 'not available on this page';
	if (isForOperators && role.isMember) return 'only operators of the chat can do that';
	return isAboutCluster && hidesCluster(role)
		? `not part of the chat: run ${programName} monitor in a shell`
		: null;
}

/** Whether a command is offered to this user at all, given their role and --read-only. */
export const isOffered = (name: SlashName, info: SessionInfo): boolean =>
	refusalOfRole(name, info) === null && !(commandOf(name).isWrite && info.isReadOnly);

export const offeredCommands = (info: SessionInfo): readonly SlashName[] =>
	slashNames.filter(name => isOffered(name, info));

function commandChoices(_: UiState, {info}: ScreenInput): readonly Completion[] {
	return offeredCommands(info).map(name => choice(name, commandOf(name, info).description));
}

/**
 * Returns the commands that `word` could refer to. An exact name or alias matches even if the command is
 * unavailable, so that the user can be told why. A prefix matches only `offered` commands, by name or else by
 * alias. A command that takes any text is never chosen by what may be a guess at /msg.
 */
export function commandsMatching(word: string, offered: readonly SlashName[]): readonly SlashName[] {
	const exact = nameOf(word);
	if (exact !== undefined) return [exact];
	const byName = offered.filter(name => distanceToName(word, name) === 1);
	const names = byName.length > 0 ? byName : offered.filter(name => distanceToName(word, name) === 2);
	return names.length === 1 && takesText(names[0]!) && mayGuessAtMsg(word) ? [] : names;
}

const takesText = (name: SlashName): boolean => slashArgumentsOf(name).at(-1)?.rest === 'text';

/** The commands with which people who know other chats try to write to somebody. */
const guessesAtMsg = ['dm', 'pm', 'say', 'tell', 'to', 'whisper'];

/**
 * Whether `word` begins such a command, as in `/to bob TEXT` or `/sa bob TEXT`, which must not run /topic or
 * /save.
 */
function mayGuessAtMsg(word: string): boolean {
	const typed = word.replace(/^\//, '').toLowerCase();
	return guessesAtMsg.some(name => name.startsWith(typed));
}

/** Resolves a command name or alias, with or without the leading slash. */
export function nameOf(text = ''): SlashName | undefined {
	const word = text.replace(/^\//, '').toLowerCase();
	return (
		slashNames.find(name => name === word) ?? slashNames.find(name => commandOf(name).aliases?.includes(word))
	);
}

/** Ranks `word` against a command: 0 exact, 1 name prefix, 2 alias prefix, 3 substring, Infinity no match. */
export function distanceToName(word: string, name: SlashName): number {
	const typed = word.replace(/^\//, '').toLowerCase();
	const names: readonly string[] = [name, ...(commandOf(name).aliases ?? [])];
	if (names.includes(typed)) return 0;
	if (name.startsWith(typed)) return 1;
	if (names.some(each => each.startsWith(typed))) return 2;
	return names.some(each => each.includes(typed)) ? 3 : Number.POSITIVE_INFINITY;
}

/** Returns a command's syntax, such as `/kill [replicas]` or `/goto <number>`. */
export const usageOf = (name: SlashName, info?: SessionInfo): string =>
	[
		`/${name}`,
		...(commandOf(name, info).arguments ?? []).map(each =>
			each.isOptional ? `[${each.name}]` : `<${each.name}>`,
		),
	].join(' ');

/** Returns a command's one-line help: syntax, description and example, or why it is not for this user. */
function describeCommand(name: SlashName, info: SessionInfo): string {
	const refusal = refusalOfRole(name, info);
	if (refusal !== null) return `/${name}: ${refusal}`;
	return `${usageOf(name, info)}: ${commandOf(name, info).description}; for example ${exampleOf(name, info)}`;
}

/** Returns why a command is currently unavailable, or null if it can run. */
export function refusalOfCommand(name: SlashName, context: CommandContext): string | null {
	const {isWrite, refusal} = commandOf(name);
	const forbidden = refusalOfRole(name, context.input.info);
	if (forbidden !== null) return forbidden;
	return isWrite && context.input.info.isReadOnly
		? readOnlyText(context.input.info)
		: (refusal?.(context) ?? null);
}

/** Whether a line would be a command, but for the blanks before its slash. */
export const isIndentedCommand = (line: string): boolean => /^\s+\/[a-z]/i.test(line);

/** Advice on commands that other chats have. */
const adviceByName = new Map([
	...guessesAtMsg.map(name => [name, '; /msg NICK TEXT sends a private message'] as const),
	['mute', '; /set notify never mutes this conversation'],
]);

/** Returns the end of an error about an argument, which names /select if that can supply the argument. */
export const selectionAdvice = ({isSelectable}: SlashArgument, offered = slashNames): string =>
	isSelectable && offered.includes('select') ? '; or use /select' : '';

export type ParsedInput =
	| {readonly type: 'text'; readonly text: string}
	| {readonly type: 'command'; readonly name: SlashName; readonly values: ParsedValues}
	| {readonly type: 'wrong'; readonly reason: string};

/**
 * Parses an entered line. `//` starts a message that begins with a slash. Only `offered` commands can be
 * abbreviated, or are suggested for a misspelled name.
 */
export function parseInput(line: string, idLimit: number, offered = slashNames): ParsedInput {
	if (!line.startsWith('/')) return {type: 'text', text: line};
	if (line.startsWith('//')) return {type: 'text', text: line.slice(1)};
	const trimmed = line.trim();
	const [head = ''] = trimmed.split(/\s/, 1);
	// Treat `/skip!` as `/skip !`.
	const word = head.replace(/!$/, '');
	const names = word === '/' ? [] : commandsMatching(word, offered);
	const [name] = names;
	if (name === undefined) {
		const typed = word.slice(1).toLowerCase();
		const hint = adviceByName.get(typed) ?? suggestion(typed, offered).replace('mean ', 'mean /');
		return {
			type: 'wrong',
			reason: `unknown command ${head}${hint || '; /help lists them, // begins a message'}`,
		};
	}

	if (names.length > 1) return {type: 'wrong', reason: `${word} is ambiguous: /${names.join(', /')}`};

	const rest = afterWord(trimmed, word);
	// Every fault command takes the `!`, even if it would not ask.
	const hasMark = (commandOf(name).needsConfirmation || name in networkCommands) && rest.endsWith('!');
	// In `/edit #2 …`, the number cannot be the first word of the text.
	const isConfirmed = hasMark || (name === 'edit' && rest.startsWith('#'));
	return parseArguments(name, hasMark ? rest.slice(0, -1).trimEnd() : rest, idLimit, offered, isConfirmed);
}

/** Returns what follows the first word. Text that starts on a line of its own keeps its indentation. */
const afterWord = (text: string, word: string): string => text.slice(word.length).replace(/^\s*\n|^\s+/, '');

function parseArguments(
	name: SlashName,
	text: string,
	idLimit: number,
	offered: readonly SlashName[],
	skipConfirmation: boolean,
): ParsedInput {
	const numbers: Record<string, number> = {};
	const texts: Record<string, string> = {};
	const wrong = (reason: string): ParsedInput => ({type: 'wrong', reason: `${usageOf(name)}: ${reason}`});
	let ids: ParsedValues['ids'];
	let rest = text;
	for (const argument of slashArgumentsOf(name)) {
		// An optional number is left out if the text begins right away.
		if (takesText(name) && argument.number && argument.isOptional && !/^#?\d/.test(rest)) continue;
		const value = argument.rest ? rest : (/^\S+/.exec(rest)?.[0] ?? '');
		rest = afterWord(rest, value);
		const advice = selectionAdvice(argument, offered);
		if (value === '') {
			if (argument.isOptional) continue;
			return wrong(`${argument.name} is missing, as in ${exampleOf(name)}${advice}`);
		}

		if (argument.rest === 'replicas') {
			const {expected, parse} = replicaNumber(idLimit);
			const words = value.toLowerCase().split(/[\s,]+/);
			const wrongWord = words.find(word => word !== 'all' && parse(word) === undefined);
			if (wrongWord !== undefined) return wrong(`${wrongWord} is not ${expected}, or all`);
			ids = words.includes('all') ? 'all' : [...new Set(words.map(word => parse(word)!))];
		} else if (argument.number) {
			const {expected, parse} = argument.number(idLimit);
			const number = parse(value);
			if (number === undefined) return wrong(`${value} is not ${expected}${advice}`);
			numbers[argument.name] = number;
		} else texts[argument.name] = value;
	}

	if (rest !== '') return wrong(`unexpected argument: ${rest}`);
	const values = {numbers, texts, ...(ids && {ids}), ...(skipConfirmation && {skipConfirmation})};
	return {type: 'command', name, values: {...values, isTyped: true}};
}

/** The shortcut that jumps to unread messages. */
export const [unreadKey = ''] = commandOf('unread').keys?.anywhere ?? [];
