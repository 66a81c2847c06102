import {roomPattern} from '../chat/model/protocol/limits.ts';
import {isAmendment} from '../chat/model/state/amendments.ts';
import type {LoggedFounding} from '../chat/model/state/foundings.ts';
import {groupKey, isGroup, maxPeople} from '../chat/model/state/group-names.ts';
import {isPrivate, roomOf} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {annotatedText, describeAmendment} from '../chat/model/text/plain-text.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {excerptOf, ircText, maxLineBytes, splitText} from './line.ts';
import {formatMsgid, lineIdOf} from './line-id.ts';
import {fitsQuery} from './pseudo-nicks.ts';

/** The IRCv3 capabilities that clients may request. */
export const capabilities = [
	'server-time',
	'message-tags',
	'echo-message',
	'cap-notify',
	'batch',
	'multi-prefix',
	'userhost-in-names',
	'sasl',
	'draft/chathistory',
] as const;

/** Clients tell a server from a person by the dot, which no nick can contain. The name is never looked up. */
export const serverName = 'paxos.chat';

/** The user name in every mask. A client's own is not shown, because it could copy that of somebody else. */
export const maskUser = 'chat';

/**
 * Returns a nick's host. Clients and bots recognise people by their hosts, so no two nicks share one. It has
 * no dot, because bots would widen it to a domain. The nick is not normalised, which could give it spaces.
 */
export const hostOf = (nick: string): string => `paxos/${nick}`;

/** Returns a nick's `nick!user@host` prefix (RFC 2812, section 2.3.1), such as `ann!chat@paxos/ann`. */
export const maskOf = (nick: string): string => `${nick}!${maskUser}@${hostOf(nick)}`;

/**
 * Returns a pseudo-nick's mask. No two groups share a host, because irssi would take one for the other
 * renamed.
 */
export const groupMaskOf = (pseudoNick: string, key: string): string =>
	`${pseudoNick}!${maskUser}@group/${key}`;

/** Whom a message's lines are from and to, as one client is told. */
export type Envelope = {
	readonly mask: string;
	/** A room, a nick or a pseudo-nick. */
	readonly to: string;
	/** The nick with which every line begins, if the mask is not the author's. */
	readonly author?: string;
	/** Precedes `author` if the lines are notices from the server, and names their group. */
	readonly heading?: string;
};

export const roomEnvelopeOf = (message: ChatMessage): Envelope => ({
	mask: maskOf(safeNick(message.nick)),
	to: ircText(roomOf(message)),
});

/**
 * Returns the envelope in which the client `to` gets a message of a group. `author` is omitted for its own.
 */
export function groupEnvelopeOf(key: string, pseudoNick: string, to: string, author?: string): Envelope {
	if (!fitsQuery(pseudoNick)) {
		const heading = `[${excerptOf(pseudoNick, reservedPseudoNickBytes)}] `;
		return {mask: serverName, to, author: author ?? to, heading};
	}

	if (author === undefined) return {mask: maskOf(to), to: pseudoNick};
	return {mask: groupMaskOf(pseudoNick, key), to, author};
}

/** The tags that a client has negotiated: `time` (IRCv3 server-time) and `msgid` (message-tags). */
export type TagOptions = {
	readonly hasTime: boolean;
	readonly hasIds: boolean;
	/** The chat's foundings, which msgids name. */
	readonly foundings: readonly LoggedFounding[];
};

/** Formats a message as IRC lines with CRLF: one per line of text, or more for a long one. */
export function toLines(message: ChatMessage, tags: TagOptions, envelope: Envelope): string {
	const {nick, target, text} = message;
	const {mask, to} = envelope;
	const format = (commands: readonly string[]) => formatLines(message, commands, mask, tags);
	if (target?.isTopic) {
		// A second line would replace the topic, so one that does not fit is cut.
		const command = `TOPIC ${to} :`;
		const maxBytes = maxLineBytes - Buffer.byteLength(`:${mask} ${command}\r\n`);
		return format([command + excerptOf(ircText(text.trim()), maxBytes)]);
	}

	// IRC cannot edit a line once it is shown, so describe the change in a notice, which bots do not answer.
	if (isAmendment(message))
		return format(
			toTextCommands(
				{...message, text: describeAmendment(message), target: {...target, isNotice: true}},
				envelope,
			),
		);
	const [, invitedTo = ''] = (isPrivate(message) && !isGroup(message) && invitation.exec(text)) || [];
	if (roomPattern.test(invitedTo) && text.startsWith(actionOf(nick)))
		return format([`INVITE ${to} ${invitedTo}`]);
	return format(toTextCommands(message, envelope));
}

/**
 * Formats a past message as IRC lines, rendering topic changes and invitations as text. Clients without batch
 * or server-time support get timestamped notices, which bots must not answer.
 */
export function toHistoryLines(
	message: ChatMessage,
	{batch, ...tags}: TagOptions & {readonly batch: string | undefined},
	envelope: Envelope,
): string {
	const {nick, target, text} = message;
	const shown = target?.isTopic
		? {...message, text: `${actionOf(nick)}set the topic: ${text.trim()}`}
		: message;
	const format = (commands: readonly string[]) => formatLines(message, commands, envelope.mask, tags, batch);
	if (batch !== undefined || tags.hasTime) return format(toTextCommands(shown, envelope));
	const isNamed = envelope.author !== undefined || shown.text.startsWith(actionOf(nick));
	const author = isNamed ? '' : `<${safeNick(nick)}> `;
	const notice = {...shown, target: {...target, isNotice: true}} as const;
	return format(toTextCommands(notice, envelope, `[${timeOf(message)}] ${author}`));
}

const timeOf = ({at}: ChatMessage): string =>
	`${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

/** Completes each command with its tags, its sender and CRLF. */
function formatLines(
	{at, position}: ChatMessage,
	commands: readonly string[],
	mask: string,
	{foundings, hasIds, hasTime}: TagOptions,
	batch?: string,
): string {
	const sharedTags = [
		...(batch === undefined ? [] : [`batch=${batch}`]),
		...(hasTime ? [`time=${new Date(at).toISOString()}`] : []),
	];
	const lines = commands.map((command, index) => {
		const id = formatMsgid(lineIdOf(position, index, commands.length), foundings);
		const tags = hasIds ? [...sharedTags, `msgid=${id}`] : sharedTags;
		return `${tags.length > 0 ? `@${tags.join(';')} ` : ''}:${mask} ${command}\r\n`;
	});
	return lines.join('');
}

/** Returns the prefix that marks a chat message as an action (`/me`). */
const actionOf = (nick: string): string => `* ${nick} `;

/**
 * Bytes that each line reserves for the sender's mask and the target: enough for any ASCII nick. Nicks change
 * over time, but the points where a text is split must not, because msgids refer to them. For the same
 * reason, a new form of the mask must keep its length.
 */
const reservedNickBytes = 16;
const reservedMaskBytes = maskOf('n'.repeat(reservedNickBytes)).length;
const reservedPseudoNickBytes = (maxPeople - 1) * (reservedNickBytes + 1) - 1;
/** Likewise for a group: the bytes of its mask, the target, and the author in front of the text. */
const reservedGroupBytes =
	groupMaskOf('', groupKey([])).length + reservedPseudoNickBytes + 2 * reservedNickBytes + '<> '.length;

/**
 * Splits a message into PRIVMSG or NOTICE commands. If `label` or the envelope's author is given, it prefixes
 * each line, and `/me` actions are sent as plain text.
 */
function toTextCommands(message: ChatMessage, envelope: Envelope, label = ''): readonly string[] {
	const {author, heading, mask, to} = envelope;
	const text = annotatedText(message);
	const action = actionOf(message.nick);
	const isAction = (label === '' || author !== undefined) && text.startsWith(action);
	const [open, close] = marksOf(envelope, isAction);
	const command = message.target?.isNotice || heading !== undefined ? 'NOTICE' : 'PRIVMSG';
	const addressBytes = isGroup(message)
		? Math.max(reservedGroupBytes + 'PRIVMSG'.length, Buffer.byteLength(mask + command + to + open + close))
		: Math.max(reservedMaskBytes, Buffer.byteLength(mask)) +
			Math.max(reservedNickBytes, Buffer.byteLength(to)) +
			Buffer.byteLength(command + open + close);
	const maxBytes = maxLineBytes - addressBytes - Buffer.byteLength(`:   :${label}\r\n`);
	return (isAction ? text.slice(action.length) : text)
		.split(/\r?\n/)
		.flatMap(row => splitText(ircText(row), maxBytes))
		.map(part => `${command} ${to} :${label}${open}${part === '' ? ' ' : part}${close}`);
}

/** Returns what encloses the text in each line of a message. */
function marksOf(
	{author, heading = ''}: Envelope,
	isAction: boolean,
): readonly [open: string, close: string] {
	if (author !== undefined) return [heading + (isAction ? actionOf(author) : `<${author}> `), ''];
	return isAction ? ['\u0001ACTION ', '\u0001'] : ['', ''];
}

/** An INVITE is sent as a private message with this text, so that it also reaches other clients. */
export const invitationTo = (nick: string, room: string): string => `* ${nick} invites you to ${room}`;
const invitation = /^\* \S+ invites you to (#\S+)$/;

/** Converts a PRIVMSG body to chat text. Returns undefined for CTCP requests other than ACTION. */
export function toText(nick: string, text: string): string | undefined {
	const action = /^\u0001ACTION (.*?)\u0001?$/s.exec(text)?.[1];
	if (action !== undefined) return `* ${nick} ${action}`;
	return text.startsWith('\u0001') ? undefined : text;
}
