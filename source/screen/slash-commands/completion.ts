import {includesName} from '../../chat/model/people/names.ts';
import {everybody, loadRoom} from '../../chat/model/state/rooms.ts';
import {loadEmoji} from '../../chat/model/text/packages.cjs';
import {searchable} from '../../chat/model/text/searchable.ts';
import type {ScreenInput} from '../cluster-view.ts';
import type {Completion, Completions} from '../modes.ts';
import {current, type UiState} from '../state.ts';
import {choice, nickChoices, roomChoices} from './arguments.ts';
import {
	commandGroups,
	commandOf,
	commandsMatching,
	distanceToName,
	isOffered,
	offeredCommands,
	slashArgumentsOf,
	slashNames,
	usageOf,
} from './slash-commands.ts';

/**
 * Returns the completions of the word at the cursor, or null if there are none. Commands, their arguments and
 * `@nick` are offered while typing. Bare nicks, `#rooms` and `:emoji:` are offered only if Tab has requested
 * them.
 */
export function completionsFor(state: UiState, input: ScreenInput, isRequested: boolean): Completions | null {
	const {text, cursor} = current(state).line;
	const before = text.slice(0, cursor);
	const start = before.search(/(?<!\S)\S*$/);
	const word = before.slice(start);
	const found = (choices: readonly Completion[], kind: Completions['kind']): Completions | null =>
		choices.length === 0 ? null : {title: word, start, choices, kind};
	if (/^\/[a-z]*$/i.test(before)) return found(commandsFor(word, input), 'command');
	const [, head] = /^\/([a-z]+)\s/i.exec(before) ?? [];
	if (head !== undefined) {
		const [name, other] = commandsMatching(head, offeredCommands(input.info));
		if (name === undefined || other !== undefined) return null;
		const values = before.slice(head.length + 2).split(/\s+/);
		const expected = slashArgumentsOf(name);
		const last = expected.at(-1);
		const argument = expected[values.length - 1] ?? (last?.rest ? last : undefined);
		if (argument?.choices || argument?.rest !== 'text') {
			const choices = argument?.choices?.(state, input, values) ?? [];
			const open = matching(choices, word).filter(({text}) => !values.slice(0, -1).includes(text));
			return open.every(({text}) => text === word || text === `#${word}`) ? null : found(open, 'command');
		}
	}

	if (!isRequested && !word.startsWith('@')) return null;
	return found(wordsFor(word, state, input), isRequested ? 'requested' : 'suggested');
}

/** Tests for a prefix, ignoring case and the leading `#` of a room name. */
const startsWith = (text: string, prefix: string): boolean =>
	[text, text.replace(/^#/, '')].some(each => searchable(each).startsWith(searchable(prefix)));

/**
 * Returns the choices that start with `word`. A name that is already complete comes first, so that Tab keeps
 * it.
 */
function matching(choices: readonly Completion[], word: string): readonly Completion[] {
	const rankOf = ({text}: Completion) =>
		Number(text === word) + Number(includesName([word, `#${word}`], text));
	return choices.filter(({text}) => startsWith(text, word)).sort((one, other) => rankOf(other) - rankOf(one));
}

/** Completes a word in a message: a room after `#`, an emoji after `:`, and otherwise a nick to mention. */
function wordsFor(word: string, state: UiState, input: ScreenInput): readonly Completion[] {
	if (word === '') return [];
	if (word.startsWith(':')) return emojiFor(word.toLowerCase());
	const isRoom = word.startsWith('#');
	const choices = isRoom ? roomChoices(state, input) : mentionChoices(word, state, input);
	const prefix = isRoom || word.startsWith('@') ? word : `@${word}`;
	return matching(choices, prefix).map(each => ({...each, text: `${each.text} `}));
}

/** `@all` comes last, and only after an `@`, so that nobody who means a person notifies the room. */
function mentionChoices(word: string, state: UiState, input: ScreenInput): readonly Completion[] {
	const people = nickChoices(state, input, [word.replace(/^@/, '')]).map(({text}) => choice(`@${text}`));
	const {conversation} = state;
	if (!word.startsWith('@') || !conversation.startsWith('#') || conversation === loadRoom) return people;
	const all = choice(`@${everybody}`, `everybody who has joined ${conversation}`);
	return [...people.filter(({text}) => text !== all.text), all];
}

/** Returns the emoji whose shortcode starts with `prefix`, shortest name first. */
const emojiFor = (prefix: string): readonly Completion[] =>
	Object.entries(loadEmoji())
		.filter(([name]) => `:${name}:`.startsWith(prefix))
		.sort(([one], [other]) => one.length - other.length)
		.map(([name, emoji]) => ({text: `${emoji} `, label: `${emoji} :${name}:`, description: ''}));

/** Returns the available commands whose name or alias starts with `word`, best match first. */
const commandsFor = (word: string, {info}: ScreenInput): readonly Completion[] =>
	// For members, list the chat commands first, as the help does.
	(info.isMember ? commandGroups.flatMap(([, names]) => names) : slashNames)
		.filter(name => distanceToName(word, name) < 3 && isOffered(name, info))
		.toSorted((one, other) => distanceToName(word, one) - distanceToName(word, other))
		.map(name => ({
			text: `/${name}${slashArgumentsOf(name).length > 0 ? ' ' : ''}`,
			label: usageOf(name, info),
			description: commandOf(name, info).description,
		}));
