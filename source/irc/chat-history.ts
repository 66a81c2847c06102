import {type ReadPart, readMatching, readParts} from '../chat/client/reading/log-reads.ts';
import type {ConversationFilter} from '../chat/model/people/conversation-filter.ts';
import {roomPattern} from '../chat/model/protocol/limits.ts';
import type {LoggedFounding} from '../chat/model/state/foundings.ts';
import {foldName, privately} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {UserError} from '../common/errors.ts';
import type {Delivery} from './delivery.ts';
import type {IrcConnection} from './irc-connection.ts';
import {compareLineIds, type LineId, lineIdOf, parseMsgid} from './line-id.ts';

/** Maximum number of IRC messages (lines) that a client may request. */
export const maxHistory = 100;
/** Maximum number of lines by which a page is extended so that it ends between two timestamps. */
const maxSimultaneous = 1000;
/** Number of recent private messages that are scanned for conversations. */
const maxPrivate = 5000;

/** The lines from `from` (inclusive) to `to` (exclusive). */
type Span = {readonly from: LineId; readonly to: LineId};
/** The first `limit` lines of a span if `by` is 1, or the last if it is -1. */
type Page = Span & {readonly by: -1 | 1; readonly limit: number};
/** Read access to the chat log. `last` is the position of its last message. */
export type Log = {readonly read: ReadPart; readonly last: number};

const start: LineId = {position: 1, line: 0};
const end: LineId = {position: Number.POSITIVE_INFINITY, line: 0};

/** The subcommands that return messages: how many references each takes, and which pages it selects. */
const subcommands: Readonly<
	Record<string, {readonly references: number; pages(limit: number, one: Span, other: Span): readonly Page[]}>
> = {
	LATEST: {references: 1, pages: (limit, one) => [{from: one.to, to: end, by: -1, limit}]},
	BEFORE: {references: 1, pages: (limit, one) => [{from: start, to: one.from, by: -1, limit}]},
	AFTER: {references: 1, pages: (limit, one) => [{from: one.to, to: end, by: 1, limit}]},
	AROUND: {
		references: 1,
		pages: (limit, one) => [
			{from: start, to: one.from, by: -1, limit: Math.floor(limit / 2)},
			{from: one.from, to: end, by: 1, limit: Math.ceil(limit / 2)},
		],
	},
	BETWEEN: {
		references: 2,
		pages: (limit, one, other) =>
			compareLineIds(one.from, other.from) <= 0
				? [{from: one.to, to: other.from, by: 1, limit}]
				: [{from: other.to, to: one.from, by: -1, limit}],
	},
};

/** Answers a CHATHISTORY command (IRCv3 draft/chathistory) with a batch or a FAIL. */
export async function answerChatHistory(
	log: Log,
	connection: IrcConnection,
	delivery: Delivery,
	[name = '', ...parameters]: readonly string[],
): Promise<void> {
	const command = name.toUpperCase();
	const fail = (code: string, details: string) =>
		connection.send(`FAIL CHATHISTORY ${code} ${command || '*'} ${details}`);
	const invalid = () =>
		fail('INVALID_PARAMS', ':invalid subcommand or parameters; try CHATHISTORY LATEST #main * 50');
	const target = command === 'TARGETS' ? '*' : (parameters.shift() ?? '');
	const limit = parseLimit(parameters.pop() ?? '');
	if (limit === undefined) return invalid();
	try {
		if (command === 'TARGETS') {
			const times = parameters.map(parseTimestamp);
			if (times.length !== 2 || times.some(Number.isNaN)) return invalid();
			const latest = await findLatestTimes(log, connection.rooms, delivery);
			return delivery.sendTargets(selectTargets(latest, times[0]!, times[1]!, limit));
		}

		const subcommand = subcommands[command];
		if (subcommand?.references !== parameters.length) return invalid();
		const isRoom = /^[#&]/.test(target);
		const room = isRoom ? foldName(target) : privately;
		if (isRoom && !roomPattern.test(room)) return fail('INVALID_TARGET', `${target} :there is no such room`);
		const spans =
			command === 'LATEST' && parameters[0] === '*'
				? [{from: start, to: start}]
				: await Promise.all(
						parameters.map(each => findReference(log, room, each, connection.tags.foundings)),
					);
		if (!spans.every(span => span !== undefined)) return invalid();
		const {linesOf, send} = delivery.beginHistory(isRoom ? room : target);
		const isWanted = (message: ChatMessage) => isRoom || delivery.isWith(target, message);
		const pages = subcommand.pages(limit, spans[0]!, spans[1]!);
		const isByTime = connection.tags.hasTime && !parameters.some(each => each.startsWith('msgid='));
		const filter = isRoom ? {room} : delivery.filterOfQuery(target);
		const read = (page: Page) =>
			selectLines(readMessages(log, page, filter, isWanted), page, isByTime, linesOf);
		send((await Promise.all(pages.map(read))).flat());
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		fail('MESSAGE_ERROR', `${target} :${error.message}`);
	}
}

/** Parses a positive integer, capped at `maxHistory`. */
const parseLimit = (text: string): number | undefined =>
	/^0*[1-9]\d*$/.test(text) ? Math.min(maxHistory, Number(text)) : undefined;

/** Parses `timestamp=2026-12-24T18:00:00.000Z`, with or without the fraction, to Unix milliseconds or NaN. */
const parseTimestamp = (text: string): number =>
	Date.parse(/^timestamp=(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?Z)$/.exec(text)?.[1] ?? '');

/**
 * Finds the lines that a `msgid=` or `timestamp=` parameter refers to; undefined if it is malformed. A time
 * stands for the room's first message that is not older.
 */
async function findReference(
	{read, last}: Log,
	room: string,
	text: string,
	foundings: readonly LoggedFounding[],
): Promise<Span | undefined> {
	const id = parseMsgid(/^msgid=(.*)/.exec(text)?.[1] ?? '', foundings);
	if (id) return {from: id, to: {...id, line: id.line + 1}};
	const time = parseTimestamp(text);
	if (Number.isNaN(time)) return undefined;
	const firstSince = async (since: number, after: number) =>
		(
			await readMatching(read, {after, before: last + 1, by: 1, limit: 1, room, since: Math.max(0, since)})
		)[0];
	const found = await firstSince(time, 0);
	const first = found?.position ?? last + 1;
	const next = found?.at === time ? ((await firstSince(time + 1, first))?.position ?? last + 1) : first;
	return {from: {position: first, line: 0}, to: {position: next, line: 0}};
}

/** Reads the messages of a page's span lazily, in the direction of the page. */
async function* readMessages(
	{read, last}: Log,
	{from, to, by, limit}: Page,
	filter: ConversationFilter,
	isWanted: (message: ChatMessage) => boolean,
): AsyncGenerator<ChatMessage> {
	// A read past the end of the log would wait until it times out.
	const range = {after: Math.max(0, from.position - 1), before: Math.min(to.position, last) + 1};
	// The first part usually suffices: it has the page, and one more message on either side.
	let parts = 0;
	const readPart: ReadPart = request => read(parts++ === 0 ? {...request, limit: limit + 2} : request);
	for await (const {messages} of readParts(readPart, {...range, by, limit: maxHistory, ...filter, text: ''}))
		yield* inDirection(messages.filter(isWanted), by);
}

/**
 * Formats messages until a page is full, and returns its lines, oldest first. A page may begin and end in the
 * middle of a message. With `isByTime`, it includes the further lines that share the timestamp at which it
 * ends, because a client that asks for the next page by that timestamp would never get them.
 */
async function selectLines(
	messages: AsyncIterable<ChatMessage>,
	{from, to, by, limit}: Page,
	isByTime: boolean,
	linesOf: (message: ChatMessage) => readonly string[],
): Promise<readonly string[]> {
	const maxLines = isByTime ? limit + maxSimultaneous : limit;
	const isInPage = (id: LineId) => compareLineIds(from, id) <= 0 && compareLineIds(id, to) < 0;
	const lines: string[] = [];
	let lastAt: number | undefined;
	for await (const message of messages) {
		if (lines.length >= limit && message.at !== lastAt) break;
		lastAt = message.at;
		const own = linesOf(message).filter((_, index, all) =>
			isInPage(lineIdOf(message.position, index, all.length)),
		);
		lines.push(...inDirection(own, by));
		if (lines.length >= maxLines) break;
	}

	return inDirection(lines.slice(0, maxLines), by);
}

/**
 * Resolves with the names of the person's queries, the most recent first, or with none if the log cannot be
 * read.
 */
export async function listQueries(log: Log, delivery: Delivery): Promise<readonly string[]> {
	try {
		const times = await findLatestTimes(log, [], delivery);
		return [...times].sort(([, one], [, other]) => other - one).map(([name]) => name);
	} catch (error) {
		if (!(error instanceof UserError)) throw error;
		return [];
	}
}

/**
 * Returns the time of the latest message in each of these rooms, and in each of the person's private
 * conversations.
 */
async function findLatestTimes(
	{read, last}: Log,
	rooms: Iterable<string>,
	delivery: Delivery,
): Promise<ReadonlyMap<string, number>> {
	const latest = {after: 0, before: last + 1, by: -1, text: ''} as const;
	const times = new Map<string, number>();
	const isOwn = (message: ChatMessage) => delivery.isWith(null, message);
	for (const message of await readMatching(read, {...latest, limit: maxPrivate, room: privately}, isOwn))
		times.set(delivery.bufferOf(message), message.at);
	for (const room of rooms) {
		const [message] = await readMatching(read, {...latest, limit: 1, room});
		if (message) times.set(room, message.at);
	}

	return times;
}

/** Returns the `limit` targets nearest `from` that lie strictly between the two times, oldest first. */
function selectTargets(times: ReadonlyMap<string, number>, from: number, to: number, limit: number) {
	const between = [...times].filter(([, at]) => Math.min(from, to) < at && at < Math.max(from, to));
	between.sort(([, one], [, other]) => one - other);
	return from <= to ? between.slice(0, limit) : between.slice(-limit);
}

const inDirection = <Item>(items: readonly Item[], by: -1 | 1): readonly Item[] =>
	by > 0 ? items : items.toReversed();
