/** Finds the first and the last messages of a chat.jsonl, without replaying it. */

import {withRegularFile} from '../../../common/files/regular-file.ts';
import {readAt} from '../../../replication/index.ts';
import type {ChatMessage} from '../../model/state/types.ts';

export type MessageStamp = Pick<ChatMessage, 'position' | 'at'>;

const messageLine = /^\{"position":(\d+),"slot":\d+,"client":[^\n]*"at":(\d+)\}$/gm;
const windowBytes = 4_194_304;

/**
 * Resolves with the messages in the 4 MiB of a log that are nearest to one end and have any, in the log's
 * order.
 */
export const messagesNear = (end: 'first' | 'last', path: string): Promise<readonly MessageStamp[]> =>
	withRegularFile(path, 'read', async file => {
		const {size} = await file.stat();
		// Windows overlap by more than the longest message.
		for (let offset = 0; offset < size; offset += windowBytes / 2) {
			const start = end === 'first' ? offset : Math.max(0, size - offset - windowBytes);
			const text = (await readAt(file, start, Math.min(windowBytes, size - start))).toString();
			const found = Array.from(text.matchAll(messageLine), ([, position, at]) => ({
				position: Number(position),
				at: Number(at),
			}));
			if (found.length > 0) return found;
		}

		return [];
	});

/** The number of messages in a log, and the first and the last one if it has any. */
export type Extent = {readonly count: number; readonly first?: MessageStamp; readonly last?: MessageStamp};

export async function extentOf(path: string): Promise<Extent> {
	const [first, last] = [(await messagesNear('first', path))[0], (await messagesNear('last', path)).at(-1)];
	return first && last ? {count: last.position - first.position + 1, first, last} : {count: 0};
}
