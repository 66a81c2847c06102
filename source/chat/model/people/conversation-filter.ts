import {maxAliases, maxSearchLength} from '../protocol/limits.ts';
import type {Partners} from '../state/audiences.ts';
import {maxPeople, namesOf} from '../state/group-names.ts';
import {privately} from '../state/rooms.ts';
import type {Renames} from './names.ts';

export type ConversationFilter = {readonly room: string; readonly with?: Partners};

/**
 * Returns a filter that covers a conversation such as `#ops` or `@ann,bob`. It may also select other private
 * messages.
 */
export function filterOfConversation(conversation: string, renames: Renames): ConversationFilter {
	if (!conversation.startsWith('@')) return {room: conversation};
	const partners = namesOf(conversation).map(name => renames.aliasesOf(name));
	const fits = (aliases: readonly string[]) =>
		aliases.length <= maxAliases && aliases.every(({length}) => length <= maxSearchLength);
	return {room: privately, ...(partners.length <= maxPeople && partners.every(fits) && {with: partners})};
}
