/**
 * Records what a restored chat was made from, on the machine of the restore and, through tickets, on the
 * others.
 */

import {join} from 'node:path';
import {readMountedFile} from '../../../replication/index.ts';
import type {MessageStamp} from '../../storage/log/log-ends.ts';

export type Origin = {
	/** The hash of the restored log. */
	readonly hash: string;
	/** The position of its last message, if it was one machine's copy of a live chat, which may have lagged. */
	readonly lastPosition?: number | undefined;
	/** Its last message. 9368517e did not record that. */
	readonly last?: MessageStamp | undefined;
	/** The options that have shaped the chat, as on a command line, if there were any. */
	readonly options?: string | undefined;
};

export const originPath = (data: string): string => join(data, 'restored-from');

export const encodeOrigin = ({hash, lastPosition, last, options}: Origin & {last: MessageStamp}): string =>
	[hash, lastPosition ?? '-', last.position, last.at, ...(options ? [options] : [])].join(' ');

export function decodeOrigin(content = ''): Origin {
	const [hash = '', lagging = '-', position, at, ...options] = content.split(' ');
	return {
		hash,
		lastPosition: lagging === '-' ? undefined : Number(lagging),
		last: at === undefined ? undefined : {position: Number(position), at: Number(at)},
		options: options.join(' ') || undefined,
	};
}

/**
 * Resolves with the origin of the chat in a data directory. Its hash is empty if that chat was not restored.
 */
export const readOrigin = async (data: string): Promise<Origin> =>
	decodeOrigin(await readMountedFile(originPath(data)).catch(() => undefined));
