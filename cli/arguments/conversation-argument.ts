import {toConversationName} from '../../source/chat/model/people/names.ts';
import {validateTarget} from '../../source/chat/model/protocol/target-validation.ts';
import {targetOf} from '../../source/chat/model/state/rooms.ts';
import {UsageError} from '../../source/common/errors.ts';

/**
 * Parses a ROOM argument such as `ops`, `#ops`, `@bob` or `@ann,bob`. Throws a UserError if it is invalid.
 */
export function parseConversation(name: string): string {
	const conversation = toConversationName(/^[#@]/.test(name) ? name : `#${name}`);
	const problem = validateTarget(targetOf(conversation) ?? {}, '');
	if (problem !== undefined) throw new UsageError(`ROOM: ${problem}`);
	return conversation;
}
