import {describe, expect, test} from '@jest/globals';
import {chatValues} from '../../../source/chat/protocol/value-codec.ts';
import type {FileReader} from '../../../source/replication/disk/disk.ts';
import {systemDisk} from '../../../source/replication/index.ts';
import {createStorage} from '../../../source/replication/journal/create-storage.ts';
import {readRunningJournal} from '../../../source/replication/journal/recovery.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/** Reads a new journal through a reader whose first `failures` reads fail with the given error code. */
async function readAfter(failures: number, code: string) {
	const path = `${temporaryDirectory()}/replica`;
	await createStorage(systemDisk, chatValues, path, {
		id: 0,
		cluster: 'c'.repeat(32),
		storageId: 'd'.repeat(32),
	});
	let reads = 0;
	const reader: FileReader = {
		list: systemDisk.list,
		async read(file) {
			if (++reads <= failures) throw Object.assign(new Error(code), {code});
			return systemDisk.read(file);
		},
	};
	return readRunningJournal(reader, chatValues, `${path}/journal`, () => {});
}

describe('readRunningJournal', () => {
	test('outlasts a series of compactions that delete the segments it has listed', async () => {
		expect(await readAfter(20, 'ENOENT')).toMatchObject({recordCount: 1});
	});

	test('gives up on a segment that stays missing', async () => {
		await expect(readAfter(Number.POSITIVE_INFINITY, 'ENOENT')).rejects.toThrow('ENOENT');
	});

	test('reports any other error after five attempts', async () => {
		expect(await readAfter(4, 'EIO')).toMatchObject({recordCount: 1});
		await expect(readAfter(5, 'EIO')).rejects.toThrow('EIO');
	});
});
