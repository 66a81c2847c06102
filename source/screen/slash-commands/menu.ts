import {hidesCluster, type ScreenInput} from '../cluster-view.ts';
import {formatKeys} from '../key-names.ts';
import {keyScopesOf} from '../layout.ts';
import {showsChat} from '../screen-size.ts';
import {leaveMode, type UiState} from '../state.ts';
import type {Binding} from '../update/key-table.ts';
import {plainBindings} from '../update/keys.ts';
import type {KeyScope} from './command.ts';
import {
	commandGroups,
	commandOf,
	distanceToName,
	faultGroup,
	nameOf,
	refusalOfCommand,
	refusalOfRole,
	type SlashName,
	slashArgumentsOf,
	slashNames,
	usageOf,
} from './slash-commands.ts';

/** An entry in the command menu: a slash command, or an editing or navigation key. */
export type MenuEntry = {
	/** The heading under which the entry is listed; null in filtered results. */
	readonly group: string | null;
	/** The command's syntax or, for a key entry, its keys. */
	readonly usage: string;
	/** The command's shortcuts in the view from which the menu was opened. */
	readonly keys: string;
	readonly description: string;
	/** Why the entry is currently unavailable; null if it is available. */
	readonly refusal: string | null;
	/** The action to run. `given` holds any arguments typed after the command's name. */
	readonly run: {readonly name: SlashName; readonly given: string} | {readonly binding: Binding};
};

/**
 * Returns the menu entries that match `filter`, ranking name matches above description matches. An empty
 * filter lists all commands and the current view's keys: in a cluster view, commands with a shortcut come
 * first, and in the chat the faults do, if they are enabled. Commands disabled by --read-only always come
 * last.
 */
export function entriesOf(filter: string, state: UiState, input: ScreenInput): readonly MenuEntry[] {
	const scopes = keyScopesOf(leaveMode(state));
	const works = (key: string) => input.info.browser?.hasKey(key) ?? true;
	const labelOf = (keys: readonly string[]) => formatKeys(keys.filter(works)).join('  ');
	const entryOf = (group: string, name: SlashName): MenuEntry => {
		const {keys = {}, description} = commandOf(name, input.info);
		const here = Object.entries(keys).flatMap(([scope, each]) =>
			scopes.includes(scope as KeyScope) ? each : [],
		);
		const refusal = refusalOfCommand(name, {state, input, numbers: {}, texts: {}});
		return {
			group,
			usage: usageOf(name, input.info),
			keys: labelOf(here),
			description,
			refusal,
			run: {name, given: ''},
		};
	};
	const isQuiet = hidesCluster(input.info);
	const isListed = (name: SlashName) => refusalOfRole(name, input.info) === null;
	const commands = commandGroups.flatMap(([group, names]) =>
		names.filter(isListed).map(name => entryOf(group, name)),
	);
	const keys = plainBindings
		.filter(
			({scope, keys}) =>
				scopes.includes(scope) && keys.some(works) && !(isQuiet && keys.includes('shift+tab')),
		)
		.map(
			(binding): MenuEntry => ({
				group: 'Keys',
				usage: labelOf(binding.keys),
				keys: '',
				description: binding.description,
				refusal: null,
				run: {binding},
			}),
		);
	const [, head, given] = /^\s*(\S+)\s+(\S.*)$/.exec(filter) ?? [];
	const named = nameOf(head);
	if (given !== undefined && named !== undefined && slashArgumentsOf(named).length > 0)
		return commands.flatMap(entry =>
			'name' in entry.run && entry.run.name === named
				? [{...entry, group: null, refusal: null, run: {...entry.run, given}}]
				: [],
		);
	const words = wordsOf(filter);
	if (words.length > 0)
		return [...commands.toSorted((one, other) => orderOf(one) - orderOf(other)), ...keys]
			.map(entry => ({entry, distance: Math.max(...words.map(word => distanceOf(entry, word)))}))
			.filter(({distance}) => distance < Number.POSITIVE_INFINITY)
			.sort((one, other) => one.distance - other.distance)
			.map(({entry}) => ({...entry, group: null}));
	const hasFaults = input.client.hasFaultInjection && input.info.faultsDisabledReason === null;
	const rankOf = (entry: MenuEntry) => {
		if (!('name' in entry.run)) return 1;
		if (input.info.isReadOnly && commandOf(entry.run.name).isWrite) return 3;
		if (showsChat(state.view)) return hasFaults && entry.group === faultGroup ? -1 : 0;
		return entry.keys === '' ? 2 : 0;
	};
	const groupOf = (entry: MenuEntry) => {
		if (rankOf(entry) === 3) return 'Not with --read-only';
		return rankOf(entry) === 0 && !showsChat(state.view) ? 'On this screen' : entry.group;
	};
	const isHotkey = (entry: MenuEntry) => groupOf(entry) === 'On this screen';
	return [...commands, ...keys]
		.sort((one, other) => rankOf(one) - rankOf(other) || (isHotkey(one) ? orderOf(one) - orderOf(other) : 0))
		.map(entry => ({...entry, group: groupOf(entry)}));
}

const wordsOf = (filter: string): readonly string[] => filter.toLowerCase().match(/\S+/g) ?? [];

/** Tie-breaker for equal matches: the order in which completion offers the commands. */
const orderOf = ({run}: MenuEntry): number => ('name' in run ? slashNames.indexOf(run.name) : 0);

/** Whether the filter matches a command's name, as opposed to only its description. */
export const isNamed = (filter: string, name: SlashName): boolean =>
	wordsOf(filter).some(word => isSubsequence(word, name));

/** Ranks a match, lower being better: name matches, then description matches, then fuzzy name matches. */
function distanceOf({usage, keys, description, run}: MenuEntry, word: string): number {
	const named = 'name' in run ? distanceToName(word, run.name) : Number.POSITIVE_INFINITY;
	if (named < Number.POSITIVE_INFINITY) return named;
	const text = ` ${usage} ${keys} ${description}`.toLowerCase();
	if (text.includes(` ${word}`)) return 4;
	if (text.includes(word)) return 5;
	return 'name' in run && isSubsequence(word, run.name) ? 6 : Number.POSITIVE_INFINITY;
}

/** Whether the letters of `word` appear in `text` in order, as `rstrt` does in `restart`. */
function isSubsequence(word: string, text: string): boolean {
	let index = -1;
	for (const letter of word) {
		index = text.indexOf(letter, index + 1);
		if (index === -1) return false;
	}

	return true;
}
