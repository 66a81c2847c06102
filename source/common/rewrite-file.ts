import {
	closeSync,
	fchmodSync,
	fchownSync,
	fstatSync,
	fsyncSync,
	ftruncateSync,
	readFileSync,
	renameSync,
	type Stats,
	writeFileSync,
	writeSync,
} from 'node:fs';
import {openRegularSync} from './regular-file.ts';
import {attempt, codeOf, withPath} from './system-errors.ts';
import {flushParent, withTemporaryFile} from './user-file.ts';

/** The errors for a read-only directory, a file that is a mount point, and an owner or mode that cannot be set. */
const irreplaceableCodes: ReadonlySet<string | undefined> = new Set([
	'EACCES',
	'EBUSY',
	'EINVAL',
	'ENOSYS',
	'ENOTSUP',
	'EPERM',
	'EROFS',
]);

/**
 * Durably changes the text of an existing JSON file, and keeps its mode, owner and hard links. A failed write leaves
 * the old text. So does a crash, unless the file cannot be replaced by an equal one, and is overwritten in place.
 * Throws a SpecialFileError, also for a symbolic link, or the system's error.
 */
export function rewriteJsonFile(path: string, text: string): void {
	const file = openRegularSync(path, 'update');
	try {
		const status = fstatSync(file);
		if (status.nlink === 1 && tryReplace(path, text, status)) flushParent(path);
		else overwrite(file, Buffer.from(text));
	} catch (error) {
		throw withPath(error, path);
	} finally {
		closeSync(file);
	}
}

function tryReplace(path: string, text: string, {uid, gid, mode}: Stats): boolean {
	const fill = (file: number): void => {
		fchownSync(file, uid, gid);
		fchmodSync(file, mode & 0o777);
		writeFileSync(file, text, {flush: true});
	};
	try {
		withTemporaryFile(path, 0o600, fill, temporary => renameSync(temporary, path));
		return true;
	} catch (error) {
		if (irreplaceableCodes.has(codeOf(error))) return false;
		throw error;
	}
}

/** Pads the old and the new text to one length with spaces, which JSON ignores. A full disk thus fails the padding. */
function overwrite(file: number, bytes: Buffer): void {
	const old = readFileSync(file);
	const padded = (content: Buffer): Buffer =>
		Buffer.concat([content, Buffer.alloc(Math.max(old.length, bytes.length) - content.length, ' ')]);
	try {
		for (const content of [old, bytes]) writeFromStart(file, padded(content));
		ftruncateSync(file, bytes.length);
		fsyncSync(file);
	} catch (error) {
		attempt(() => writeFromStart(file, old));
		attempt(() => ftruncateSync(file, old.length));
		throw error;
	}
}

function writeFromStart(file: number, bytes: Buffer): void {
	for (let done = 0; done < bytes.length; ) done += writeSync(file, bytes, done, bytes.length - done, done);
	fsyncSync(file);
}
