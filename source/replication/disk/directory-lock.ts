import {accessSync, closeSync, constants, existsSync, openSync, statSync} from 'node:fs';
import {join, resolve} from 'node:path';
import type {DatabaseSync} from 'node:sqlite';
import {setTimeout as sleep} from 'node:timers/promises';
import {StorageError, UsageError, UserError} from '../../common/errors.ts';
import {refuseSpecialFile} from '../../common/regular-file.ts';
import {codeOf, toUserError} from '../../common/system-errors.ts';
import type {Unlock} from './disk.ts';

/** The name of the lock file within a directory. */
export const lockName = 'lock';
/** Takes SQLite's write lock, without creating a journal file. */
const lockStatement = 'PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE';
/** A lock file is empty, except that SQLite writes one byte on FAT under macOS. */
const maxLockBytes = 1;
const sqliteBusy = 5;
const sqliteReadOnly = 8;
const notWritableCodes: ReadonlySet<string> = new Set(['EROFS', 'EACCES', 'EPERM']);

/** The open locks, referenced here so that garbage collection does not release them. */
const locks = new Set<DatabaseSync>();

/**
 * Locks a directory for this process. Resolves with undefined if another process holds the lock, and rejects
 * with a StorageError if the file system does not support locks.
 *
 * The lock is a POSIX record lock (`fcntl`) on a file in the directory, so it works across containers and
 * path aliases, and the kernel releases it however the process exits. Node offers such locks only through
 * SQLite. This process must not open the file in any other way, because closing it would release the lock.
 */
export async function lockDirectory(directory: string, name = lockName): Promise<Unlock | undefined> {
	const path = join(resolve(directory), name);
	try {
		closeSync(openSync(path, 'wx', 0o600));
	} catch (error) {
		const code = codeOf(error) ?? '';
		// A read-only directory needs no lock.
		if (notWritableCodes.has(code)) return async () => {};
		if (code !== 'EEXIST') throw error;
	}

	// Check the path instead of opening the file, because closing any descriptor for it would release the lock.
	refuseSpecialFile(path);
	// SQLite would recover a database with content from its journal, which can name any file for deletion.
	if (statSync(path).size > maxLockBytes)
		throw new UsageError(
			`${path} is not empty, so it is not a lock of this program: delete it, and try again`,
		);
	const sqlite = loadSqlite();
	if (!sqlite)
		throw new UserError(
			`file locks need Node 22.13 or later, but this is ${process.versions.node}: update Node`,
		);
	let database: DatabaseSync | undefined;
	try {
		database = new sqlite.DatabaseSync(path);
		database.exec(lockStatement);
	} catch (error) {
		database?.close();
		const code = (error as {errcode?: number}).errcode;
		if (code === sqliteBusy) return undefined;
		if (code === sqliteReadOnly) return async () => {};
		// SQLite does not report permission problems as such, so let `accessSync` throw the error.
		accessSync(path, constants.R_OK | constants.W_OK);
		throw new StorageError('noLocks', `${path} cannot be locked (${(error as Error).message})`, {
			cause: error,
		});
	}

	locks.add(database);
	return async () => {
		if (locks.delete(database)) database.close();
	};
}

/** Returns whether any process holds the lock of the directory. */
export async function isLocked(directory: string): Promise<boolean> {
	// Without a lock file there is no lock. Do not create one: a file created by root would lock the replica
	// out.
	if (!existsSync(join(directory, lockName))) return false;
	const unlock = await lockDirectory(directory);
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
export async function waitForLock(directory: string, name?: string): Promise<Unlock | undefined> {
	for (let tries = 0; tries < 500; tries++) {
		const unlock = await lockDirectory(directory, name);
		if (unlock) return unlock;
		await sleep(10);
	}

	return undefined;
}

/**
 * Runs `run` while holding the lock of a directory that several replicas share. Rejects with a UserError if
 * the lock is not released in time, or if `run` fails.
 */
export async function withLock<Result>(data: string, run: () => Promise<Result>): Promise<Result> {
	try {
		const unlock = await waitForLock(data);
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
