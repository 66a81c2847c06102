/** The reads that programs request, through the client library or `--json`; see "Reading history" in docs/json.md. */

import type {ReadRequest} from '../protocol/events.ts';
import {privately} from '../state/rooms.ts';
import type {ChatMessage} from '../state/types.ts';
import type {Client} from './client.ts';

/** The values of the filters that a program leaves out. */
export const defaultFilters = {after: 0, by: -1, limit: 50} as const;

/**
 * Reads the messages that pass a program's filters, whose `room` is a result of `toConversationName`. Replicas select
 * private messages only as a whole, so `conversationOf` must tell which of them belong to a room such as `@bob`.
 */
export function readFiltered(
	client: Client,
	filters: ReadRequest,
	conversationOf: (privateMessage: ChatMessage) => string | null,
): Promise<readonly ChatMessage[]> {
	// Stop at the current end, however fast the chat grows.
	const request = {before: Number.POSITIVE_INFINITY, ...filters};
	const {room} = filters;
	if (!room?.startsWith('@')) return client.readMatching(request);
	return client.readMatching(
		{...request, room: privately},
		message => conversationOf(message) === client.store.renames.conversationOf(room),
	);
}
