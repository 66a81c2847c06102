import type {ClientSnapshot} from '../chat/client/store/client-store.ts';
import {
	type ChatPart,
	type HistoryEntry,
	isMessage,
	isOmittedFrom,
	isUnloaded,
} from '../chat/client/store/message-history.ts';
import {filterOfConversation} from '../chat/model/people/conversation-filter.ts';
import {
	type Addressed,
	addresseesOf,
	includesName,
	labelOf,
	type Renames,
} from '../chat/model/people/names.ts';
import {namesOf, privateRoom} from '../chat/model/state/group-names.ts';
import {isLoad, loadRoom, mainRoom, type Room} from '../chat/model/state/rooms.ts';
import type {ChatMessage} from '../chat/model/state/types.ts';
import {safeNick} from '../chat/model/text/safe-nick.ts';
import {rememberLast} from '../common/remember-last.ts';
import {safeLine} from '../common/text/safe-text.ts';
import type {ScreenInput} from './cluster-view.ts';
import type {SearchGoal} from './message-search.ts';
import {peopleIn} from './presence.ts';
import type {NotifyLevel, Reader, UiState} from './state.ts';

/**
 * Returns the conversation that a message belongs to: `#ops`, or `@bob` for private messages to and from the
 * person who is now called bob, or `@ann,bob` for a group. Returns null for a private message between other
 * names, such as one that the user received under a name that they have since lost.
 */
export function conversationOf(message: Addressed, {ownNicks, renames}: Reader): string | null {
	const room = message.target?.room ?? mainRoom;
	if (!room.startsWith('@')) return room;
	const recipients = addresseesOf(message).map(([name, person]) => renames.partnerOf(name, person));
	if (!('author' in message)) return privateRoom(withoutUser(recipients, ownNicks));
	const people = [renames.partnerOf(message.nick, message.author), ...recipients];
	const own = people.findIndex(nick => includesName(ownNicks, nick));
	return own === -1 ? null : privateRoom(people.toSpliced(own, 1));
}

/** Drops the user from the names of a private conversation, unless they write only to themselves. */
export function withoutUser(names: readonly string[], ownNicks: readonly string[]): readonly string[] {
	const others = names.filter(name => !includesName(ownNicks, name));
	return others.length > 0 ? others : names.slice(0, 1);
}

/** Returns the names in a list that the user has typed, such as `ann,@bob`. They may be invalid. */
export const typedNames = (list: string): readonly string[] =>
	list.split(',').map(name => name.replace(/^@/, ''));

/**
 * Returns a label for display. The blank after each comma tells a group from a nick with a letter that looks
 * like one.
 */
export const spacedLabel = (label: string): string => label.replaceAll(',', ', ');

/**
 * Returns the label of a conversation. The names in `spelling`, such as `@Bob,Ann`, serve where no others are
 * known.
 */
export function labelFor(name: string, spelling: string, client: ClientSnapshot): string {
	if (!name.startsWith('@')) return labelOf(name, client);
	const spell = (each: string) => namesOf(spelling).find(other => includesName([each], other)) ?? each;
	return labelOf(`@${namesOf(name).map(spell).join()}`, client);
}

/**
 * Returns the label of the conversation that a message is in. Its author's spelling serves if no other is
 * known.
 */
export const labelFrom = ({nick}: Addressed, name: string, client: ClientSnapshot): string =>
	labelFor(name, `@${nick}`, client);

/** Whether the user wrote a message, on any device and under any nick. */
export function isByUser(
	message: ChatMessage,
	{ownNicks, renames}: Reader,
	{client, info}: ScreenInput,
): boolean {
	// The name tells the user from their load sessions, and the id from an earlier owner of the name.
	const isSamePerson = client.profile === null || client.profile.person === message.author;
	return message.client === info.client || (isSamePerson && ownNicks.includes(renames.authorOf(message)));
}

/** Whether the log lets the user edit and delete a message. */
export function isAuthor(message: ChatMessage, reader: Reader, input: ScreenInput): boolean {
	const {profile} = input.client;
	return profile === null ? isByUser(message, reader, input) : profile.person === message.author;
}

/** Whether this device was removed from its person. It can still read the rooms of an open chat. */
export const isRemovedDevice = ({client}: ScreenInput): boolean => client.profile?.person === '';

export const notifyLevelOf = (name: string, {notifyLevels}: UiState): NotifyLevel =>
	notifyLevels.get(name) ?? 'mentions';

/** Returns notification levels under the names that their conversations have now. */
export const renameLevels = (levels: UiState['notifyLevels'], renames: Renames): UiState['notifyLevels'] =>
	new Map(Array.from(levels, ([name, level]) => [renames.conversationOf(name), level]));

type Shown = Reader & Pick<UiState, 'conversation'>;

/** Describes the current conversation as a filter for loading history. */
export function partOf(state: Shown): ChatPart {
	const {conversation, ownNicks, renames} = state;
	const isPrivate = conversation.startsWith('@');
	return {
		name: isPrivate ? [conversation, renames.version, ...ownNicks].join(' ') : conversation,
		...filterOfConversation(conversation, renames),
		includes: message => conversationOf(message, state) === conversation,
	};
}

/** A part of the chat to search. Without a `room`, it covers all conversations except the load room. */
export type SearchedPart = Omit<ChatPart, 'name'>;

/**
 * Returns the part of the chat to search. A search for a mention covers all conversations except the
 * load-test room, which is searched only while it is the current conversation.
 */
export function searchedPart(state: Shown, {type}: Pick<SearchGoal, 'type'>): SearchedPart {
	if (type === 'first' || state.conversation === loadRoom) return partOf(state);
	return {includes: message => !isLoad(message) && conversationOf(message, state) !== null};
}

const cache = new WeakMap<
	readonly HistoryEntry[],
	{readonly name: string; readonly entries: readonly HistoryEntry[]}
>();

/** Returns the current conversation's history: its messages, and placeholders for unloaded ranges. */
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

export const messagesIn = (state: Shown, input: Parameters<typeof entriesIn>[1]): readonly ChatMessage[] =>
	entriesIn(state, input).filter(isMessage);

/**
 * Returns the text shown in place of a topic change or a redacted message; undefined for ordinary messages.
 * `redacted` maps positions to the nick that redacted them.
 */
export function noteOf(message: ChatMessage, redacted: ReadonlyMap<number, string>): string | undefined {
	const {nick, position, target, text} = message;
	if (message.isDeleted) return `${nick} deleted a message`;
	if (text === '') return `${redacted.get(position) ?? 'an administrator'} removed a message from ${nick}`;
	return target?.isTopic ? describeTopic(message) : undefined;
}

const describeTopic = ({nick, text}: Pick<ChatMessage, 'nick' | 'text'>): string =>
	text.trim() === '' ? `${nick} removed the topic` : `${nick} set the topic: ${text.trim()}`;

const maxNamed = 10;
const maxListed = 20;
const topicsOf = rememberLast(
	(rooms: readonly Room[]) => new Map(rooms.map(({name, topic}) => [name, topic])),
);

/** Describes a room's known occupants and its topic: `ann, bob - release on Friday`. */
export function describeRoom(name: string, client: ClientSnapshot): string {
	const people = peopleIn(name, client);
	const nicks = (people ?? []).map(({nick}) => safeNick(nick));
	const hidden = nicks.length - maxNamed;
	const named = hidden > 0 ? [...nicks.slice(0, maxNamed), `${hidden} more`] : nicks;
	const topic = safeLine(topicsOf(client.rooms).get(name) ?? '');
	return [people?.length === 0 ? 'nobody is there' : named.join(', '), topic]
		.filter(text => text !== '')
		.join(' - ');
}

/** Returns the names of all rooms that have occupants or messages, #main first. */
export const roomNames = ({rooms, people}: Pick<ClientSnapshot, 'people' | 'rooms'>): readonly string[] => [
	...new Set([
		mainRoom,
		...[...rooms.map(({name}) => name), ...(people ?? []).flatMap(each => each.rooms)].sort(),
	]),
];

/** Returns a line for each of the first `maxListed` rooms, then a count of the rest followed by `advice`. */
export function roomLines(client: ClientSnapshot, advice = ''): readonly string[] {
	const names = roomNames(client);
	const shown = names.slice(0, maxListed).map(name => `${name}: ${describeRoom(name, client)}`);
	const hidden = names.length - shown.length;
	return hidden > 0 ? [...shown, `and ${hidden} more${advice}`] : shown;
}

export function topicText(name: string, client: Pick<ClientSnapshot, 'rooms'>): string {
	if (name.startsWith('@')) return 'only rooms have topics';
	const room = client.rooms.find(each => each.name === name);
	if (!room?.topic) return `${name} has no topic; /topic TEXT sets one`;
	return `the topic of ${name} is: ${safeLine(room.topic)} (set by ${safeLine(room.topicBy)})`;
}
