/**
 * Answers a viewer's questions about the time before its stream: the latest messages of a room, and which
 * messages have changed.
 */
import type {Client} from '../../../source/chat/client/client.ts';
import {readAll} from '../../../source/chat/client/reading/log-reads.ts';
import {encodeMessagePage} from '../../../source/chat/model/protocol/client-codec.ts';
import {roomPattern} from '../../../source/chat/model/protocol/limits.ts';
import {isAmendment} from '../../../source/chat/model/state/amendments.ts';
import {isLoad, isPrivate, loadRoom} from '../../../source/chat/model/state/rooms.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {isCount} from '../../../source/common/checks.ts';

const roomMessages = 100;
/** The most messages that are searched for changed ones. A page keeps far fewer. */
const maxSearched = 20_000;

/** Answers a request for `/history` with JSON. Resolves with undefined if the request is invalid. */
export async function answerHistory(client: Client, query: URLSearchParams): Promise<string | undefined> {
	const {store} = client;
	await client.read({limit: 1});
	const room = query.get('room');
	const before = store.lastPosition + 1;
	if (room !== null) {
		if (!roomPattern.test(room) || room === loadRoom) return undefined;
		const range = await readAll(store.read, {room, after: 0, before, by: -1, limit: roomMessages});
		return JSON.stringify(encodeMessagePage({...range, isLive: true}));
	}

	const [after, through] = [Number(query.get('after')), Math.min(Number(query.get('through')), before - 1)];
	// After a restore, the same positions hold other messages.
	if ((query.get('cluster') || client.clusterId) !== client.clusterId) return undefined;
	if (!isCount(after) || !isCount(through)) return undefined;
	const range = await readAll(store.read, {
		after,
		before: through + 1,
		by: 1,
		limit: maxSearched,
		text: '',
	});
	if (range.messages.length >= maxSearched) return undefined;
	const messages = range.messages.filter(
		each => !isPrivate(each) && (each.text === '' || each.lastEdit || each.reactions),
	);
	return JSON.stringify(encodeMessagePage({...range, messages, isLive: true}));
}

/**
 * Returns the event that passes on the public edits, deletions and reactions among new messages, if there are
 * any.
 */
export function amendmentsEvent(all: readonly ChatMessage[]): string | undefined {
	const messages = all.filter(each => isAmendment(each) && !isPrivate(each) && !isLoad(each));
	const range = {after: all[0]!.position - 1, end: all.at(-1)!.position, messages, isLive: true};
	return messages.length > 0 ? `amended ${JSON.stringify(encodeMessagePage(range))}` : undefined;
}
