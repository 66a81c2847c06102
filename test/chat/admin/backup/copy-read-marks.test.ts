import {execFileSync} from 'node:child_process';
import {existsSync, renameSync, statSync, symlinkSync, truncateSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {type RestoreOptions, restoreBackup} from '../../../../source/chat/admin/backup/restore.ts';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import type {DeviceReadMarks, ReadMarks} from '../../../../source/chat/model/protocol/events.ts';
import {maxReaders} from '../../../../source/chat/model/protocol/limits.ts';
import {requireReadMarks, saveReadMarks} from '../../../../source/chat/storage/directory/read-marks-file.ts';
import {systemDisk} from '../../../../source/replication/index.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {createSampleReplica, replicas} from '../../storage/log/sample-replica.ts';

const ann = 'a'.repeat(32);
let parent: string;
let logged: string[];
/** The position of the last message in `old`. */
let last: number;

const pathOf = (data: string, id: number) => join(parent, data, `replica-${id}/read-marks`);
const save = (id: number, marks: DeviceReadMarks) => saveReadMarks(pathOf('old', id), marks, systemDisk);
const marksIn = (data: string, id = 0) => requireReadMarks(pathOf(data, id), systemDisk);
const restore = (from: string, to: string, options: Partial<RestoreOptions> = {}) =>
	restoreBackup({
		source: join(parent, from),
		dataDirectory: join(parent, to),
		cluster: {...defaults, open: true, replicas},
		log: line => logged.push(line),
		...options,
	});

beforeEach(async () => {
	parent = temporaryDirectory();
	logged = [];
	for (const id of [0, 1]) last = (await createSampleReplica(join(parent, 'old'), id, 10)).chat.position;
});

describe('the read marks of a restored chat', () => {
	test('are those of all replicas of its source, and pass through a backup in a private file', async () => {
		await save(0, [
			[
				ann,
				[
					['#ops', 5, 1],
					['@bob', 2],
				],
			],
		]);
		await save(1, [
			[
				ann,
				[
					['#ops', 3, 2],
					['@bob', 4],
				],
			],
		]);
		await restore('old', 'backup', {isBackup: true});
		expect(statSync(pathOf('backup', 0)).mode & 0o777).toBe(0o600);
		await restore('backup', 'new');
		for (const {id} of replicas)
			expect(await marksIn('new', id)).toEqual([
				[
					ann,
					[
						['#ops', 5, 2],
						['@bob', 4],
					],
				],
			]);
		expect(logged).toEqual([]);
	});

	test('cover no position that a new message will get', async () => {
		await save(0, [
			[
				ann,
				[
					['#ops', last + 9, 1],
					['@bob', last + 1],
				],
			],
		]);
		await restore('old', 'new');
		expect(await marksIn('new')).toEqual([
			[
				ann,
				[
					['#ops', last, 1],
					['@bob', last],
				],
			],
		]);
	});

	test('keep the rooms whose messages are dropped, but do not name such private conversations', async () => {
		const rooms: ReadMarks = [
			['#ops', 1, 1],
			['#quiet', 0, 1],
		];
		const group = 'f'.repeat(24);
		await save(0, [[ann, [...rooms, ['@bob', last - 1], ['@cyd', last - 2], [group, 1]]]]);
		await restore('old', 'short', {last: 2});
		expect(await marksIn('short')).toEqual([[ann, [['@bob', last - 1], ...rooms]]]);
		await restore('old', 'empty', {since: Date.now(), mayDropAll: true});
		expect(await marksIn('empty')).toEqual([[ann, rooms]]);
	});

	test('stay within the limit of a replica, although the source has more readers in all', async () => {
		const readers = (id: number): DeviceReadMarks =>
			Array.from({length: maxReaders}, (_, index) => [
				`${id}${index}`.padEnd(16, 'f').padEnd(32, '0'),
				[['#ops', 1]],
			]);
		for (const id of [0, 1]) await save(id, readers(id));
		await restore('old', 'new');
		expect((await marksIn('new')).length).toBeGreaterThan(0.9 * maxReaders);
	});

	test('are empty if the source has none', async () => {
		await restore('old', 'new');
		expect([existsSync(pathOf('new', 0)), logged]).toEqual([false, []]);
	});

	test.each<[string, (path: string) => void]>([
		['cut short', path => truncateSync(path, 40)],
		['empty', path => writeFileSync(path, '')],
		['huge', path => truncateSync(path, 2 ** 30)],
		['a FIFO', path => execFileSync('sh', ['-c', 'rm "$0" && mkfifo "$0"', path])],
		[
			'a link',
			path => {
				renameSync(path, join(parent, 'elsewhere'));
				symlinkSync(join(parent, 'elsewhere'), path);
			},
		],
	])('lack only those of a file that is %s', async (_, damage) => {
		await save(0, [[ann, [['#lost', 1]]]]);
		await save(1, [[ann, [['#ops', 1]]]]);
		damage(pathOf('old', 0));
		expect(await restore('old', 'new')).toMatchObject({messages: last, gaps: [], isDamaged: false});
		expect(await marksIn('new')).toEqual([[ann, [['#ops', 1]]]]);
		expect(logged).toEqual([expect.stringContaining(`${pathOf('old', 0)} is damaged or unreadable`)]);
	});
});
