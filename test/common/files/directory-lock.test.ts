import {statSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, jest, test} from '@jest/globals';
import {isLocked, lockDirectory, lockName} from '../../../source/common/files/directory-lock.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

const sqlite = process.getBuiltinModule('node:sqlite');
let directory: string;
beforeEach(() => {
	directory = temporaryDirectory();
});

describe('lockDirectory', () => {
	test('excludes writers and readers until it is released, and leaves its file empty', async () => {
		const unlock = (await lockDirectory(directory))!;
		expect(await lockDirectory(directory)).toBeUndefined();
		expect(await isLocked(directory)).toBe(true);
		await unlock();
		expect(await isLocked(directory)).toBe(false);
		expect(statSync(join(directory, lockName)).size).toBe(0);
	});

	test('rejects if SQLite has fallen back to reading the file', async () => {
		class DatabaseSync extends sqlite.DatabaseSync {
			constructor(path: string) {
				super(path, {readOnly: true});
			}
		}
		const spy = jest.spyOn(process, 'getBuiltinModule').mockReturnValue({DatabaseSync});
		onCleanup(() => spy.mockRestore());
		await expect(lockDirectory(directory)).rejects.toThrow(
			/lock cannot be opened for writing; check the disk/,
		);
	});

	test('blames the file system if not even a shared lock is granted, which a reader can do without', async () => {
		// SQLite reports ENOLCK exactly as it reports this lock, which the program never takes.
		const database = new sqlite.DatabaseSync(join(directory, lockName));
		onCleanup(() => database.close());
		database.exec('BEGIN EXCLUSIVE');
		await expect(lockDirectory(directory)).rejects.toMatchObject({kind: 'noLocks'});
		expect(await lockDirectory(directory, {isReader: true})).toBeDefined();
	});
});
