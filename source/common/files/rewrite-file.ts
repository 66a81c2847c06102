import {
	closeSync,
	fchmodSync,
	fchownSync,
	fstatSync,
	fsyncSync,
	ftruncateSync,
	linkSync,
	readFileSync,
	renameSync,
	rmSync,
	type Stats,
	writeFileSync,
	writeSync,
} from 'node:fs';
import {attempt, codeOf, withPath} from '../system-errors.ts';
import {openRegularSync} from './regular-file.ts';
import {flushParent, withTemporaryFile} from './user-file.ts';

/**
 * The errors for a read-only directory, a file that is a mount point, and an owner or mode that cannot be
 * set.
 */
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
 * Durably changes the text of an existing JSON file, and keeps its mode, owner, ACL and hard links. A failed
 * write leaves the old text. Node cannot copy an ACL, so the file itself is overwritten, while a copy with
 * the new text stands in for it. A crash thus leaves a whole text at `path`, unless the file cannot be
 * replaced by an equal one. Throws a SpecialFileError, also for a symbolic link, or the system's error.
 */
export function rewriteJsonFile(path: string, text: string): void {
	const file = openRegularSync(path, 'update');
	const aside = `${path}.original-${process.pid}`;
	try {
		const status = fstatSync(file);
		const isKept = tryLink(path, aside);
		if (!((isKept || status.nlink === 1) && tryReplace(path, text, status)))
			overwrite(file, Buffer.from(text));
		else {
			if (isKept) overwriteAside(file, text, aside, path);
			flushParent(path);
		}
	} catch (error) {
		throw withPath(error, path);
	} finally {
		attempt(() => rmSync(aside));
		closeSync(file);
	}
}

/** Gives a file a second name. That fails for a mount point, and on a file system without hard links. */
function tryLink(path: string, name: string): boolean {
	try {
		rmSync(name, {force: true});
		linkSync(path, name);
		return true;
	} catch {
		return false;
	}
}

/** Overwrites the file at `aside` once its stand-in at `path` is durable, and moves it back there. */
function overwriteAside(file: number, text: string, aside: string, path: string): void {
	try {
		flushParent(path);
		overwrite(file, Buffer.from(text));
	} finally {
		renameSync(aside, path);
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

/**
 * Pads the old and the new text to one length with spaces, which JSON ignores. A full disk thus fails the
 * padding.
 */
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
