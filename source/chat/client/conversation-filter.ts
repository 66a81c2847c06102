import type {Renames} from '../model/people/names.ts';
import {maxAliases, maxSearchLength} from '../model/protocol/limits.ts';
import {maxPeople, namesOf} from '../model/state/group-names.ts';
import type {Partners} from '../model/state/places.ts';
import {privately} from '../model/state/rooms.ts';

export type ConversationFilter = {readonly room: string; readonly with?: Partners};

/** Returns a filter that covers a conversation such as `#ops` or `@ann,bob`. It may also select other private messages. */
export function filterOfConversation(conversation: string, renames: Renames): ConversationFilter {
	if (!conversation.startsWith('@')) return {room: conversation};
	const partners = namesOf(conversation).map(name => renames.aliasesOf(name));
	const fits = (aliases: readonly string[]) =>
		aliases.length <= maxAliases && aliases.every(({length}) => length <= maxSearchLength);
	return {room: privately, ...(partners.length <= maxPeople && partners.every(fits) && {with: partners})};
}
