import type {MessageRange, ReadRequest} from '../../source/chat/model/protocol/events.ts';
import {encodeChatMessage} from '../../source/chat/model/state/message-codec.ts';
import {createTest} from '../../source/chat/model/state/message-filter.ts';
import type {ChatMessage} from '../../source/chat/model/state/types.ts';

/** The maximum number of messages that one read request scans. */
const searched = 500;

/** Answers a read request from an in-memory list of all messages, as a replica would. */
export function readFrom(
	all: readonly ChatMessage[],
	{after, before = all.length + 1, by, limit, ...filter}: ReadRequest,
): MessageRange {
	// The requested messages do not exist yet.
	if (by < 0 && before > all.length + 1) return {after: before - 1, end: before - 1, messages: []};
	const last = Math.min(by < 0 ? before - 1 : after + searched, before - 1, all.length);
	const first = by < 0 ? Math.max(after, last - searched) : after;
	const found = all.slice(first, last).filter(createTest(filter));
	const messages = by < 0 ? found.slice(-limit) : found.slice(0, limit);
	if (found.length <= limit) return {after: first, end: last, messages};
	return by < 0
		? {after: messages[0]!.position - 1, end: last, messages}
		: {after, end: messages.at(-1)!.position, messages};
}

/** Encodes consecutive messages as a section of a log. */
export const sectionOf = (messages: readonly ChatMessage[], after = (messages[0]?.position ?? 1) - 1) => ({
	after,
	end: after + messages.length,
	bytes: Buffer.from(messages.map(encodeChatMessage).join('')),
});

/** A slot reader that returns an empty slot, for tests that do not inspect slots. */
export const readNoSlot = (slot: number) =>
	Promise.resolve({slot, kinds: [], from: 0, through: 0, noOps: [], after: 0, end: 0});
