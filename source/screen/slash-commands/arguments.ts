import {type ArgumentType, integer, replicaId} from '../../chat/model/argument-types.ts';
import {includesName} from '../../chat/model/people/names.ts';
import {namesOf} from '../../chat/model/state/group-names.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {describeRoom, roomNames, typedNames} from '../conversations.ts';
import type {Completion} from '../modes.ts';
import type {UiState} from '../state.ts';

/** Argument type for a slot, a count or a message number, which may be written as `#12`. */
export const wholeNumber = (): ArgumentType<number> => ({
	expected: 'a whole number from 1',
	parse: text => integer(1, Number.MAX_SAFE_INTEGER).parse(text.replace(/^#/, '')),
});

export const replicaNumber = (idLimit: number): ArgumentType<number> => ({
	expected: `a replica: r0 to r${idLimit - 1}`,
	parse: text => replicaId(idLimit - 1).parse(text.toLowerCase()),
});

export const choice = (text: string, description = ''): Completion => ({text, label: text, description});

export const replicaChoices = ({monitor}: ScreenInput): readonly Completion[] =>
	monitor.replicas.map(({id}) => choice(`r${id}`, `replica ${id}`));

export const roomChoices = ({conversations}: UiState, {client}: ScreenInput): readonly Completion[] =>
	[...new Set([...roomNames(client), ...conversations.map(({name}) => name)])]
		.filter(name => name.startsWith('#'))
		.map(name => choice(name, describeRoom(name, client)));

/**
 * Returns nick completions: recent authors first, then those who are present, then everybody else who is
 * known. The user's own nicks and former nicks are offered only once they are `typed` in full.
 */
export function nickChoices(
	{conversations, ownNicks, renames}: UiState,
	{client, info}: ScreenInput,
	[typed = '']: readonly string[],
): readonly Completion[] {
	const authors = client.messages.flatMap(each =>
		each.client === info.client ? [] : renames.authorOf(each),
	);
	const partners = conversations.flatMap(({label}) => (label.startsWith('@') ? namesOf(label) : []));
	const others = [
		...(client.people ?? []).map(({nick}) => nick),
		...client.members,
		...partners,
		...client.guests,
	].filter(nick => !ownNicks.includes(nick));
	const unlisted = renames.isKnown(typed) || includesName(ownNicks, typed) ? [typed] : [];
	return [...new Set([...authors.reverse(), ...others, ...unlisted])].map(nick => choice(nick));
}

/** Completes the last name of a list such as `ann,b`, with the nicks that the list lacks. */
export function nickListChoices(
	state: UiState,
	input: ScreenInput,
	[typed = '']: readonly string[],
): readonly Completion[] {
	const start = typed.slice(0, typed.lastIndexOf(',') + 1);
	return nickChoices(state, input, [typed.slice(start.length)])
		.filter(({text}) => !includesName(typedNames(start), text))
		.map(each => ({...each, text: start + each.text}));
}

/** Completes the last of several words, each of which is a list of names, and may start with `@`. */
export function inviteeChoices(
	state: UiState,
	input: ScreenInput,
	words: readonly string[],
): readonly Completion[] {
	const word = words.at(-1) ?? '';
	const sign = word.startsWith('@') ? '@' : '';
	return nickListChoices(state, input, [word.slice(sign.length)]).map(each => ({
		...each,
		text: sign + each.text,
	}));
}
