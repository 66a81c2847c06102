/**
 * Reads whole files up to a limit, since a mistyped path may name a huge file, or an endless one such as a
 * device.
 */
import {closeSync, openSync, readSync} from 'node:fs';
import {UsageError} from '../errors.ts';
import {withPath} from '../system-errors.ts';

/** The size limit of cluster.json, secrets, keys and certificates. */
export const maxSettingsBytes = 1_048_576;
const chunkBytes = 65_536;

/** Thrown when a file exceeds its size limit. Exit code 2. */
export class FileTooLongError extends UsageError {
	readonly reason: string;

	constructor(path: string, maxBytes: number) {
		const reason = `is longer than ${maxBytes} bytes`;
		super(`${path} ${reason}`, {advice: 'check that it is the right file'});
		this.reason = reason;
	}
}

/**
 * Reads a whole file. By default it may be of any type, such as a pipe or a link to a mounted secret; a
 * stricter `open` returns its descriptor. Throws a FileTooLongError or the system's error.
 */
export function readSmallFile(
	path: string,
	maxBytes = maxSettingsBytes,
	open = (name: string): number => openSync(name, 'r'),
): Buffer {
	const file = open(path);
	const chunk = Buffer.allocUnsafe(chunkBytes);
	const parts: Buffer[] = [];
	try {
		for (let length = 0; length <= maxBytes; ) {
			const count = readSync(file, chunk);
			if (count === 0) return Buffer.concat(parts);
			parts.push(Buffer.from(chunk.subarray(0, count)));
			length += count;
		}
	} catch (error) {
		throw withPath(error, path);
	} finally {
		closeSync(file);
	}

	throw new FileTooLongError(path, maxBytes);
}
