import {type ArgumentType, integer, replicaId} from '../../chat/argument-types.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {describeRoom, roomNames} from '../conversations.ts';
import type {Completion, UiState} from '../state.ts';

/** Argument type for a slot, a count or a message number, which may be written as `#12`. */
export const wholeNumber = (): ArgumentType<number> => ({
	expected: 'a whole number from 1',
	parse: text => integer(1, Number.MAX_SAFE_INTEGER).parse(text.replace(/^#/, '')),
});

export const replicaNumber = (idLimit: number): ArgumentType<number> => ({
	expected: `a replica: r0 to r${idLimit - 1}`,
	parse: text => replicaId(idLimit - 1).parse(text.toLowerCase()),
});

/** Creates a completion whose label is the text that it inserts. */
export const choice = (text: string, description = ''): Completion => ({text, label: text, description});

export const replicaChoices = ({monitor}: ScreenInput): readonly Completion[] =>
	monitor.replicas.map(({id}) => choice(`r${id}`, `replica ${id}`));

export const roomChoices = (_: UiState, {client}: ScreenInput): readonly Completion[] =>
	roomNames(client).map(name => choice(name, describeRoom(name, client)));

const maxNicks = 50;

/** Returns nick completions: recent authors first, then those who are present, then the other members. */
export function nickChoices(
	{ownNicks, renames}: UiState,
	{client, info}: ScreenInput,
): readonly Completion[] {
	const authors = client.messages
		.slice(-300)
		.toReversed()
		.flatMap(each => (each.client === info.client ? [] : [renames.authorOf(each)]));
	const others = [...(client.people ?? []).map(({nick}) => nick), ...client.members].filter(
		nick => !ownNicks.includes(nick),
	);
	return [...new Set([...authors, ...others])].slice(0, maxNicks).map(nick => choice(nick));
}
