import type {ChatMessage} from '../chat/model/state/types.ts';
import {mentions} from '../chat/model/text/addressing.ts';

/** A message to jump to. `position` is a message number. */
export type SearchGoal =
	| {readonly type: 'mention'; readonly nicks: readonly string[]; readonly ownClient: string}
	/** The first message of the conversation. */
	| {readonly type: 'first'}
	| {readonly type: 'position'; readonly position: number}
	| {readonly type: 'slot'; readonly slot: number};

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
