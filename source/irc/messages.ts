import {roomPattern} from '../chat/protocol/limits.ts';
import {annotatedText, describeAmendment, isAmendment} from '../chat/state/amendments.ts';
import type {LoggedFounding} from '../chat/state/foundings.ts';
import {isPrivate, roomOf} from '../chat/state/rooms.ts';
import type {ChatMessage} from '../chat/state/types.ts';
import {safeNick} from '../common/safe-text.ts';
import {excerptOf, ircText, maxLineBytes, splitText} from './line.ts';
import {formatMsgid, lineIdOf} from './line-id.ts';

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
 * Returns a nick's host. Clients and bots recognise people by their hosts, so no two nicks share one. It has no dot,
 * because bots would widen it to a domain. The nick is not normalised, which could give it spaces.
 */
export const hostOf = (nick: string): string => `paxos/${nick}`;

/** Returns a nick's `nick!user@host` prefix (RFC 2812, section 2.3.1), such as `ann!chat@paxos/ann`. */
export const maskOf = (nick: string): string => `${nick}!${maskUser}@${hostOf(nick)}`;

/** The tags that a client has negotiated: `time` (IRCv3 server-time) and `msgid` (message-tags). */
export type TagOptions = {
	readonly hasTime: boolean;
	readonly hasIds: boolean;
	/** The chat's foundings, which msgids name. */
	readonly foundings: readonly LoggedFounding[];
};

/**
 * Formats a chat message as CRLF-terminated IRC lines: one per line of text, or more if a line is too long.
 */
export function toLines(message: ChatMessage, tags: TagOptions, mask: string): string {
	const {nick, target, text} = message;
	const format = (commands: readonly string[]) => formatLines(message, commands, mask, tags);
	if (target?.isTopic) {
		// A second line would replace the topic, so one that does not fit is cut.
		const command = `TOPIC ${nameOf(message)} :`;
		const maxBytes = maxLineBytes - Buffer.byteLength(`:${mask} ${command}\r\n`);
		return format([command + excerptOf(ircText(text.trim()), maxBytes)]);
	}

	// IRC cannot edit a line once it is shown, so describe the change in a notice, which bots do not answer.
	if (isAmendment(message))
		return format(
			toTextCommands(
				{...message, text: describeAmendment(message), target: {...target, isNotice: true}},
				mask,
			),
		);
	const [, invitedTo = ''] = (isPrivate(message) && invitation.exec(text)) || [];
	if (roomPattern.test(invitedTo) && text.startsWith(actionOf(nick)))
		return format([`INVITE ${nameOf(message)} ${invitedTo}`]);
	return format(toTextCommands(message, mask));
}

/**
 * Formats a past message as IRC lines, rendering topic changes and invitations as text. Clients without batch
 * or server-time support get timestamped notices, which bots must not answer.
 */
export function toHistoryLines(
	message: ChatMessage,
	{batch, ...tags}: TagOptions & {readonly batch: string | undefined},
	mask: string,
): string {
	const {nick, target, text} = message;
	const shown = target?.isTopic
		? {...message, text: `${actionOf(nick)}set the topic: ${text.trim()}`}
		: message;
	const format = (commands: readonly string[]) => formatLines(message, commands, mask, tags, batch);
	if (batch !== undefined || tags.hasTime) return format(toTextCommands(shown, mask));
	const author = shown.text.startsWith(actionOf(nick)) ? '' : `<${safeNick(nick)}> `;
	const notice = {...shown, target: {...target, isNotice: true}} as const;
	return format(toTextCommands(notice, mask, `[${timeOf(message)}] ${author}`));
}

const timeOf = ({at}: ChatMessage): string =>
	`${new Date(at).toISOString().slice(0, 16).replace('T', ' ')} UTC`;

/**
 * Formats a message's IRC commands as complete lines, each with tags (including a msgid), sender and CRLF.
 */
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

const nameOf = (message: ChatMessage): string =>
	isPrivate(message) ? safeNick(roomOf(message).slice(1)) : ircText(roomOf(message));

/** Returns the prefix that marks a chat message as an action (`/me`). */
const actionOf = (nick: string): string => `* ${nick} `;

/**
 * Bytes that each line reserves for the sender's mask and the target: enough for any ASCII nick. Nicks change
 * over time, but the points where a text is split must not, because msgids refer to them. For the same reason, a
 * new form of the mask must keep its length.
 */
const reservedNickBytes = 16;
const reservedMaskBytes = maskOf('n'.repeat(reservedNickBytes)).length;

/**
 * Splits a message into PRIVMSG or NOTICE commands. If `label` is given, it prefixes each line, and `/me`
 * actions are sent as plain text.
 */
function toTextCommands(message: ChatMessage, mask: string, label = ''): readonly string[] {
	const {nick, target} = message;
	const text = annotatedText(message);
	const action = actionOf(nick);
	const isAction = label === '' && text.startsWith(action);
	const [open, close] = isAction ? ['\u0001ACTION ', '\u0001'] : [label, ''];
	const command = target?.isNotice ? 'NOTICE' : 'PRIVMSG';
	const name = nameOf(message);
	const maxBytes =
		maxLineBytes -
		Math.max(reservedMaskBytes, Buffer.byteLength(mask)) -
		Math.max(reservedNickBytes, Buffer.byteLength(name)) -
		Buffer.byteLength(`: ${command}  :${open}${close}\r\n`);
	return (isAction ? text.slice(action.length) : text)
		.split(/\r?\n/)
		.flatMap(row => splitText(ircText(row), maxBytes))
		.map(part => `${command} ${name} :${open}${part === '' ? ' ' : part}${close}`);
}

/**
 * Returns the text of an INVITE, which is sent as a private message so that it also reaches non-IRC clients.
 */
export const invitationTo = (nick: string, room: string): string => `* ${nick} invites you to ${room}`;
const invitation = /^\* \S+ invites you to (#\S+)$/;

/** Converts a PRIVMSG body to chat text. Returns undefined for CTCP requests other than ACTION. */
export function toText(nick: string, text: string): string | undefined {
	const action = /^\u0001ACTION (.*?)\u0001?$/s.exec(text)?.[1];
	if (action !== undefined) return `* ${nick} ${action}`;
	return text.startsWith('\u0001') ? undefined : text;
}
