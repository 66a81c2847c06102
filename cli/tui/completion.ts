import {searchable} from '../../source/common/searchable.ts';
import type {ScreenInput} from './cluster-view.ts';
import {type Line, withText} from './line-editor.ts';
import {choice, nickChoices} from './slash-commands/arguments.ts';
import {
	commandGroups,
	commandOf,
	distanceToName,
	isOffered,
	nameOf,
	slashArgumentsOf,
	slashNames,
	usageOf,
} from './slash-commands.ts';
import type {Completion, Completions, UiState} from './state.ts';

/** Returns completions for the command, argument or mention at the cursor, or null if there are none. */
export function completionsFor(state: UiState, input: ScreenInput): Completions | null {
	const {text, cursor} = state.line;
	const before = text.slice(0, cursor);
	const start = before.search(/\S*$/);
	const word = before.slice(start);
	const found = (choices: readonly Completion[]): Completions | null =>
		choices.length === 0 ? null : {title: word, start, choices};
	if (/^\/[a-z]*$/i.test(before)) return found(commandsFor(word, input));
	const [, head] = /^\/([a-z]+)\s/i.exec(before) ?? [];
	if (head !== undefined) {
		const name = nameOf(head);
		if (name === undefined) return null;
		const values = before.slice(head.length + 2).split(/\s+/);
		const expected = slashArgumentsOf(name);
		const last = expected.at(-1);
		const argument = expected[values.length - 1] ?? (last?.rest === 'replicas' ? last : undefined);
		const choices = argument?.choices?.(state, input, values) ?? [];
		return found(
			choices.filter(({text}) => text.startsWith(word) && text !== word && !values.includes(text)),
		);
	}

	const prefix = searchable(word.slice(1));
	if (!/^@/.test(word) || !/^[\p{L}\p{N}_-]*$/u.test(prefix)) return null;
	return found(
		nickChoices(state, input)
			.filter(({text}) => searchable(text).startsWith(prefix))
			.slice(0, 8)
			.map(({text}) => ({...choice(`@${text}`), text: `@${text} `})),
	);
}

/** Returns the available commands whose name or alias starts with `word`, best match first. */
const commandsFor = (word: string, {info}: ScreenInput): readonly Completion[] =>
	// For members, list the chat commands first, as the help does.
	(info.isMember ? commandGroups.flatMap(([, names]) => names) : slashNames)
		.filter(name => distanceToName(word, name) < 3 && isOffered(name, info))
		.toSorted((one, other) => distanceToName(word, one) - distanceToName(word, other))
		.map(name => ({
			text: `/${name}${slashArgumentsOf(name).length > 0 ? ' ' : ''}`,
			label: usageOf(name),
			description: commandOf(name).description,
		}));

export const acceptCompletion = (line: Line, from: number, {text}: Completion): Line =>
	withText(line, line.text.slice(0, from) + text + line.text.slice(line.cursor), from + text.length);
