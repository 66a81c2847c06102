/** Reads the messages that line mode prints at its start and on request, since it cannot scroll back. */
import type {Client} from '../../source/chat/client/client.ts';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {readAll, readParts} from '../../source/chat/client/log-reads.ts';
import {inLogOrder, latestMatches, type Search} from '../../source/chat/client/shared-search.ts';
import {isAmendment} from '../../source/chat/model/state/amendments.ts';
import {mainRoom, privately, roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {countOf} from '../../source/common/count-of.ts';
import {isIgnored} from '../../source/screen/attention.ts';
import {topicText} from '../../source/screen/conversations.ts';
import type {Listing} from '../../source/screen/line-mode/differences.ts';
import type {LineScreen} from '../../source/screen/line-mode/line-screen.ts';
import {parseQuery, requestOf, resultsOf} from '../../source/screen/search-results.ts';
import {readLatestMentions} from '../../source/screen/line-mode/latest-mentions.ts';
import {log} from '../output.ts';
import type {MentionsFile} from './mentions-file.ts';

/** How many recent #main messages, and how many recent private messages, a person sees at startup. */
const latestMessages = 10;
const messagesOnJoining = 5;
const maxResults = 20;

/** What line mode reads earlier messages with. */
export type Reader = {readonly client: Client; readonly screen: LineScreen; readonly mentions: MentionsFile};

/** Prints the latest #main messages, private messages and mentions, except those that `isPrinted` already. */
export async function printLatest(reader: Reader, isPrinted: (message: ChatMessage) => boolean): Promise<void> {
	const {client, screen} = reader;
	const inPrivate = latestMatches(
		{room: privately, after: 0},
		latestMessages + 1,
		each => !isAmendment(each) && screen.conversationOf(each) !== null && !isIgnored(each, screen.state),
	);
	try {
		const {end, messages: inMain} = await readAll(client.store.read, {room: mainRoom, after: 0, by: -1, limit: latestMessages});
		// The read marks, which name the user's rooms, have arrived by now.
		const mentions = await readAllMentions(reader, end, [inPrivate]);
		const elsewhere = mentions.filter(each => roomOf(each) !== mainRoom);
		const latest = inLogOrder(inMain.slice(-latestMessages), inPrivate.found.slice(0, latestMessages), elsewhere);
		screen.show(latest.filter(each => !isPrinted(each)));
		if (inPrivate.found.length > latestMessages) logOmission(latestMessages);
	} catch (error) {
		if (!(error instanceof ClientError && error.code === 'unanswered')) throw error;
		log(`cannot read the latest messages; /history ${latestMessages} tries the private ones again`);
	}
}

/** Reads the user's latest mentions up to position `through`, in one pass with the `others`. */
async function readAllMentions(
	{client, screen, mentions: file}: Reader,
	through: number,
	others: readonly Search[] = [],
): Promise<readonly ChatMessage[]> {
	const {clusterId, store} = client;
	const {state, input} = screen;
	const known = file.read(clusterId);
	const found = await readLatestMentions({read: store.read, state, input, through, known, others});
	if (client.clusterId === clusterId) file.write(clusterId, found.known);
	return found.mentions;
}

/** Prints the messages that a command has asked for, oldest first. */
export async function printListing(reader: Reader, listing: Listing): Promise<void> {
	const {client, screen} = reader;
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
		: readAllMentions(reader, client.store.lastPosition));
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
