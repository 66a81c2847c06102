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
import {canSyncDirectories} from '../platform.ts';
import {attempt, codeOf, isInaccessible, lacksHardLinks, lacksSync, withPath} from '../system-errors.ts';

type WriteOptions = {
	/** Whether the text must survive a power failure, and not only a crash. Defaults to true. */
	readonly flush?: boolean;
	/** Leaves an existing file unchanged, even one that another process creates at the same time. */
	readonly keepExisting?: boolean;
	/** Replaces a symbolic link itself instead of its target. */
	readonly replaceLink?: boolean;
};

/**
 * Atomically replaces one of the user's files, or the target of a symbolic link in its place. The file and
 * any new directories are private. The write is synchronous, because the process may be killed soon after its
 * terminal closes. Throws the system's error.
 */
export function writeUserFile(
	path: string,
	text: string | Buffer,
	{flush = true, keepExisting = false, replaceLink = false}: WriteOptions = {},
): void {
	const target = replaceLink ? path : followLinks(path);
	createUserDirectory(dirname(target));
	try {
		if (keepExisting) createFile(target, text, {flush});
		else
			withTemporaryFile(
				target,
				0o600,
				file => writeFileSync(file, text, {flush}),
				temporary => renameSync(temporary, target),
			);
	} catch (error) {
		if (!keepExisting || codeOf(error) !== 'EEXIST') throw withPath(error, target);
	}

	if (flush) flushDirectory(dirname(target));
}

/**
 * Creates a file, private by default, that appears with its whole text or not at all. Its name is durable
 * only after `flushParent`. Throws the system's error, which is EEXIST if the path is taken, even by a broken
 * link.
 */
export function createFile(
	path: string,
	text: string | Buffer,
	{mode = 0o600, flush = true}: {readonly mode?: number; readonly flush?: boolean} = {},
): void {
	const fill = (file: number): void => writeFileSync(file, text, {flush});
	withTemporaryFile(path, mode, fill, temporary => {
		if (!tryLink(temporary, path)) createExclusively(path, mode, fill);
	});
}

/** Creates a temporary file next to `path`, and lets `fill` write it and `place` give it its final name. */
export function withTemporaryFile(
	path: string,
	mode: number,
	fill: (file: number) => void,
	place: (temporary: string) => void,
): void {
	const temporary = `${path}.unfinished-${process.pid}`;
	rmSync(temporary, {force: true});
	createExclusively(temporary, mode, fill);
	try {
		place(temporary);
	} finally {
		rmSync(temporary, {force: true});
	}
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

/** Creates a file that must not exist. Unlike a hard link, it is visible while it is still empty. */
function createExclusively(path: string, mode: number, fill: (file: number) => void): void {
	const file = openSync(path, 'wx', mode);
	try {
		fill(file);
	} catch (error) {
		rmSync(path);
		throw error;
	} finally {
		closeSync(file);
	}
}

/**
 * Durably creates a private directory and its parents. Node's `recursive` option would loop forever under
 * /proc.
 */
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
 * Makes the name of a new or renamed file or directory survive a power failure. Does nothing if the user may
 * create entries in the parent but not open it, or if its file system cannot sync directories. Throws any
 * other system error.
 */
export function flushParent(path: string): void {
	try {
		flushDirectory(dirname(path));
	} catch (error) {
		if (!isInaccessible(error) && !lacksSync(error)) throw error;
	}
}

/**
 * Like `flushParent`, for a file or an empty directory that the caller has just created. It is removed if the
 * sync fails, because the next attempt would otherwise find it in place, and sync nothing.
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
