/**
 * A message's audience is its room, or the people of its private conversation with the names that it gives
 * them. The log's index lists the audiences of each section, so that a read can skip the sections that do not
 * concern it.
 */
import {attempt} from '../../../common/system-errors.ts';
import {foldCase} from '../text/searchable.ts';
import {type Recipient, recipientsIn} from './group-names.ts';
import {mainRoom, roomOf} from './rooms.ts';
import type {ChatMessage} from './types.ts';

/** Separates the people of a private audience. Each is an id, a blank and a name. */
const separator = '\n';

export function audienceOf(message: Pick<ChatMessage, 'nick' | 'target'>): string {
	const {nick, target} = message;
	if (!target?.readers) return roomOf(message);
	const people = [{person: target.readers[0]!, name: nick}, ...recipientsIn(target)];
	return joinAudience(people.map(({person, name}) => `${person} ${name}`));
}

export const joinAudience = (parts: readonly string[]): string => [...new Set(parts)].sort().join(separator);
export const splitAudience = (audience: string): readonly string[] => audience.split(separator);

export const isPrivateAudience = (audience: string): boolean => !audience.startsWith('#');

const peopleIn = (audience: string): readonly Recipient[] =>
	splitAudience(audience).map(part => {
		const blank = part.indexOf(' ');
		return {person: part.slice(0, blank), name: part.slice(blank + 1)};
	});

export const readersIn = (audience: string): readonly string[] => [
	...new Set(peopleIn(audience).map(({person}) => person)),
];

/** For each partner in a private conversation, the ids and the names by which a message may call them. */
export type Partners = ReadonlyArray<readonly string[]>;

/** Whether a private audience has all of these partners, and at most one person besides. */
export function isWith(audience: string, partners: Partners): boolean {
	const people = peopleIn(audience);
	const goesBy = ({person, name}: Recipient, aliases: readonly string[]) =>
		aliases.some(alias => alias === person || foldCase(alias) === foldCase(name));
	return (
		partners.every(aliases => people.some(each => goesBy(each, aliases))) &&
		people.filter(each => !partners.some(aliases => goesBy(each, aliases))).length <= 1
	);
}

const string = '"[^"\\\\]*(?:\\\\.[^"\\\\]*)*"';
/**
 * Matches the fields of a message's line that tell its audience. No text can imitate them, because its quotes
 * are escaped.
 */
const audienceFields = new RegExp(
	`"author":"[^"]*",("nick":${string})(?:,"room":(${string})(,"readers":\\[[^\\]]*\\])?)?`,
	'g',
);

/**
 * Recent audiences by the fields that they were decoded from. It also lets sections share one copy of each.
 */
const decoded = new Map<string, string>();
const maxDecoded = 10_000;

function decodeAudience(fields: string): string {
	const known = decoded.get(fields);
	if (known !== undefined) return known;
	const bytes = Buffer.from(fields, 'latin1');
	// Verification reports a damaged line, so indexing must not throw on it.
	const {nick = '', ...target} = attempt(() => JSON.parse(`{${bytes.toString()}}`)) ?? {};
	const audience = audienceOf({nick, target});
	if (decoded.size >= maxDecoded) decoded.clear();
	// Copy the key, because a slice would keep all of the lines in memory.
	decoded.set(bytes.toString('latin1'), audience);
	return audience;
}

/**
 * Returns `known`, followed by the other audiences of the messages in these lines of chat.jsonl, read as
 * Latin-1.
 */
export function audiencesIn(lines: string, known: readonly string[] = []): readonly string[] {
	let all = known;
	let previous: string | undefined;
	// This runs for every slot, and `matchAll` would copy the pattern each time.
	for (let match = audienceFields.exec(lines); match; match = audienceFields.exec(lines)) {
		const {1: nick, 2: room, 3: readers} = match;
		if (room !== undefined && room === previous && !readers) continue;
		previous = room;
		const fields = readers ? `${nick},"room":${room}${readers}` : room && `"room":${room}`;
		const audience = fields ? decodeAudience(fields) : mainRoom;
		if (!all.includes(audience)) all = all.concat(audience);
	}

	return all;
}
