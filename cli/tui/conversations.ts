import type {ClientSnapshot} from '../../source/chat/client/client-store.ts';
import {
	type ChatPart,
	type HistoryEntry,
	isMessage,
	isOmittedFrom,
	isUnloaded,
} from '../../source/chat/client/message-history.ts';
import {mainRoom, privately, toRoomName} from '../../source/chat/state/rooms.ts';
import type {ChatMessage, Target} from '../../source/chat/state/types.ts';
import {safeLine, safeNick} from '../../source/common/safe-text.ts';
import type {ScreenInput} from './cluster-view.ts';
import {peopleIn} from './panes/participants.ts';
import type {UiState} from './state.ts';

/**
 * Where a message is shown to the person with these nicks: `#ops`, or `@bob` for private messages to and from bob. Null
 * if it is between others: several screens of one user have one identity, and receive the private messages of each.
 */
export function conversationOf(
	message: {readonly nick: string; readonly target?: Target | undefined},
	ownNicks: readonly string[],
): string | null {
	const room = message.target?.room ?? mainRoom;
	if (!room.startsWith('@')) return room;
	if (isNickOf(message.nick, ownNicks)) return toRoomName(room);
	return isNickOf(room.slice(1), ownNicks) ? `@${toRoomName(message.nick)}` : null;
}

const isNickOf = (nick: string, ownNicks: readonly string[]): boolean =>
	ownNicks.some(own => toRoomName(own) === toRoomName(nick));

/** Whether this user has written a message, here or with another program. */
export const isByUser = (
	{client, nick}: ChatMessage,
	{ownNicks}: Pick<UiState, 'ownNicks'>,
	{info}: ScreenInput,
): boolean => client === info.client || ownNicks.includes(nick);

type Shown = Pick<UiState, 'conversation' | 'ownNicks'>;

/** The conversation that is shown, for the history. */
export const partOf = ({conversation, ownNicks}: Shown): ChatPart => ({
	name: conversation.startsWith('@') ? [conversation, ...ownNicks].join(' ') : conversation,
	room: conversation.startsWith('@') ? privately : conversation,
	includes: message => conversationOf(message, ownNicks) === conversation,
});

const cache = new WeakMap<
	readonly HistoryEntry[],
	{readonly name: string; readonly entries: readonly HistoryEntry[]}
>();

/** The history of the conversation that is shown. */
export function entriesIn(
	state: Shown,
	{client}: {readonly client: Pick<ScreenInput['client'], 'entries'>},
): readonly HistoryEntry[] {
	const part = partOf(state);
	const {name, includes} = part;
	const cached = cache.get(client.entries);
	if (cached?.name === name) return cached.entries;
	const entries: HistoryEntry[] = [];
	for (const entry of client.entries) {
		const last = entries.at(-1);
		if (isMessage(entry)) {
			if (includes(entry)) entries.push(entry);
		} else if (!isOmittedFrom(entry, part)) continue;
		else if (isUnloaded(last)) entries[entries.length - 1] = {...last, position: entry.position};
		else entries.push({...entry, omitted: 'unloaded'});
	}

	cache.set(client.entries, {name, entries});
	return entries;
}

/** The loaded messages of the conversation that is shown. */
export const messagesIn = (state: Shown, input: Parameters<typeof entriesIn>[1]): readonly ChatMessage[] =>
	entriesIn(state, input).filter(isMessage);

/** What a message says that is no usual line: a new topic, or that its text was removed. `redacted`: by whom. */
export function noteOf(message: ChatMessage, redacted: ReadonlyMap<number, string>): string | undefined {
	const {nick, position, target, text} = message;
	if (text === '') return `${redacted.get(position) ?? 'an administrator'} removed a message of ${nick}`;
	return target?.isTopic ? describeTopic(message) : undefined;
}

const describeTopic = ({nick, text}: Pick<ChatMessage, 'nick' | 'text'>): string =>
	text.trim() === '' ? `${nick} removed the topic` : `${nick} set the topic: ${text.trim()}`;

const maxNamed = 10;

/** Who is in a room, as far as that is known, and its topic: `ann, bob - release on Friday` */
export function describeRoom(name: string, client: ClientSnapshot): string {
	const people = peopleIn(name, client);
	const nicks = (people ?? []).map(({nick}) => safeNick(nick));
	const hidden = nicks.length - maxNamed;
	const named = hidden > 0 ? [...nicks.slice(0, maxNamed), `${hidden} more`] : nicks;
	const topic = safeLine(client.rooms.find(each => each.name === name)?.topic ?? '');
	return [people?.length === 0 ? 'nobody is there' : named.join(', '), topic]
		.filter(text => text !== '')
		.join(' - ');
}

/** Rooms in which somebody is or has written, #main first. */
export const roomNames = ({rooms, people}: Pick<ClientSnapshot, 'people' | 'rooms'>): readonly string[] => [
	...new Set([
		mainRoom,
		...[...rooms.map(({name}) => name), ...(people ?? []).flatMap(each => each.rooms)].sort(),
	]),
];

/** A line for each room; more than `maxListed` are counted. `advice`: how to see those that are not listed. */
export function roomLines(client: ClientSnapshot, maxListed = 20, advice = ''): readonly string[] {
	const names = roomNames(client);
	const shown = names.slice(0, maxListed).map(name => `${name}: ${describeRoom(name, client)}`);
	const hidden = names.length - shown.length;
	return hidden > 0 ? [...shown, `and ${hidden} more${advice}`] : shown;
}

/** The topic of a room, and who has set it. */
export function topicText(name: string, client: Pick<ClientSnapshot, 'rooms'>): string {
	if (name.startsWith('@')) return 'only a room has a topic';
	const room = client.rooms.find(each => each.name === name);
	if (!room?.topic) return `${name} has no topic; /topic TEXT sets one`;
	return `the topic of ${name} is: ${safeLine(room.topic)} (set by ${safeLine(room.topicBy)})`;
}
