/** Puts amendments into words, for the interfaces that print a message once: line mode, exports and IRC. */
import {emojiByName, groupReactions, type Targeted} from '../state/amendments.ts';
import type {ChatMessage} from '../state/types.ts';

/**
 * Describes an amendment for interfaces that cannot change a printed line, such as `edited #12: new text`.
 * `name` replaces the number of the original message.
 */
export function describeAmendment({target, text}: Targeted & {readonly text: string}, name?: string): string {
	const reference = target!.reference!;
	const {kind, nick, position} = reference;
	const subject = name ?? `#${position}`;
	switch (kind) {
		case 'reply':
			return `replied to ${subject}: ${text}`;
		case 'edit':
			return `edited ${subject}: ${text || '(removed)'}`;
		case 'delete':
			return `deleted ${subject}`;
		case 'react': {
			const emoji = emojiByName[reference.emoji];
			const original = nick === undefined ? subject : `${nick}'s ${subject}`;
			return reference.undoes === undefined
				? `reacted with ${emoji} to ${original}`
				: `removed ${emoji} from ${original}`;
		}
	}
}

/**
 * Returns the text of a message with everything that the TUI shows around it, for plain-text output:
 * `(reply to ann's #12) text (edited) [👍 ann, bob]`.
 */
export function annotatedText({isDeleted, lastEdit, reactions, target, text}: ChatMessage): string {
	if (text === '') return isDeleted ? '(deleted)' : '(removed)';
	const {kind, nick, position} = target?.reference ?? {};
	return [
		...(kind === 'reply' ? [`(reply to ${nick}'s #${position})`] : []),
		text,
		...(lastEdit === undefined ? [] : ['(edited)']),
		...groupReactions(reactions).map(({emoji, nicks}) => `[${emojiByName[emoji]} ${nicks.join(', ')}]`),
	].join(' ');
}
