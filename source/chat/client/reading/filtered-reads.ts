/**
 * The reads that programs request, through the client library or `--json`; see "Reading history" in
 * docs/json.md.
 */

import {localDate, parseValue} from '../../model/argument-types.ts';
import {filterOfConversation} from '../../model/people/conversation-filter.ts';
import type {ReadRequest} from '../../model/protocol/events.ts';
import {type Period, toPeriod} from '../../model/state/period.ts';
import {isPrivate, privately} from '../../model/state/rooms.ts';
import type {ChatMessage, Destination} from '../../model/state/types.ts';
import type {Client} from '../client.ts';
import type {ReadPart} from './log-reads.ts';

/** The values of the filters that a program leaves out. */
export const defaultFilters = {after: 0, by: -1, limit: 50} as const;

type Bounds<Bound> = {readonly after?: Bound; readonly before?: Bound};

/**
 * Separates the bounds that are dates from those that are positions. Throws a UserError that shows the form
 * of a date.
 */
export function separateDates<Position>({after, before}: Bounds<Position | string>): {
	readonly positions: Bounds<Position>;
	readonly period: Period;
} {
	const timeOf = (name: string, bound: unknown) =>
		typeof bound === 'string' ? parseValue(name, localDate, bound) : undefined;
	return {
		positions: {
			...(after !== undefined && typeof after !== 'string' && {after}),
			...(before !== undefined && typeof before !== 'string' && {before}),
		},
		period: toPeriod(timeOf('after', after), timeOf('before', before)),
	};
}

/** Makes a read stop at the current end, however fast the chat grows. */
const withEnd = (filters: ReadRequest): ReadRequest => ({before: Number.POSITIVE_INFINITY, ...filters});

const isPublic = (message: ChatMessage): boolean => !isPrivate(message);

/**
 * Reads the messages that pass the library's filters: public ones, or the conversation with exactly those in
 * `recipient`. Only an id selects private messages, because a name can change hands, and may be the word of a
 * member.
 */
export function readByRecipient(
	client: Client,
	{recipient, ...filters}: ReadRequest & Pick<Destination, 'recipient'>,
): Promise<readonly ChatMessage[]> {
	const request = withEnd(filters);
	if (recipient === undefined) return client.readMatching(request, isPublic);
	const people = recipient.split(',');
	return client.readMatching({...request, room: privately, with: people.map(id => [id])}, ({target}) => {
		const readers = target?.readers ?? [];
		const user = client.store.profile?.person;
		return (
			people.every(person => readers.includes(person)) &&
			readers.every(reader => people.includes(reader) || reader === user)
		);
	});
}

/**
 * Reads the messages that pass the filters of `--json`, whose `room` is a result of `toConversationName`. A
 * replica may send other private messages too, so `conversationOf` must tell which of them belong to a room
 * such as `@bob`.
 */
export function readFiltered(
	client: Client,
	filters: ReadRequest,
	conversationOf: (privateMessage: ChatMessage) => string | null,
	read: ReadPart,
): Promise<readonly ChatMessage[]> {
	const request = withEnd(filters);
	const {room} = filters;
	if (!room?.startsWith('@')) return client.readMatching(request, isPublic, read);
	return client.readMatching(
		{...request, ...filterOfConversation(client.store.renames.conversationOf(room), client.store.renames)},
		message => conversationOf(message) === client.store.renames.conversationOf(room),
		read,
	);
}
