import type {ChatMessage, EmojiName, Reaction, Target} from './types.ts';

export const emojiByName: Readonly<Record<EmojiName, string>> = {
	'+1': '👍',
	'-1': '👎',
	heart: '💜',
	joy: '😂',
	tada: '🎉',
	eyes: '👀',
};

export const maxEditsPerMessage = 50;
export const maxReactionsPerMessage = 100;

export type Targeted = {readonly target?: Pick<Target, 'reference'> | undefined};

/** Whether a message edits, deletes or reacts to another one. Readers see only its effect. */
export const isAmendment = ({target}: Targeted): boolean =>
	target?.reference !== undefined && target.reference.kind !== 'reply';

/** Returns the list itself if it has no amendments, as most have none. */
export const withoutAmendments = (messages: readonly ChatMessage[]): readonly ChatMessage[] =>
	messages.some(isAmendment) ? messages.filter(message => !isAmendment(message)) : messages;

/** Whether a message has been edited so often that the log declines further edits. */
export const hasReachedEditLimit = ({editCount = 0}: ChatMessage): boolean => editCount >= maxEditsPerMessage;

/** Returns the position of the message that this one replies to, if it is a reply. */
export const repliedPosition = ({target}: Targeted): number | undefined =>
	target?.reference?.kind === 'reply' ? target.reference.position : undefined;

/**
 * Applies an edit, deletion or reaction to a message and returns the result. Replaying amendments in log
 * order is idempotent, even if the message already reflects some of them.
 */
export function amend(message: ChatMessage, amendment: ChatMessage): ChatMessage {
	const {position, target, text} = amendment;
	if (message.text === '' && target?.reference?.kind !== 'delete') return message;
	switch (target?.reference?.kind) {
		case 'delete':
			return {...withoutContent(message), isDeleted: true};
		case 'edit':
			// An edit has no text if its message was later deleted or redacted.
			return text === '' || position <= (message.lastEdit ?? 0)
				? message
				: {...message, text, lastEdit: position, editCount: (message.editCount ?? 0) + 1};
		case 'react': {
			const {reactions: before = [], ...rest} = message;
			const reactions = applyReaction(before, amendment);
			return reactions.length === 0 ? rest : {...rest, reactions};
		}
		default:
			return message;
	}
}

/** Returns a message as it is after a redaction: no text, edits or reactions. */
export const withoutContent = ({
	lastEdit: _edit,
	editCount: _editCount,
	reactions: _reactions,
	...rest
}: ChatMessage): ChatMessage => ({
	...rest,
	text: '',
});

/**
 * Clears the text of a message, or of an edit of a message, whose position is in `redacted`. Such a text can
 * still arrive from an earlier read or a lagging replica.
 */
export function applyRedactions(message: ChatMessage, redacted: ReadonlyMap<number, string>): ChatMessage {
	const reference = message.target?.reference;
	const {position} = reference?.kind === 'edit' ? reference : message;
	return redacted.has(position) ? withoutContent(message) : message;
}

/** Like `applyRedactions`, for a list. Returns the list itself in a chat without redactions. */
export const allWithRedactions = (
	messages: readonly ChatMessage[],
	redacted: ReadonlyMap<number, string>,
): readonly ChatMessage[] =>
	redacted.size === 0 ? messages : messages.map(message => applyRedactions(message, redacted));

/** Applies a reaction amendment to a list of reactions, adding or removing one entry. Idempotent. */
function applyReaction(
	reactions: readonly Reaction[],
	{nick, position, target}: ChatMessage,
): readonly Reaction[] {
	if (target?.reference?.kind !== 'react') return reactions;
	const {emoji, undoes} = target.reference;
	const others = reactions.filter(each => each.position !== (undoes ?? position));
	if (undoes !== undefined) return others;
	return [...others, {position, nick, emoji}].sort((one, other) => one.position - other.position);
}

/** Groups reactions by emoji, in order of first use. */
export const groupReactions = (
	reactions: readonly Reaction[] = [],
): ReadonlyArray<{readonly emoji: EmojiName; readonly nicks: readonly string[]}> =>
	Array.from(
		Map.groupBy(reactions, ({emoji}) => emoji),
		([emoji, group]) => ({emoji, nicks: group.map(({nick}) => nick)}),
	);
