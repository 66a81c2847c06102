/** Reads the messages that line mode prints at its start and for /history, since it cannot scroll back. */
import type {Client} from '../../source/chat/client/client.ts';
import {ClientError} from '../../source/chat/client/client-error.ts';
import {readMentions} from '../../source/chat/client/mentions.ts';
import {mainRoom, privately, roomOf} from '../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';
import {isIgnored} from '../../source/screen/attention.ts';
import type {LineScreen} from '../../source/screen/line-mode/line-screen.ts';
import {log} from '../output.ts';

/** How many recent #main messages, and how many recent private messages, a person sees at startup. */
const latestMessages = 10;

/** Prints the latest #main messages, private messages and mentions, except those that `isPrinted` already. */
export async function printLatest(
	client: Client,
	screen: LineScreen,
	isPrinted: (message: ChatMessage) => boolean,
): Promise<void> {
	const {lastPosition, read} = client.store;
	const isWanted = (message: ChatMessage) => !isIgnored(message, screen.state);
	try {
		const [inMain, inPrivate, mentions] = await Promise.all([
			client.read({room: mainRoom, limit: latestMessages, text: ''}),
			readPrivate(client, screen, latestMessages + 1, isWanted),
			readMentions(read, screen.state.ownNicks, 0, lastPosition, isWanted),
		]);
		const elsewhere = mentions.filter(each => roomOf(each) !== mainRoom);
		const latest = [...inMain, ...inPrivate.slice(-latestMessages), ...elsewhere];
		screen.show(latest.filter(each => !isPrinted(each)).sort((one, other) => one.position - other.position));
		if (inPrivate.length > latestMessages) logOmission(latestMessages);
	} catch (error) {
		if (!(error instanceof ClientError && error.code === 'unanswered')) throw error;
		log(`cannot read the latest messages; /history ${latestMessages} tries the private ones again`);
	}
}

/** Prints the last `count` private messages. */
export async function printHistory(client: Client, screen: LineScreen, count: number): Promise<void> {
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
