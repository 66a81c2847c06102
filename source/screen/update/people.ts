import {describeDeviceChanges} from '../../chat/client/describe-devices.ts';
import {nicksOf, type Renames} from '../../chat/model/people/names.ts';
import {describeDenial} from '../../chat/model/protocol/event-text.ts';
import type {Profile} from '../../chat/model/protocol/events.ts';
import {namesOf} from '../../chat/model/state/group-names.ts';
import {everybody, mainRoom} from '../../chat/model/state/rooms.ts';
import {nicksAfterAt} from '../../chat/model/text/addressing.ts';
import {foldCase} from '../../chat/model/text/searchable.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import {suggestion} from '../../common/text/suggestion.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {labelFor, renameLevels} from '../conversations.ts';
import type {Effect} from '../effects.ts';
import {emptyLine} from '../line-editor.ts';
import {describeChanges} from '../panes/participants.ts';
import {isIn, peopleIn} from '../presence.ts';
import {type Conversation, current, newConversation, type UiState, withCurrent} from '../state.ts';
import {withNotice} from './results.ts';

/** Presence changes within this window are merged into one notice, unless a message arrives in between. */
const coalesceMs = 60_000;

/** Adds a notice about the changes of presence in this conversation, except for the initial list. */
export function withPeople(state: UiState, {client, now}: ScreenInput): UiState {
	const {hasAllPeople, people} = client;
	const {conversation} = state;
	if (people === null || !hasAllPeople || people === state.people) return state;
	const next: UiState = {...state, people};
	if (state.people === null) return next;
	const last = state.notices.at(-1);
	const isContinued =
		last?.people !== undefined &&
		last.conversation === conversation &&
		last.afterPosition === state.lastPosition &&
		now - last.people.sinceMs < coalesceMs;
	const {before, sinceMs} = isContinued ? last.people! : {before: state.people, sinceMs: now};
	const text = describeChanges(
		before.filter(each => isIn(conversation)({...each, nick: state.renames.nickOf(each.nick)})),
		people.filter(isIn(conversation)),
		state,
	);
	if (isContinued && text === last.text) return next;
	const notices = isContinued ? state.notices.slice(0, -1) : state.notices;
	// The changes cancelled out, for example a join followed by a leave, so no notice is needed.
	if (text === '') return {...next, notices};
	return withNotice({...next, notices}, text, {now}, {people: {before, sinceMs}});
}

/** Returns the nicks of the user, the members, those who are online and the authors of loaded messages. */
export function knownNicks({ownNicks}: UiState, {client}: ScreenInput): ReadonlySet<string> {
	const {members, messages, people} = client;
	return new Set([...ownNicks, ...members, ...[...(people ?? []), ...messages].map(({nick}) => nick)]);
}

/** How many unknown names of one message are reported. */
const maxUnknownNames = 3;

/** Warns of each mention in a message that reaches nobody, such as a name that nobody has or had. */
export function withUnknownNames(
	state: UiState,
	{target, text}: Effect & {type: 'say'},
	input: ScreenInput,
): UiState {
	const {people, renames} = input.client;
	const mentioned = nicksAfterAt(text);
	if (mentioned.length === 0 || people === null || target?.isTopic) return state;
	const room = target?.room ?? mainRoom;
	const nicks = knownNicks(state, input);
	const known = new Set(Array.from(nicks, foldCase));
	const readers = [...namesOf(renames.conversationOf(room)), ...state.ownNicks].map(foldCase);
	const isAlone =
		room !== mainRoom && peopleIn(room, input.client)?.every(({nick}) => state.ownNicks.includes(nick));
	const warningOf = (names: readonly string[]): string | false | undefined => {
		const name = names.find(each => known.has(each) || renames.isKnown(each));
		if (room.startsWith('@'))
			return (
				name !== undefined &&
				!readers.includes(foldCase(renames.nickOf(name))) &&
				`${name} is not in this conversation, and does not get the message; /invite ${name} opens one with them`
			);
		if (names.includes(everybody))
			return (
				isAlone &&
				`@all reaches only those who have joined ${room}, and 0 others are in it now; /invite NICK calls somebody`
			);
		const hint = /^(?:here|channel|everyone)$/.test(names[0]!)
			? '; @all reaches those who have joined the room'
			: suggestion(names[0]!, nicks);
		return name === undefined && `nobody named ${names[0]} is known here${hint}`;
	};
	return [...new Set(mentioned.flatMap(names => warningOf(names) || []))]
		.slice(0, maxUnknownNames)
		.reduce((next, warning) => withNotice(next, safeLine(warning), input, {isError: true}), state);
}

/** Takes over the user's former nicks, and adds a notice for each device that was added or removed. */
export function withProfile(state: UiState, profile: Profile, input: ScreenInput): UiState {
	if (profile.person === '')
		return state.devices?.length === 0
			? state
			: withNotice({...state, devices: []}, describeDenial('deviceRemoved'), input, {isError: true});
	const {device, devices} = profile;
	const ownNicks = [...new Set([...nicksOf(profile), state.nick])];
	// A list without this device belongs to an identity that the user had earlier.
	const before = state.devices?.some(({id}) => id === device) ? state.devices : devices;
	return describeDeviceChanges(before, devices).reduce(
		(next, text) => withNotice(next, text, input, {kind: 'answer'}),
		{...state, devices, ownNicks} as UiState,
	);
}

/** Renames the private conversations with people who have changed their nick, and merges any duplicates. */
export function withRenames(state: UiState, {client}: ScreenInput): UiState {
	const {renames} = client;
	if (renames === state.renames) return state;
	const conversation = renames.conversationOf(current(state).openedAs ?? state.conversation);
	const renamed = state.conversations.flatMap(each => followRenames(each, renames));
	const conversations = Array.from(
		Map.groupBy(renamed, ({name}) => name),
		([name, same]) => ({
			...same.reduce(mergeConversations),
			label: labelFor(name, same[0]!.label, client),
		}),
	);
	const notices = state.notices.map(each => ({
		...each,
		conversation: renames.conversationOf(each.conversation),
	}));
	const notifyLevels = renameLevels(state.notifyLevels, renames);
	const next = {...state, renames, conversation, conversations, notices, notifyLevels};
	// A merge must not replace the line that the user is typing.
	const {line, anchor} = current(state);
	return withCurrent(next, {line, anchor, unreadCount: 0});
}

/**
 * Renames a conversation. If its `openedAs` turns out to mean somebody else, the draft moves to their
 * conversation.
 */
function followRenames(conversation: Conversation, renames: Renames): readonly Conversation[] {
	const {openedAs = conversation.name, line} = conversation;
	const name = renames.conversationOf(conversation.name);
	const meant = {
		name: renames.conversationOf(openedAs),
		openedAs: renames.isGuess(openedAs) ? openedAs : undefined,
	};
	if (meant.name === name) return [{...conversation, ...meant}];
	return [
		{...conversation, name, openedAs: undefined, line: emptyLine},
		{...newConversation(meant.name), ...meant, line},
	];
}

const mergeConversations = (one: Conversation, other: Conversation): Conversation => ({
	...one,
	openedAs: one.openedAs ?? other.openedAs,
	line: one.line.text === '' ? other.line : one.line,
	inputHistory: [one, other].flatMap(({inputHistory, line}) => inputHistory.concat(line.text || [])),
	unreadCount: one.unreadCount + other.unreadCount,
	mentions: [...one.mentions, ...other.mentions],
	isJoined: one.isJoined || other.isJoined,
	firstUnread:
		one.firstUnread === null
			? other.firstUnread
			: Math.min(one.firstUnread, other.firstUnread ?? one.firstUnread),
});
