/** Reads the messages that line mode prints at its start and on request, since it cannot scroll back. */
import type {Client} from '../../source/chat/client/client.ts';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {readAll, readParts, readPositions} from '../../source/chat/client/reading/log-reads.ts';
import {inLogOrder, latestMatches} from '../../source/chat/client/reading/shared-search.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import {isPrivate, loadRoom, mainRoom, privately, roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import {safeLine} from '../../source/common/text/safe-text.ts';
import {isIgnored} from '../../source/screen/attention.ts';
import {labelFrom, topicText} from '../../source/screen/conversations.ts';
import type {UnreadMessage} from '../../source/screen/line-mode/backlog.ts';
import type {Listing} from '../../source/screen/line-mode/differences.ts';
import type {LineScreen} from '../../source/screen/line-mode/line-screen.ts';
import {parseQuery, requestOf, resultsOf} from '../../source/screen/search-results.ts';
import {joinedRooms} from '../../source/screen/state.ts';
import {ReadPositions} from '../../source/screen/unread-searches.ts';
import {markNameOf} from '../../source/screen/update/unread.ts';
import {log} from '../output.ts';
import {readLatestMentions} from './latest-mentions.ts';
import type {MentionsFile} from './mentions-file.ts';

/** How many recent #main messages, and how many recent private messages, a person sees at startup. */
const latestMessages = 10;
const messagesOnJoining = 5;
const maxResults = 20;

/** The client, screen and file with which line mode reads earlier messages. */
export type Sources = {readonly client: Client; readonly screen: LineScreen; readonly mentions: MentionsFile};

/**
 * Prints the latest #main messages, private messages and mentions, except those that `isPrinted` already, and
 * says how much else is unread.
 */
export async function printLatest(
	sources: Sources,
	isPrinted: (message: ChatMessage) => boolean,
): Promise<void> {
	const {client, screen} = sources;
	try {
		const {end, messages: inMain} = await readAll(client.store.read, {
			room: mainRoom,
			after: 0,
			by: -1,
			limit: latestMessages,
		});
		// The read marks, which name the user's rooms, have arrived by now.
		const {mentions, inPrivate, unread, unmarked} = await readMissed(sources, end);
		const elsewhere = mentions.filter(each => roomOf(each) !== mainRoom);
		const latest = inLogOrder(inMain.slice(-latestMessages), inPrivate.slice(0, latestMessages), elsewhere);
		const shown = screen.show(latest.filter(each => !isPrinted(each)));
		if (inPrivate.length > latestMessages) logOmission(latestMessages);
		const missed = unread
			.filter(each => !isPrinted(each))
			.flatMap(each => toUnreadMessage(each, screen) ?? []);
		const counts = screen.backlog.begin(missed, new Set(shown.map(({position}) => position)));
		if (counts) log(counts);
		// Apart from mentions, a room's messages count as unread only from the user's first visit on.
		if (end > 0) for (const room of unmarked) screen.backlog.onPrinted(room, end);
	} catch (error) {
		if (!(error instanceof ClientError && error.code === 'unanswered')) throw error;
		log(`cannot read the latest messages; /history ${latestMessages} tries the private ones again`);
	}
}

type Missed = {
	readonly mentions: readonly ChatMessage[];
	/** The latest private messages, newest first. */
	readonly inPrivate: readonly ChatMessage[];
	readonly unread: readonly ChatMessage[];
	/** The user's rooms that have no read mark yet. */
	readonly unmarked: readonly string[];
};

/** Reads what the start needs up to position `through`, in one pass over the log. */
async function readMissed({client, screen, mentions: file}: Sources, through: number): Promise<Missed> {
	const {clusterId, store} = client;
	const {state, input} = screen;
	const known = file.read(clusterId);
	const isKnown =
		known && known.through <= through && known.ignored.every(person => state.ignored.has(person));
	const positions = new ReadPositions(state, input);
	const rooms = joinedRooms(state).filter(room => room !== loadRoom);
	const unmarked = rooms.filter(room => positions.markOf(room) === undefined);
	const inPrivate = latestMatches(
		{room: privately, after: 0},
		latestMessages + 1,
		each => !isAmendment(each) && screen.conversationOf(each) !== null && !isIgnored(each, state),
	);
	const searches = [
		positions.searchPrivate(isKnown ? known.privateAfter : 0),
		...rooms.filter(room => !unmarked.includes(room)).map(room => positions.searchRoom(room)),
	];
	const others = [inPrivate, ...searches];
	const found = await readLatestMentions({read: store.read, state, input, through, known, others});
	// The first visit sets a room's mark, which must not cover a mention that was never printed.
	const earlyMentions = found.mentions.filter(each => unmarked.includes(roomOf(each)));
	const unread = positions
		.unreadIn(earlyMentions, ...searches.map(({found}) => found))
		.filter(each => screen.conversationOf(each) !== null && each.text !== '');
	const privateAfter = (unread.find(isPrivate)?.position ?? through + 1) - 1;
	if (client.clusterId === clusterId) file.write(clusterId, {...found.known, privateAfter});
	return {mentions: found.mentions, inPrivate: inPrivate.found, unread, unmarked};
}

function toUnreadMessage(message: ChatMessage, screen: LineScreen): UnreadMessage | undefined {
	if (message.target?.isTopic) return undefined;
	const conversation = screen.conversationOf(message)!;
	const label = labelFrom(message, conversation, screen.input.client);
	return {position: message.position, name: markNameOf(message, screen.state)!, label: safeLine(label)};
}

async function readAllMentions({client, screen, mentions: file}: Sources): Promise<readonly ChatMessage[]> {
	const {state, input} = screen;
	const {read, lastPosition: through} = client.store;
	return (await readLatestMentions({read, state, input, through, known: file.read(client.clusterId)}))
		.mentions;
}

async function printUnread({client, screen}: Sources, isClearing: boolean): Promise<void> {
	const positions = isClearing ? [] : screen.backlog.next;
	const messages = await readPositions(client.store.read, positions);
	screen.show(
		messages.filter(each => !isIgnored(each, screen.state)),
		{isRequested: true},
	);
	log(screen.backlog.advance(positions.at(-1) ?? Number.POSITIVE_INFINITY));
}

/** Prints the messages that a command has asked for, oldest first. */
export async function printListing(sources: Sources, listing: Listing): Promise<void> {
	const {client, screen} = sources;
	if (listing.type === 'unread') return printUnread(sources, listing.isClearing);
	if (listing.type === 'private') return printHistory(client, screen, listing.count);
	const show = (messages: readonly ChatMessage[]) => screen.show(messages, {isRequested: true});
	if (listing.type === 'room') {
		const {room} = listing;
		// Mark the room as read before fetching it, or a quick /quit would leave its whole history unread.
		screen.backlog.onPrinted(room, client.store.lastPosition);
		const messages = await client.read({
			room,
			limit: messagesOnJoining,
			before: client.store.lastPosition + 1,
		});
		const snapshot = client.store.getSnapshot();
		if (snapshot.rooms.some(({name, topic}) => name === room && topic)) log(topicText(room, snapshot));
		show(messages.filter(each => !isIgnored(each, screen.state)));
		return;
	}

	const found = await (listing.type === 'search'
		? search(client, screen, listing.query)
		: readAllMentions(sources));
	show(found);
	log(found.length === 0 ? 'no message matches' : `${countOf(found.length, 'message')} found`);
}

async function search(client: Client, screen: LineScreen, query: string): Promise<readonly ChatMessage[]> {
	const parsed = parseQuery(query, screen.state.conversation)!;
	const {thread} = parsed;
	const request = requestOf(parsed, screen.state, screen.input);
	const found: ChatMessage[] = [];
	const results = () => resultsOf({query, found}, screen.state, screen.input);
	if (request === null || request.after >= client.store.lastPosition) return [];
	for await (const {messages} of readParts(client.store.read, request)) {
		found.push(...messages);
		if (thread === undefined && found.length > maxResults && results().length > maxResults) break;
	}

	if (thread !== undefined) return results();
	if (results().length > maxResults) log(`these are the last ${maxResults}; before:DATE finds earlier ones`);
	return results().slice(0, maxResults).reverse();
}

async function printHistory(client: Client, screen: LineScreen, count: number): Promise<void> {
	const messages = await client.readMatching(
		{room: privately, after: 0, by: -1, limit: count + 1},
		message => screen.conversationOf(message) !== null,
	);
	if (messages.length === 0) log('you have no private messages');
	screen.show(messages.slice(-count), {isRequested: true});
	if (messages.length > count) logOmission(count);
}

const logOmission = (count: number): void =>
	log(`earlier private messages are left out; /history ${5 * count} prints the last ${5 * count}`);
