import type {ClientSnapshot} from '../../chat/client/store/client-store.ts';
import {includesName, labelOf, toConversationName} from '../../chat/model/people/names.ts';
import type {Presence} from '../../chat/model/protocol/events.ts';
import {namesOf} from '../../chat/model/state/group-names.ts';
import {foldName, mainRoom} from '../../chat/model/state/rooms.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {annotatedText} from '../../chat/model/text/plain-text.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {formatDate, formatTime, type SessionInfo} from '../cluster-view.ts';
import {adviceOnDeparted, departedFrom, offlineMembersIn, peopleIn} from '../presence.ts';
import type {Reader} from '../state.ts';

/** People beyond this limit are counted rather than listed by name. */
const maxListed = 40;
/** The same limit for the list of the whole chat. */
const maxInRoster = 500;
const maxNamed = 3;

/** Describes who is present in a conversation, whether or not they have posted. */
export function participantsText(client: ClientSnapshot, conversation = mainRoom): string {
	const people = peopleIn(toConversationName(conversation), client);
	if (people === null) return describeUnknownPresence(client);
	if (conversation.startsWith('@')) {
		const departed = departedFrom(conversation, client);
		const others = namesOf(labelOf(conversation, client)).filter(name => !departed.includes(name));
		return [adviceOnDeparted(conversation, client) ?? [], others.map(name => describePresence(name, people))]
			.flat()
			.join('; ');
	}

	const where = conversation === mainRoom ? 'here' : `in ${conversation}`;
	const names = people.map(({nick, away}) => {
		const reason = away === null ? '' : away === '' ? ' (away)' : ` (away: ${safeLine(away)})`;
		return `${safeNick(nick)}${reason}`;
	});
	const count = people.length === 1 ? '1 person is' : `${people.length} people are`;
	const present = people.length === 0 ? `nobody is ${where}` : `${count} ${where}: ${listNames(names)}`;
	const offline = offlineMembersIn(conversation, client).map(safeNick);
	return offline.length === 0 ? present : `${present}; offline: ${listNames(offline)}`;
}

/** Lists everybody who has a nick in the chat, whichever rooms they are in. */
export function everybodyText(client: ClientSnapshot): string {
	const {people, hasAllPeople, members, guests} = client;
	if (peopleIn(mainRoom, client) === null || !hasAllPeople) return describeUnknownPresence(client);
	const online = people!.map(({nick}) => nick);
	const present = new Set(online.map(foldName));
	const offline = [...members, ...guests].filter(nick => !present.has(foldName(nick)));
	const describe = (nicks: readonly string[], state: string) => {
		const names = nicks.map(safeNick).sort((one, other) => one.localeCompare(other));
		return nicks.length === 0
			? `nobody is ${state}`
			: `${nicks.length} ${state}: ${listNames(names, maxInRoster)}`;
	};
	return `${describe(online, 'online')}; ${describe(offline, 'offline')}`;
}

const describeUnknownPresence = ({connection: {state, description}}: ClientSnapshot): string =>
	`presence is not known${state === 'online' ? ' yet' : `: ${description}`}`;

function describePresence(name: string, people: readonly Presence[]): string {
	const person = people.find(({nick}) => includesName([name], nick));
	if (!person) return `${name} is not here`;
	if (person.away === null) return `${safeNick(person.nick)} is here`;
	return `${safeNick(person.nick)} is away${person.away && `: ${safeLine(person.away)}`}`;
}

function listNames(names: readonly string[], limit = maxListed): string {
	const hidden = names.length - limit;
	return `${names.slice(0, limit).join(', ')}${hidden > 0 ? ` and ${hidden} more` : ''}`;
}

/** Says in one line who joined, left, changed their nick, went away or came back; empty if nobody did. */
export function describeChanges(
	earlierList: readonly Presence[],
	after: readonly Presence[],
	{ownNicks, renames}: Reader,
): string {
	const before = renames.presenceOf(earlierList);
	const isOther = ({nick}: Presence) => !ownNicks.includes(nick);
	const earlier = new Map(before.map(presence => [presence.nick, presence]));
	const present = new Set(after.map(({nick}) => nick));
	const others = after.filter(isOther);
	const joined = others.filter(({nick}) => !earlier.has(nick));
	const left = before.filter(each => isOther(each) && !present.has(each.nick));
	const changed = others.filter(({nick, away}) => away !== (earlier.get(nick)?.away ?? null));
	const away = changed.filter(each => each.away !== null);
	const back = changed.filter(each => each.away === null);
	const reason = away.length === 1 && away[0]!.away ? `: ${safeLine(away[0]!.away)}` : '';
	const are = ({length}: readonly Presence[]) => (length === 1 ? 'is' : 'are');
	return [
		describeRenames(earlierList, {ownNicks, renames}),
		sentence(joined, 'joined'),
		sentence(left, 'left'),
		sentence(away, `${are(away)} away${reason}`),
		sentence(back, `${are(back)} back`),
	]
		.filter(text => text !== '')
		.join('; ');
}

/** Summarizes which of these people, other than the user, have changed their nick; empty if none has. */
export function describeRenames(people: readonly Presence[], {ownNicks, renames}: Reader): string {
	const changes = people.flatMap(({nick}) => {
		const now = renames.nickOf(nick);
		return now === nick || ownNicks.includes(now) ? [] : [`${safeNick(nick)} is now ${safeNick(now)}`];
	});
	return changes.length > maxNamed ? `${changes.length} people changed their nicks` : changes.join('; ');
}

function sentence(people: readonly Presence[], predicate: string): string {
	if (people.length === 0) return '';
	const names = people.slice(0, maxNamed).map(({nick}) => safeNick(nick));
	const last = names.pop()!;
	if (people.length > maxNamed) return `${people.length} people ${predicate}`;
	return `${names.length === 0 ? '' : `${names.join(', ')} and `}${last} ${predicate}`;
}

/**
 * Returns the lines of a message's text. All but the first are indented, so that none can pass for another
 * message.
 */
export const rowsOf = (message: ChatMessage): readonly string[] =>
	annotatedText(message)
		.split('\n')
		.map((row, index) => (index > 0 ? '\t' : '') + safeLine(row, {keepsTabs: true, keepsJoiners: true}));

/** Formats messages as plain text without control characters. */
export function transcript(messages: readonly ChatMessage[], {isMember}: SessionInfo): string {
	return messages
		.map(message => {
			const {position, slot, nick, at} = message;
			return `#${position}${isMember ? '' : ` slot ${slot}`} ${formatDate(at)} ${formatTime(at)} ${safeNick(nick)}: ${rowsOf(message).join('\n')}\n`;
		})
		.join('');
}
