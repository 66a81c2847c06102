/** Reads the messages that line mode prints at its start and on request, since it cannot scroll back. */
import type {Client} from '../../source/chat/client/client.ts';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {readParts} from '../../source/chat/client/log-reads.ts';
import {maxMentions, readMentions, readRoomMentions} from '../../source/chat/client/mentions.ts';
import {mayBeInThread} from '../../source/chat/model/state/amendments.ts';
import {mainRoom, privately, roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {countOf} from '../../source/common/count-of.ts';
import {isCountable, isIgnored, mentionsUser} from '../../source/screen/attention.ts';
import {topicText} from '../../source/screen/conversations.ts';
import type {Listing} from '../../source/screen/line-mode/differences.ts';
import type {LineScreen} from '../../source/screen/line-mode/line-screen.ts';
import {parseQuery, requestOf, resultsOf} from '../../source/screen/search-results.ts';
import {joinedRooms} from '../../source/screen/state.ts';
import {log} from '../output.ts';

/** How many recent #main messages, and how many recent private messages, a person sees at startup. */
const latestMessages = 10;
const messagesOnJoining = 5;
const searchedForReplies = 200;
const maxResults = 20;

/** Prints the latest #main messages, private messages and mentions, except those that `isPrinted` already. */
export async function printLatest(
	client: Client,
	screen: LineScreen,
	isPrinted: (message: ChatMessage) => boolean,
): Promise<void> {
	const isWanted = (message: ChatMessage) => !isIgnored(message, screen.state);
	try {
		const [inMain, inPrivate] = await Promise.all([
			client.read({room: mainRoom, limit: latestMessages, text: ''}),
			readPrivate(client, screen, latestMessages + 1, isWanted),
		]);
		// The read marks, which name the user's rooms, have arrived by now.
		const mentions = await readAllMentions(client, screen);
		const elsewhere = mentions.filter(each => roomOf(each) !== mainRoom);
		const latest = [...inMain, ...inPrivate.slice(-latestMessages), ...elsewhere];
		screen.show(latest.filter(each => !isPrinted(each)).sort((one, other) => one.position - other.position));
		if (inPrivate.length > latestMessages) logOmission(latestMessages);
	} catch (error) {
		if (!(error instanceof ClientError && error.code === 'unanswered')) throw error;
		log(`cannot read the latest messages; /history ${latestMessages} tries the private ones again`);
	}
}

/** Reads the latest mentions of the user, and in their rooms also `@all` and the recent replies to them. */
async function readAllMentions(client: Client, {state, input}: LineScreen): Promise<readonly ChatMessage[]> {
	const {lastPosition, read} = client.store;
	const isWanted = (message: ChatMessage) => isCountable(message, state, input);
	const found = await Promise.all([
		readMentions(read, state.ownNicks, 0, lastPosition, isWanted),
		...joinedRooms(state).flatMap(room => [
			readRoomMentions(read, room, 0, lastPosition, isWanted),
			client
				.read({room, limit: searchedForReplies, text: ''})
				.then(all => all.filter(each => isWanted(each) && mentionsUser(each, state))),
		]),
	]);
	const unique = new Map(found.flat().map(message => [message.position, message]));
	return [...unique.values()].sort((one, other) => one.position - other.position).slice(-maxMentions);
}

/** Prints the messages that a command has asked for, oldest first. */
export async function printListing(client: Client, screen: LineScreen, listing: Listing): Promise<void> {
	if (listing.type === 'private') return printHistory(client, screen, listing.count);
	const show = (messages: readonly ChatMessage[]) => screen.show(messages, {isRequested: true});
	if (listing.type === 'room') {
		const {room} = listing;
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
		: readAllMentions(client, screen));
	show(found);
	log(found.length === 0 ? 'no message matches' : `${countOf(found.length, 'message')} found`);
}

async function search(client: Client, screen: LineScreen, query: string): Promise<readonly ChatMessage[]> {
	const parsed = parseQuery(query, screen.state.conversation)!;
	const {thread} = parsed;
	if (thread !== undefined && thread <= client.store.lastPosition) await client.store.loadOriginal(thread);
	const request = requestOf(parsed, screen.input);
	const found: ChatMessage[] = [];
	const results = () => resultsOf({query, found}, screen.state, screen.input);
	if (request === null || request.after >= client.store.lastPosition) return [];
	for await (const {messages} of readParts(client.store.read, request)) {
		found.push(...messages.filter(message => mayBeInThread(message, parsed.thread)));
		if (thread === undefined && found.length > maxResults && results().length > maxResults) break;
	}

	if (thread !== undefined) return results();
	if (results().length > maxResults) log(`these are the last ${maxResults}; before:DATE finds earlier ones`);
	return results().slice(0, maxResults).reverse();
}

async function printHistory(client: Client, screen: LineScreen, count: number): Promise<void> {
	const messages = await readPrivate(client, screen, count + 1);
	if (messages.length === 0) log('you have no private messages');
	screen.show(messages.slice(-count), {isRequested: true});
	if (messages.length > count) logOmission(count);
}

const logOmission = (count: number): void =>
	log(`earlier private messages are left out; /history ${5 * count} prints the last ${5 * count}`);

const readPrivate = (
	client: Client,
	screen: LineScreen,
	limit: number,
	passes = (_message: ChatMessage) => true,
): Promise<readonly ChatMessage[]> =>
	client.readMatching(
		{room: privately, after: 0, by: -1, limit},
		message => screen.conversationOf(message) !== null && passes(message),
	);
