import type {ChatMessage} from '../chat/state/types.ts';
import {proseOf} from '../chat/text/markdown.ts';
import {searchable} from '../common/searchable.ts';

/** A message to jump to. `position` is a message number. */
export type SearchGoal =
	| {readonly type: 'mention'; readonly nicks: readonly string[]; readonly ownClient: string}
	/** The first message of the conversation. */
	| {readonly type: 'first'}
	| {readonly type: 'position'; readonly position: number}
	| {readonly type: 'slot'; readonly slot: number};

/**
 * Whether a message replies to one of a person's nicks, or contains one as a whole word in any case, outside
 * code and links.
 */
export const mentions = ({target, text}: ChatMessage, nicks: readonly string[]): boolean =>
	nicks.some(nick => {
		if (target?.reference?.nick === nick && text !== '') return true;
		const word = new RegExp(`(?<![\\p{L}\\p{N}_-])${searchable(nick)}(?![\\p{L}\\p{N}_-])`, 'u');
		// Parsing Markdown is slow, so first look for the nick in the raw text.
		return word.test(searchable(text)) && word.test(searchable(proseOf(text)));
	});

export function matches(goal: SearchGoal, message: ChatMessage): boolean {
	switch (goal.type) {
		case 'mention':
			return (
				message.client !== goal.ownClient &&
				!goal.nicks.includes(message.nick) &&
				mentions(message, goal.nicks)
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
	/** The search starts just past this position and runs backwards (`by` is -1) or forwards (1). */
	readonly from: number;
	readonly by: -1 | 1;
};
