import type {ChatMessage} from '../../source/chat/state/types.ts';
import {searchable} from '../../source/common/searchable.ts';

/** What to look for in the chat. `position` is the number of a message. */
export type SearchGoal =
	| {readonly type: 'text'; readonly text: string}
	| {readonly type: 'mention'; readonly nick: string; readonly ownClient: string}
	/** The first message of the conversation. */
	| {readonly type: 'first'}
	| {readonly type: 'position'; readonly position: number}
	| {readonly type: 'slot'; readonly slot: number};

/** Whether a text contains a nick as a whole word. Case is ignored. */
export const mentions = (text: string, nick: string): boolean =>
	new RegExp(`(?<![\\p{L}\\p{N}_-])${searchable(nick)}(?![\\p{L}\\p{N}_-])`, 'u').test(searchable(text));

export function matches(goal: SearchGoal, message: ChatMessage): boolean {
	switch (goal.type) {
		case 'text':
			return searchable(message.text).includes(goal.text);
		case 'mention':
			return (
				message.client !== goal.ownClient && message.nick !== goal.nick && mentions(message.text, goal.nick)
			);
		case 'first':
			return true;
		case 'position':
			return message.position === goal.position;
		case 'slot':
			return message.slot === goal.slot;
	}
}

export type HistorySearch = {
	readonly goal: SearchGoal;
	/** Begins next to this position, and goes back (-1) or on (1) to the end of the chat. */
	readonly from: number;
	readonly by: -1 | 1;
};
