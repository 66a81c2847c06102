/** Checks the promises of docs/irc.md by comparing what a device has typed and received with the chat log. */

import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import type {IrcUser, TypedLine} from './irc-user.ts';

/** The limits that the documents state for a new device's private messages, and for missed mentions. */
const recentPositions = 1000;
const maxMentions = 20;

const roomOf = ({target}: ChatMessage): string => target?.room ?? '#main';
const isPrivate = (message: ChatMessage): boolean => roomOf(message).startsWith('@');
const isPartyTo = (message: ChatMessage, {nick}: IrcUser): boolean =>
	isPrivate(message) && (message.nick === nick || roomOf(message) === `@${nick}`);
const conversationOf = (message: ChatMessage, {nick}: IrcUser): string =>
	roomOf(message) === `@${nick}` ? `@${message.nick}` : roomOf(message);

/** Returns the complete lines that a user has received since the start of one of their connections. */
const linesOf = ({visits}: IrcUser, firstVisit = 0): readonly string[] =>
	visits.slice(firstVisit).flatMap(({text}) => text.split('\r\n').slice(0, -1));

/** Returns the broken promises. `isKnown` means that the device had joined #main before the first message. */
export function findViolations(
	user: IrcUser,
	log: readonly ChatMessage[],
	isKnown: boolean,
): readonly string[] {
	const own = new Set(user.hasEcho ? [] : user.typed.map(({text}) => text));
	const unseen = log.filter(({text}) => !own.has(text));
	const lines = linesOf(user);
	const owedAfter = isKnown ? 0 : log.length - recentPositions;
	const firstInMain = /msgid=(\d+)(?:\.\w+)? \S+ PRIVMSG #main/.exec(lines.join('\n'))?.[1] ?? log.length;
	const inMain = unseen.filter(message => roomOf(message) === '#main');
	const inPrivate = unseen.filter(message => isPartyTo(message, user));
	const mentions = log.filter(
		({position, text}) => position > owedAfter && text.startsWith(`@${user.nick} `),
	);
	const secrets = log.filter(message => isPrivate(message) && !isPartyTo(message, user));
	return [
		...lines.filter(line => line.startsWith(':paxos.chat 433 ')).map(() => 'was refused its own nick'),
		...checkDelivery(user, '#main', inMain, isKnown ? 0 : Number(firstInMain)),
		...checkDelivery(user, user.nick, inPrivate, owedAfter),
		...mentions
			.slice(-maxMentions)
			.filter(({text}) => !lines.some(line => line.endsWith(text)))
			.map(({text}) => `was never told of the mention ${text}`),
		...user.typed.flatMap(line => checkTypedLine(user, line, log) ?? []),
		...secrets.filter(({text}) => user.sentText.includes(text)).map(({text}) => `was sent another's ${text}`),
	].map(violation => `${user.device} ${violation}`);
}

/** Checks #main or the private messages, whose notices are addressed to `noticesTo`. */
function* checkDelivery(
	user: IrcUser,
	noticesTo: string,
	messages: readonly ChatMessage[],
	owedAfter: number,
): Generator<string> {
	const byText = new Map(messages.map(message => [message.text, message]));
	const missing = new Set(messages.filter(({position}) => position > owedAfter));
	const shown = new Set<ChatMessage>();
	const gapNotice = new RegExp(`NOTICE ${noticesTo} :(\\d+) .* may not have arrived;.* msgid=(\\d+)`);
	// A second break may swallow a notice of repetitions, so those count as soon as they are sent.
	const announced = user.sentText.matchAll(new RegExp(`NOTICE ${noticesTo} :(\\d+) .* may be repeated`, 'g'));
	let repetitions = [...announced].reduce((sum, [, count]) => sum + Number(count), 0);
	for (const line of linesOf(user)) {
		const [, count, after] = gapNotice.exec(line)?.map(Number) ?? [];
		if (after !== undefined)
			for (const each of messages.filter(({position}) => position > after).slice(0, count))
				missing.delete(each);
		const message = byText.get(/ PRIVMSG \S+ :(.*)/.exec(line)?.[1] ?? '');
		if (!message) continue;
		if (shown.has(message) && --repetitions === -1) yield `received ${message.text} again, without a notice`;
		const conversation = conversationOf(message, user);
		const isOvertaken = [...shown].some(
			each => each.position > message.position && conversationOf(each, user) === conversation,
		);
		if (missing.delete(message) && isOvertaken) yield `received ${message.text} out of order`;
		shown.add(message);
	}

	for (const {position, text} of missing) yield `never received ${text} (position ${position})`;
}

function checkTypedLine(
	user: IrcUser,
	{at, text, visit}: TypedLine,
	log: readonly ChatMessage[],
): string | undefined {
	const copies = log.filter(message => message.text === text);
	if (copies.length > 1) return `has ${text} in the log twice`;
	if (copies.some(({nick}) => nick !== user.nick)) return `wrote ${text} as another person`;
	const notices = linesOf(user, visit).filter(line => line.startsWith(':paxos.chat NOTICE '));
	const named = notices.find(line => line.endsWith(text));
	if (copies.length === 1) return named?.includes(' :not sent') ? `was wrongly told ${named}` : undefined;
	// A script knows that it has failed if it was not welcomed.
	if (named || !user.visits[visit]!.text.includes(' 001 ')) return undefined;
	// A time in a notice is only as exact as the link, and the gateway may be delayed as much as the relay.
	const latest = at + 2 * user.link.longestDelayMs;
	const isWarned = notices.some(
		line => Date.parse(/you wrote after (.* UTC)/.exec(line)?.[1] ?? '') <= latest,
	);
	return isWarned ? undefined : `lost ${text} without a warning`;
}
