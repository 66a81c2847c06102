import {includesName} from '../../chat/model/people/names.ts';
import {namesSeveral} from '../../chat/model/state/group-names.ts';
import {safeNick} from '../../chat/model/text/safe-nick.ts';
import {safeLine} from '../../common/text/safe-text.ts';
import type {ScreenInput} from '../cluster-view.ts';
import {conversationOf} from '../conversations.ts';
import type {IgnoredPeople, UiState, UpdateResult} from '../state.ts';
import type {UiEvent} from '../ui-events.ts';
import {showError, showNotice} from './results.ts';

export const ignoredNicks = ({ignored, renames}: UiState): readonly string[] =>
	Array.from(ignored, ([person, nick]) => safeNick(renames.nickOf(nick, person)));

/**
 * Sets the ignored people, forgets their unread mentions and loaded messages, and closes the conversations
 * that only these kept open.
 */
export function withIgnored(state: UiState, ignored: IgnoredPeople): UiState {
	const added = state.messages.filter(({author}) => ignored.has(author) && !state.ignored.has(author));
	const conversations = state.conversations.flatMap(each => {
		const mentions = each.mentions.filter(({author}) => !ignored.has(author));
		const written = added.filter(message => conversationOf(message, state) === each.name);
		const silenced = new Set(
			[
				...each.mentions.filter(mention => !mentions.includes(mention)),
				...written.filter(({position}) => position >= (each.firstUnread ?? Infinity)),
			].map(({position}) => position),
		);
		// A conversation with one person has nothing left to silence after another window has read it.
		const isWithIgnored = written.length > 0 && each.name.startsWith('@') && !namesSeveral(each.name);
		if ((silenced.size > 0 || isWithIgnored) && mentions.length === 0 && !each.isJoined) return [];
		if (silenced.size === 0) return [each];
		const unreadCount = Math.max(0, each.unreadCount - silenced.size);
		if (each.name === state.conversation && mentions.length === each.mentions.length) return [each];
		return [{...each, mentions, unreadCount, firstUnread: unreadCount === 0 ? null : each.firstUnread}];
	});
	return {...state, conversations, ignored};
}

export function ignore(
	state: UiState,
	{person, nick}: Extract<UiEvent, {type: 'ignoredFound'}>,
	input: ScreenInput,
): UpdateResult {
	const name = safeNick(nick);
	const text = `ignoring ${name} on this device: their messages stay readable, but do not ring, notify, count as unread or open a conversation; /unignore ${name} undoes this`;
	return showNotice(withIgnored(state, new Map(state.ignored).set(person, nick)), text, input);
}

/** Stops ignoring everybody who has or had the nick `name`. */
export function unignore(state: UiState, name: string, input: ScreenInput): UpdateResult {
	const {ignored, renames} = state;
	const remaining = [...ignored].filter(
		([person, nick]) =>
			!includesName([nick, renames.nickOf(nick, person)], name) && renames.ownerOf(name) !== person,
	);
	return remaining.length === ignored.size
		? showError(state, safeLine(`${name} is not ignored; /ignore lists those who are`), input)
		: showNotice({...state, ignored: new Map(remaining)}, safeLine(`no longer ignoring ${name}`), input);
}
