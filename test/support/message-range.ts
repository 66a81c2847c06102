import type {MessageRange} from '../../source/chat/model/protocol/events.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';

/** Wraps consecutive messages in a `MessageRange`. */
export const rangeOf = (
	messages: readonly ChatMessage[],
	after = (messages[0]?.position ?? 1) - 1,
): MessageRange => ({after, end: messages.at(-1)?.position ?? after, messages});
