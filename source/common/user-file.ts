import {
	closeSync,
	fsyncSync,
	linkSync,
	lstatSync,
	mkdirSync,
	openSync,
	readlinkSync,
	realpathSync,
	renameSync,
	rmdirSync,
	rmSync,
	writeFileSync,
} from 'node:fs';
import {dirname, resolve} from 'node:path';
import {canSyncDirectories} from './platform.ts';
import {attempt, codeOf, isInaccessible, lacksHardLinks, lacksSync, withPath} from './system-errors.ts';

type WriteOptions = {
	/** Whether the text must survive a power failure, and not only a crash. Defaults to true. */
	readonly flush?: boolean;
	/** Leaves an existing file unchanged, even one that another process creates at the same time. */
	readonly keepExisting?: boolean;
	/** Replaces a symbolic link itself instead of its target. */
	readonly replaceLink?: boolean;
};

/**
 * Atomically replaces one of the user's files, or the target of a symbolic link in its place. The file and any
 * new directories are private. The write is synchronous, because the process may be killed soon after its
 * terminal closes. Throws the system's error.
 */
export function writeUserFile(
	path: string,
	text: string | Buffer,
	{flush = true, keepExisting = false, replaceLink = false}: WriteOptions = {},
): void {
	const target = replaceLink ? path : followLinks(path);
	const temporary = `${target}.${process.pid}`;
	createUserDirectory(dirname(target));
	rmSync(temporary, {force: true});
	try {
		writeFileSync(temporary, text, {flag: 'wx', mode: 0o600, flush});
		if (!keepExisting) renameSync(temporary, target);
		else if (!tryLink(temporary, target)) createExclusively(target, text, flush);
	} catch (error) {
		if (!keepExisting || codeOf(error) !== 'EEXIST') throw withPath(error, target);
	} finally {
		rmSync(temporary, {force: true});
	}

	if (flush) flushDirectory(dirname(target));
}

/** Makes a hard link, or returns false if the file system has none. */
function tryLink(existing: string, path: string): boolean {
	try {
		linkSync(existing, path);
		return true;
	} catch (error) {
		if (lacksHardLinks(error)) return false;
		throw error;
	}
}

/** Creates a private file that must not exist. Unlike a hard link, it is visible while it is still empty. */
function createExclusively(path: string, text: string | Buffer, flush: boolean): void {
	const file = openSync(path, 'wx', 0o600);
	try {
		writeFileSync(file, text, {flush});
	} catch (error) {
		rmSync(path);
		throw error;
	} finally {
		closeSync(file);
	}
}

/** Durably creates a private directory and its parents. Node's `recursive` option would loop forever under /proc. */
export function createUserDirectory(path: string): void {
	if (lstatSync(path, {throwIfNoEntry: false})) return;
	createUserDirectory(dirname(path));
	try {
		mkdirSync(path, 0o700);
		flushParentOrRemove(path);
	} catch (error) {
		if (codeOf(error) !== 'EEXIST') throw error;
	}
}

/** Resolves symbolic links, including one whose target does not exist yet. */
export function followLinks(path: string): string {
	if (!lstatSync(path, {throwIfNoEntry: false})?.isSymbolicLink()) return path;
	try {
		return realpathSync(path);
	} catch (error) {
		if (codeOf(error) !== 'ENOENT') throw error;
		return followLinks(resolve(realpathSync(dirname(path)), readlinkSync(path)));
	}
}

/**
 * Makes the name of a new or renamed file or directory survive a power failure. Does nothing if the user may create
 * entries in the parent but not open it, or if its file system cannot sync directories. Throws any other system error.
 */
export function flushParent(path: string): void {
	try {
		flushDirectory(dirname(path));
	} catch (error) {
		if (!isInaccessible(error) && !lacksSync(error)) throw error;
	}
}

/**
 * Like `flushParent`, for a file or an empty directory that the caller has just created. It is removed if the sync
 * fails, because the next attempt would otherwise find it in place, and sync nothing.
 */
export function flushParentOrRemove(path: string): void {
	try {
		flushParent(path);
	} catch (error) {
		attempt(() => (lstatSync(path).isDirectory() ? rmdirSync(path) : rmSync(path)));
		throw error;
	}
}

function flushDirectory(path: string): void {
	if (!canSyncDirectories) return;
	const directory = openSync(path, 'r');
	try {
		fsyncSync(directory);
	} catch (error) {
		throw withPath(error, path);
	} finally {
		closeSync(directory);
	}
}
