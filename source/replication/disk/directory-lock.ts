import {accessSync, closeSync, constants, existsSync, openSync} from 'node:fs';
import {join, resolve} from 'node:path';
import type {DatabaseSync} from 'node:sqlite';
import {setTimeout as sleep} from 'node:timers/promises';
import {StorageError, UserError} from '../../common/errors.ts';
import {refuseSpecialFile} from '../../common/regular-file.ts';
import {codeOf, toUserError} from '../../common/system-errors.ts';
import type {Unlock} from './disk.ts';

/** The file in each directory that is locked. */
export const lockName = 'lock';
/** Locks the file when it begins to write, and creates no other file. */
const lockStatement = 'PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE';
const sqliteBusy = 5;
const sqliteReadOnly = 8;
const notWritableCodes: ReadonlySet<string> = new Set(['EROFS', 'EACCES', 'EPERM']);

/** Keeps the garbage collector from releasing a lock. */
const locks = new Set<DatabaseSync>();

/**
 * Locks a directory for this process; undefined if another process holds the lock. The lock is a record lock of the
 * kernel (`fcntl`) on the file `lock` in the directory. So it holds in every container and under every path, and the
 * kernel releases it however the process exits. Node has such locks only in SQLite. This process must not open the
 * file in another way, because closing it would release the lock.
 */
export async function lockDirectory(directory: string, name = lockName): Promise<Unlock | undefined> {
	const path = join(resolve(directory), name);
	try {
		closeSync(openSync(path, 'wx', 0o600));
	} catch (error) {
		const code = codeOf(error) ?? '';
		// A directory that cannot be changed from here needs no lock.
		if (notWritableCodes.has(code)) return async () => {};
		if (code !== 'EEXIST') throw error;
	}

	// Checked by name: SQLite opens the file itself, and closing a descriptor of ours would release the lock.
	refuseSpecialFile(path);
	let database: DatabaseSync | undefined;
	try {
		database = new (loadSqlite().DatabaseSync)(path);
		database.exec(lockStatement);
	} catch (error) {
		database?.close();
		const code = (error as {errcode?: number}).errcode;
		if (code === sqliteBusy) return undefined;
		if (code === sqliteReadOnly) return async () => {};
		// Throws the error of the system if the file belongs to another user, which SQLite does not say.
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

/** Whether a process has locked the directory. */
export async function isLocked(directory: string): Promise<boolean> {
	// Without this file nobody has, and root must not create it for the user of the replicas.
	if (!existsSync(join(directory, lockName))) return false;
	const unlock = await lockDirectory(directory);
	await unlock?.();
	return unlock === undefined;
}

/** Without the warning of Node 22 that SQLite is experimental, which would be a line in the log. */
function loadSqlite(): typeof import('node:sqlite') {
	const {emitWarning} = process;
	process.emitWarning = () => {};
	try {
		return process.getBuiltinModule('node:sqlite');
	} finally {
		process.emitWarning = emitWarning;
	}
}

/** Waits up to five seconds for a lock that is never held for long; undefined if it is still taken. */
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
				`${data} is in use by another process; wait until it has exited, or end it, then start again`,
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
