/**
 * Keeps a device's files, such as its drafts, from being misread or overwritten by a release that cannot read
 * them.
 */
import {hash} from 'node:crypto';
import {join, parse} from 'node:path';
import {TooNewError} from '../../common/errors.ts';
import {readSmallFile} from '../../common/files/small-file.ts';
import {writeUserFile} from '../../common/files/user-file.ts';

/** The format of all these files. It has no marker, but every later one must begin with `{"format":N`. */
const latestFormat = 1;

export const maxDeviceFileBytes = 64 * 1_048_576;

/** Reads one of a device's files. Throws a FileTooLongError or the system's error. */
export const readDeviceFile = (path: string): Buffer => readSmallFile(path, maxDeviceFileBytes);

/** Throws a TooNewError if the text of the file at `path` is in the format of a newer release. */
export function refuseNewerFormat(path: string, text: string): void {
	const format = Number(/^\s*\{\s*"format"\s*:\s*(\d+)/.exec(text)?.[1] ?? latestFormat);
	if (format > latestFormat)
		throw new TooNewError(`${path} has format ${format}, but this release reads only format ${latestFormat}`);
}

/**
 * Durably saves the content of a damaged file beside it, and returns the path of the copy. Its name depends
 * on the content, so no copy replaces another, and repeating the call adds none. Throws the system's error.
 */
export function keepAside(path: string, content: Buffer): string {
	const {dir, name, ext} = parse(path);
	const copy = join(dir, `${name}.damaged-${hash('sha256', content).slice(0, 8)}${ext}`);
	writeUserFile(copy, content, {replaceLink: true});
	return copy;
}
