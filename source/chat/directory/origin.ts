/** Records what a restored chat was made from, on the machine of the restore and, through tickets, on the others. */

import {statSync} from 'node:fs';
import {open} from 'node:fs/promises';
import {join} from 'node:path';
import {text} from 'node:stream/consumers';
import {findChatLog} from './paths.ts';

export type Origin = {
	/** The hash of the restored log. */
	readonly hash: string;
	/** The position of its last message, if it was one machine's copy of a live chat, which may have lagged. */
	readonly lastPosition?: number | undefined;
};

/** How much of a log's end is searched for its last message. */
const tailBytes = 4_194_304;

export const originPath = (data: string): string => join(data, 'restored-from');

export const encodeOrigin = ({hash, lastPosition}: Origin): string =>
	lastPosition === undefined ? hash : `${hash} ${lastPosition}`;

export function decodeOrigin(content = ''): Origin {
	const [hash = '', position] = content.split(' ');
	return {hash, lastPosition: position === undefined ? undefined : Number(position)};
}

/** Resolves with the position of the last message in a stopped replica's log; 0 if it has none, or is unreadable. */
export async function lastPositionIn(directory: string): Promise<number> {
	try {
		const path = await findChatLog(directory);
		const stats = statSync(path);
		if (!stats.isFile()) return 0;
		const tail = await text(
			(await open(path)).createReadStream({start: Math.max(0, stats.size - tailBytes)}),
		);
		return Number([...tail.matchAll(/^\{"position":(\d+),/gm)].at(-1)?.[1] ?? 0);
	} catch {
		return 0;
	}
}
