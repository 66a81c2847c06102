/** Counts unread messages and mentions, and decides which message the user is notified of. */

import {messageAt} from '../../chat/client/store/message-history.ts';
import {groupKey, isGroup} from '../../chat/model/state/group-names.ts';
import {isPrivate} from '../../chat/model/state/rooms.ts';
import type {ChatMessage} from '../../chat/model/state/types.ts';
import {isCountable, mentionsUser, opensConversation} from '../attention.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf, isByUser, labelFrom, notifyLevelOf} from '../conversations.ts';
import {type Conversation, maxUnreadMentions, newConversation, type UiState} from '../state.ts';
import {withoutSurplus} from './conversation-limit.ts';

/** The maximum number of unread messages that a start fetches for each conversation. */
export const maxUnread = 500;

/** Whether a message is private or mentions the user, going by its current text. */
export const isForUser = (message: ChatMessage, state: UiState): boolean =>
	message.text !== '' && (isPrivate(message) || mentionsUser(message, state));

type Arrivals = {
	readonly messages: readonly ChatMessage[];
	/** Earlier messages that mention the user only since their last edit. */
	readonly edited?: readonly ChatMessage[];
	/** Whether the user is known to be looking at the end of the current conversation. */
	readonly isWatching?: boolean;
};

/** Returns the name of a message's conversation in read marks. A group's names would be too long. */
export const markNameOf = (message: ChatMessage, state: UiState): string | null =>
	isGroup(message) ? groupKey(message.target!.readers!) : conversationOf(message, state);

/**
 * Returns the position up to which the user's devices have reported each conversation as read; see
 * `markNameOf`.
 */
export function readPositionsOf({renames}: UiState, {client}: ScreenInput): Map<string | null, number> {
	const positions = new Map<string | null, number>();
	for (const [room, position] of client.readMarks) {
		const name = renames.conversationOf(room);
		positions.set(name, Math.max(position, positions.get(name) ?? 0));
	}

	return positions;
}

/** Returns the arrivals from other people that the user has neither read nor answered in another client. */
function unreadAmong({messages, edited = []}: Arrivals, state: UiState, input: ScreenInput): ChatMessage[] {
	const positions = readPositionsOf(state, input);
	const readUpTo = (message: ChatMessage) => positions.get(markNameOf(message, state)) ?? 0;
	for (const message of messages)
		if (isByUser(message, state, input) && message.client !== input.info.client)
			positions.set(markNameOf(message, state), Math.max(message.position, readUpTo(message)));
	return [
		...edited.filter(each => each.lastEdit! > readUpTo(each)),
		...messages.filter(each => each.position > readUpTo(each) && isCountable(each, state, input)),
	];
}

/**
 * Updates the unread counts of background conversations, and the unread mentions of all. A message may open
 * its conversation, and one that the user sent from another client marks everything before it as read.
 */
export function withUnread(state: UiState, {messages, edited = []}: Arrivals, input: ScreenInput): UiState {
	const open = new Map(state.conversations.map(each => [each.name, each]));
	const unread = new Set(unreadAmong({messages, edited}, state, input));
	/** `since` is the position at which the message became news: its own, or that of its edit. */
	const count = (message: ChatMessage, since: number): void => {
		const name = conversationOf(message, state);
		if (name === null || message.target?.isTopic || message.isDeleted) return;
		if (!open.has(name) && !opensConversation(message, state)) return;
		const known = open.get(name) ?? {...newConversation(name), isJoined: false};
		const labeled = isPrivate(message)
			? {
					...known,
					label: labelFrom(message, known.label, input.client),
					...(isGroup(message) && {markName: markNameOf(message, state)!}),
				}
			: known;
		let counted: Conversation | undefined = labeled;
		if (isByUser(message, state, input)) counted = withOwnMessage(labeled, message, since, state);
		else if (unread.has(message)) counted = withUnreadMessage(labeled, message, since, state);
		if (counted) open.set(name, counted);
	};

	for (const message of edited) count(message, message.lastEdit!);
	for (const message of messages) count(message, message.position);
	return {...state, conversations: withoutSurplus([...open.values()])};
}

/**
 * Marks what precedes one of the user's own messages as read. Returns undefined for a message that is older
 * than the unread ones of a background conversation, and so must not change it.
 */
function withOwnMessage(
	conversation: Conversation,
	message: ChatMessage,
	since: number,
	state: UiState,
): Conversation | undefined {
	if (conversation.name === state.conversation)
		return {...conversation, mentions: conversation.mentions.filter(each => each.since > since)};
	if (message.position < (conversation.firstUnread ?? 0)) return undefined;
	const isJoined = conversation.isJoined || isPrivate(message);
	return {...conversation, unreadCount: 0, mentions: [], firstUnread: null, isJoined};
}

/** Counts somebody else's unread message. In the current conversation, only a mention is recorded. */
function withUnreadMessage(
	conversation: Conversation,
	message: ChatMessage,
	since: number,
	state: UiState,
): Conversation {
	const {author, position} = message;
	const isInBackground = conversation.name !== state.conversation;
	const counted = isInBackground ? withMessage(conversation, message, since) : conversation;
	if (!isForUser(message, state)) return counted;
	const others = counted.mentions.filter(each => each.position !== position);
	return {...counted, mentions: [...others, {position, since, author}].slice(-maxUnreadMentions)};
}

/**
 * Like `withUnread`, for a page of missed messages, which are older than the live ones that are already
 * counted.
 */
export function withMissedPage(state: UiState, page: readonly ChatMessage[], input: ScreenInput): UiState {
	const {lastPosition} = state;
	const missedThrough = state.firstLoad?.missedThrough ?? lastPosition;
	const nameOf = (message: ChatMessage) => conversationOf(message, state);
	const live = input.client.messages.filter(
		({position}) => position > missedThrough && position <= lastPosition,
	);
	const answered = new Set(live.filter(each => isByUser(each, state, input)).map(nameOf));
	const next = withUnread(state, {messages: page.filter(each => !answered.has(nameOf(each)))}, input);
	// An answer in this page clears the whole count of its conversation, so the live messages are counted
	// again.
	const firstUnreadIn = ({conversations}: UiState, name: string | null) =>
		conversations.find(each => each.name === name)?.firstUnread ?? Number.POSITIVE_INFINITY;
	const wasCleared = (name: string | null) =>
		firstUnreadIn(state, name) <= missedThrough && firstUnreadIn(next, name) > firstUnreadIn(state, name);
	return withUnread(next, {messages: live.filter(each => wasCleared(nameOf(each)))}, input);
}

/** Counts a message as unread, unless it has only been edited (at `since`) and is still unread anyway. */
function withMessage(conversation: Conversation, {position}: ChatMessage, since: number): Conversation {
	const {firstUnread, unreadCount} = conversation;
	if (since > position && firstUnread !== null && firstUnread <= position) return conversation;
	return {
		...conversation,
		unreadCount: unreadCount + 1,
		firstUnread: Math.min(firstUnread ?? position, position),
	};
}

/**
 * Returns the loaded messages up to position `last` that were edited after it, and now mention the user.
 * Those that are known to have done so before are left out.
 */
export const mentionedByEdit = (state: UiState, last: number, input: ScreenInput): readonly ChatMessage[] =>
	input.client.messages.filter(message => {
		const {position, lastEdit = 0} = message;
		if (position > last || lastEdit <= last || isPrivate(message) || isByUser(message, state, input))
			return false;
		const earlier = messageAt(state.messages, position);
		const didBefore = earlier ? mentionsUser(earlier, state) : state.savedMentions.includes(position);
		return !didBefore && mentionsUser(message, state);
	});

/**
 * Forgets the unread mentions that were edited away or deleted, and closes the rooms that only they kept
 * open.
 */
export function withoutWithdrawnMentions(state: UiState, {client: {messages}}: ScreenInput): UiState {
	if (messages === state.messages) return state;
	const conversations = state.conversations.flatMap(each => {
		const remaining = each.mentions.filter(({position}) => {
			const message = messageAt(messages, position);
			const isChanged = message !== undefined && message !== messageAt(state.messages, position);
			return !isChanged || isForUser(message, state);
		});
		if (remaining.length === each.mentions.length) return [each];
		const deleted = each.mentions.filter(({position}) => messageAt(messages, position)?.text === '');
		const unreadCount = Math.max(0, each.unreadCount - deleted.length);
		return remaining.length === 0 && !each.isJoined && each.name.startsWith('#')
			? []
			: [{...each, mentions: remaining, unreadCount}];
	});
	return {...state, conversations, messages};
}

/** Returns the arrivals that ring. They must have been counted, since they may open their conversation. */
export function ringingAmong(state: UiState, arrivals: Arrivals, input: ScreenInput): readonly ChatMessage[] {
	const levels = new Map<string | null, string>(
		state.conversations.map(each => [each.name, notifyLevelOf(each.name, state)]),
	);
	if (arrivals.isWatching) levels.delete(state.conversation);
	const levelOf = (message: ChatMessage) => levels.get(conversationOf(message, state)) ?? 'never';
	const candidates = unreadAmong(arrivals, state, input).filter(
		message => levelOf(message) !== 'never' && message.text !== '' && !message.target?.isTopic,
	);
	return candidates.filter(each => levelOf(each) === 'all' || isForUser(each, state));
}
