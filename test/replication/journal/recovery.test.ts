import {describe, expect, test} from '@jest/globals';
import {chatValues} from '../../../source/chat/model/protocol/value-codec.ts';
import type {FileReader} from '../../../source/replication/disk/disk.ts';
import {logStart, systemDisk} from '../../../source/replication/index.ts';
import {createStorage} from '../../../source/replication/journal/create-storage.ts';
import {encodeEntry} from '../../../source/replication/journal/entry-codec.ts';
import {headerBytes, writeHeader} from '../../../source/replication/journal/record.ts';
import {
	encodeStart,
	readRunningJournal,
	recoverJournal,
} from '../../../source/replication/journal/recovery.ts';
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

describe('recoverJournal', () => {
	/** Builds a record that promises `view`. */
	function recordOf(number: number, previous?: Buffer, view = number, start = ''): Buffer {
		const payload = Buffer.from(`${start}${encodeEntry(chatValues, {type: 'view', view})}`);
		const record = Buffer.concat([Buffer.alloc(headerBytes), payload]);
		writeHeader(record, payload.length, number, previous?.readUInt32LE(4) ?? 0);
		return record;
	}

	async function viewsIn(segments: ReadonlyArray<readonly Buffer[]>) {
		const reader: FileReader = {
			list: async () => segments.map((_, index) => `0000000${index}.segment`),
			read: async path => Buffer.concat(segments[Number.parseInt(path, 10)]!),
		};
		const {entries} = await recoverJournal(reader, chatValues, '');
		return entries.flatMap(entry => ('view' in entry ? entry.view : []));
	}

	const one = recordOf(1);
	const two = recordOf(2, one);
	const three = recordOf(3, two);

	test('reads a record that a restart has repeated once, with those after it', async () => {
		expect(
			await viewsIn([
				[one, two],
				[two, three],
			]),
		).toEqual([1, 2, 3]);
	});

	test('ignores the segments before a checkpoint, even if they are damaged', async () => {
		const start = recordOf(4, three, 4, encodeStart(logStart));
		expect(await viewsIn([[one, Buffer.from('torn'), three], [Buffer.from('torn'), three], [start]])).toEqual(
			[4],
		);
	});

	test.each([
		['is missing within a segment', [[one, three]]],
		['is repeated with other votes', [[one, two], [recordOf(2, one, 9)]]],
		['skips a number', [[one], [recordOf(3, one)]]],
	])('refuses a journal in which a record %s', async (_, segments) => {
		await expect(viewsIn(segments)).rejects.toMatchObject({kind: 'lost'});
	});
});
