/**
 * Opens the files of a data directory safely. A FIFO planted in place of a file would block the process, and
 * a symbolic link would redirect a write. So files are opened without following links or blocking, and the
 * type is checked on the descriptor to avoid a race. Links in parent directories are followed.
 */

import {
	closeSync,
	constants,
	fstatSync,
	lstatSync,
	open,
	openSync,
	readFile,
	type Stats,
	statSync,
} from 'node:fs';
import {type FileHandle, open as openHandle} from 'node:fs/promises';
import {dirname} from 'node:path';
import {promisify} from 'node:util';
import {UsageError} from '../errors.ts';
import {attempt, codeOf, isMissingPath, unlessInaccessible, withPath} from '../system-errors.ts';

const {O_APPEND, O_CREAT, O_NOCTTY, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY} = constants;

const accessFlags = {
	read: O_RDONLY,
	update: O_RDWR,
	updateOrCreate: O_RDWR | O_CREAT,
	overwrite: O_WRONLY | O_CREAT | O_TRUNC,
	append: O_WRONLY | O_CREAT | O_APPEND,
};
type FileAccess = keyof typeof accessFlags;

const flagsFor = (access: FileAccess): number => accessFlags[access] | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
const privateMode = 0o600;

/** The error codes of `open` for a symbolic link, a socket or a FIFO without a reader, and a directory. */
const wrongTypeCodes: ReadonlySet<string | undefined> = new Set(['ELOOP', 'ENXIO', 'EISDIR']);

/** Thrown when a path that must be a regular file is a link, FIFO, directory or the like. Exit code 2. */
class SpecialFileError extends UsageError {
	constructor(path: string, status: Stats) {
		super(
			`${path} is ${describeType(status)}, and only a regular file is safe to use there: put the real file in its place, or remove it if there was none`,
		);
	}
}

function describeType(status: Stats): string {
	if (status.isSymbolicLink()) return 'a symbolic link';
	if (status.isFIFO()) return 'a FIFO';
	if (status.isDirectory()) return 'a directory';
	return status.isSocket() ? 'a socket' : 'a device';
}

/** An error handler for optional files: swallows every error except SpecialFileError. */
export function ignoreUnlessSpecial(error: unknown): undefined {
	if (error instanceof SpecialFileError) throw error;
}

/** Throws a SpecialFileError unless the path is a regular file or missing. For files that a library opens. */
export function refuseSpecialFile(path: string): void {
	const status = lstatSync(path, {throwIfNoEntry: false});
	if (status && !status.isFile()) throw new SpecialFileError(path, status);
}

/** Whether the last part of a path is a symbolic link. Returns false if the path cannot be examined. */
export const isSymbolicLink = (path: string): boolean =>
	attempt(() => lstatSync(path).isSymbolicLink()) ?? false;

/**
 * Whether a path exists. Throws if that is unknown: the system's error, or a BrokenLinkError, since the
 * target of a link may be on a volume that is not mounted. Wrap it in `attempt` only where a wrong "no" can
 * do no harm.
 */
export function pathExists(path: string): boolean {
	try {
		statSync(path);
		return true;
	} catch (error) {
		if (!isMissingPath(error)) throw error;
		if (isSymbolicLink(path)) throw new BrokenLinkError(path);
		return false;
	}
}

/** Like `pathExists`, but a directory that is closed to this user counts as empty. */
export const isPresent = (path: string): boolean =>
	isSymbolicLink(path) ? pathExists(path) : unlessInaccessible(() => statSync(path)) !== undefined;

/** Throws a BrokenLinkError if a path is missing because a link on the way to it has lost its target. */
export function refuseBrokenLinkAbove(path: string): void {
	const parent = dirname(path);
	if (parent !== path && unlessInaccessible(() => pathExists(parent)) === false)
		refuseBrokenLinkAbove(parent);
}

/** Thrown when a path is a symbolic link whose target is missing. Exit code 2. */
class BrokenLinkError extends UsageError {
	constructor(path: string) {
		super(`${path} is a link to a missing file`, {advice: 'mount or restore its target, or remove the link'});
	}
}

/** Opens a regular file; a new one gets mode 0600. Rejects with a SpecialFileError or the system's error. */
export async function openRegular(path: string, access: FileAccess = 'read'): Promise<FileHandle> {
	const file = await openHandle(path, flagsFor(access), privateMode).catch(error => failOpen(path, error));
	const status = await file.stat();
	if (status.isFile()) return file;
	await file.close();
	throw new SpecialFileError(path, status);
}

/** Like `openRegular`, but resolves with a file descriptor. */
export const openRegularDescriptor = (path: string, access: FileAccess = 'read'): Promise<number> =>
	promisify(open)(path, flagsFor(access), privateMode).then(
		fd => checkDescriptor(path, fd),
		error => failOpen(path, error),
	);

/** The synchronous form of `openRegularDescriptor`. */
export function openRegularSync(path: string, access: FileAccess = 'read'): number {
	try {
		return checkDescriptor(path, openSync(path, flagsFor(access), privateMode));
	} catch (error) {
		return failOpen(path, error);
	}
}

/** Opens a file with `openRegular`, passes it to `use`, and closes it. */
export async function withRegularFile<Result>(
	path: string,
	access: FileAccess,
	use: (file: FileHandle) => Promise<Result>,
): Promise<Result> {
	const file = await openRegular(path, access);
	try {
		return await use(file);
	} catch (error) {
		throw withPath(error, path);
	} finally {
		await file.close();
	}
}

/**
 * Reads the rest of an open file. Use it instead of `FileHandle.readFile`, which takes a short read for the
 * end.
 */
export const readToEnd = (file: FileHandle): Promise<Buffer> => promisify(readFile)(file.fd);

function checkDescriptor(path: string, fd: number): number {
	const status = fstatSync(fd);
	if (status.isFile()) return fd;
	closeSync(fd);
	throw new SpecialFileError(path, status);
}

function failOpen(path: string, error: unknown): never {
	if (wrongTypeCodes.has(codeOf(error))) refuseSpecialFile(path);
	throw error;
}
