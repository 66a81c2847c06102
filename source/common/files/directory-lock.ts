import {accessSync, closeSync, constants, openSync, statSync} from 'node:fs';
import {join, resolve} from 'node:path';
import type {DatabaseSync} from 'node:sqlite';
import {setTimeout as sleep} from 'node:timers/promises';
import {StorageError, toError, UsageError, UserError} from '../errors.ts';
import {exitCodes} from '../exit-codes.ts';
import {codeOf, toUserError} from '../system-errors.ts';
import {isPresent, refuseSpecialFile} from './regular-file.ts';

export type LockOptions = {
	/**
	 * Set by a process that changes nothing, and so may go without a lock that it cannot get, as on read-only
	 * data.
	 */
	readonly isReader?: boolean;
};

export type Unlock = () => Promise<void>;

export const lockName = 'lock';
/** A lock file is empty, except that SQLite writes one byte on FAT under macOS. */
const maxLockBytes = 1;
const sqliteBusy = 5;
const sqliteReadOnly = 8;
const sqliteCannotOpen = 14;
const notWritableCodes: ReadonlySet<string> = new Set(['EROFS', 'EACCES', 'EPERM']);

/** The open locks, referenced here so that garbage collection does not release them. */
const locks = new Set<DatabaseSync>();

type LockFileOptions = LockOptions & {
	/** The name of the lock file. Default: `lockName`. */
	readonly name?: string;
};

/**
 * Locks a directory exclusively for this process. Resolves with undefined if another process holds the lock.
 * Unless the caller is a reader, rejects with the system's error if it may not write the lock file, and with
 * a StorageError if the file system does not support locks.
 *
 * The lock is a POSIX record lock (`fcntl`) on a file in the directory, so it works across containers and
 * path aliases, and the kernel releases it however the process exits. Node offers such locks only through
 * SQLite. This process must not open the file in any other way, because closing it would release the lock.
 *
 * If the file is deleted, a second process can lock the directory. A replica then stops within seconds, but a
 * vote from those seconds can be lost unnoticed.
 */
export async function lockDirectory(
	directory: string,
	{name = lockName, isReader = false}: LockFileOptions = {},
): Promise<Unlock | undefined> {
	try {
		return lockFile(join(resolve(directory), name));
	} catch (error) {
		const hasNoLocks = error instanceof StorageError && sqliteCodeOf(error.cause) === sqliteBusy;
		if (isReader && (hasNoLocks || notWritableCodes.has(codeOf(error) ?? ''))) return async () => {};
		throw error;
	}
}

function lockFile(path: string): Unlock | undefined {
	prepareLockFile(path);
	const sqlite = loadSqlite();
	if (!sqlite)
		throw new UserError(
			`file locks need Node 22.13 or later, but this is ${process.versions.node}: update Node`,
		);
	let database: DatabaseSync | undefined;
	let hasSharedLock = false;
	try {
		database = new sqlite.DatabaseSync(path);
		// This avoids a journal file. It reads the database, which the holder of the write lock does not prevent.
		database.exec('PRAGMA journal_mode = MEMORY');
		hasSharedLock = true;
		// If SQLite cannot open a file for writing, it opens it for reading, and BEGIN takes no write lock. Only
		// a write reveals that. It is never committed, so the file stays empty.
		database.exec('BEGIN IMMEDIATE; PRAGMA user_version = 0');
	} catch (error) {
		database?.close();
		if (hasSharedLock && sqliteCodeOf(error) === sqliteBusy) return undefined;
		// SQLite does not report permission problems as such, so let `accessSync` throw the error.
		accessSync(path, constants.R_OK | constants.W_OK);
		throw toLockError(path, error);
	}

	locks.add(database);
	return async () => {
		if (locks.delete(database)) database.close();
	};
}

/** Creates a lock file, or checks that the existing one is safe to open. */
function prepareLockFile(path: string): void {
	try {
		closeSync(openSync(path, 'wx', 0o600));
	} catch (error) {
		if (codeOf(error) !== 'EEXIST') throw error;
	}

	// Check the path instead of opening the file, because closing any descriptor for it would release the lock.
	refuseSpecialFile(path);
	// SQLite would recover a database with content from its journal, which can name any file for deletion.
	if (statSync(path).size > maxLockBytes)
		throw new UsageError(
			`${path} is not empty, so it is not a lock of this program: delete it, and try again`,
		);
}

const sqliteCodeOf = (error: unknown): number | undefined => (error as {errcode?: number}).errcode;

function toLockError(path: string, cause: unknown): UserError {
	const code = sqliteCodeOf(cause);
	if (code === sqliteReadOnly || code === sqliteCannotOpen)
		return new UserError(`${path} cannot be opened for writing`, exitCodes.failure, {
			cause,
			advice: 'check the disk, then start again',
		});
	// SQLite reports ENOLCK, the error of NFS without a lock service, as a busy database.
	const reason = code === sqliteBusy ? 'its file system grants no locks' : toError(cause).message;
	return new StorageError('noLocks', `${path} cannot be locked (${reason})`, {cause});
}

/** Returns whether any process holds the lock of the directory, as far as a reader can tell. */
export async function isLocked(directory: string): Promise<boolean> {
	// Do not create a missing lock file: one created by root would lock the replica out.
	if (!isPresent(join(directory, lockName))) return false;
	const unlock = await lockDirectory(directory, {isReader: true});
	await unlock?.();
	return unlock === undefined;
}

/** Loads SQLite without Node 22's warning that it is experimental, which would end up in the log. */
function loadSqlite(): typeof import('node:sqlite') | undefined {
	const {emitWarning} = process;
	process.emitWarning = () => {};
	try {
		return process.getBuiltinModule?.('node:sqlite');
	} finally {
		process.emitWarning = emitWarning;
	}
}

/** Waits up to five seconds for a short-lived lock. Resolves with undefined if it is still held. */
export async function waitForLock(directory: string, options?: LockFileOptions): Promise<Unlock | undefined> {
	for (let tries = 0; tries < 500; tries++) {
		const unlock = await lockDirectory(directory, options);
		if (unlock) return unlock;
		await sleep(10);
	}

	return undefined;
}

/**
 * Runs `run` while holding the lock of a directory that several replicas share. Rejects with a UserError if
 * the lock is not released in time, or if `run` fails.
 */
export async function withLock<Result>(
	data: string,
	run: () => Promise<Result>,
	options?: LockOptions,
): Promise<Result> {
	try {
		const unlock = await waitForLock(data, options);
		if (!unlock)
			throw new UserError(
				`${data} is in use by another process; wait for it to exit or stop it, then start again`,
			);
		try {
			return await run();
		} finally {
			await unlock();
		}
	} catch (error) {
		throw toUserError(data, error);
	}
}
