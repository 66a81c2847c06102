import {copyFileSync, readdirSync, readFileSync, renameSync, writeFileSync} from 'node:fs';
import {join} from 'node:path';
import {beforeEach, describe, expect, test} from '@jest/globals';
import {restoreBackup} from '../../../../source/chat/admin/backup/restore.ts';
import {verifyStorage} from '../../../../source/chat/admin/backup/verify.ts';
import {defaults} from '../../../../source/chat/model/configuration/cluster.ts';
import {findChatLog} from '../../../../source/chat/storage/directory/paths.ts';
import {openReplicaDirectory} from '../../../../source/chat/storage/directory/replica-directory.ts';
import {Random} from '../../../../source/simulation/random.ts';
import {SimulatedDisk} from '../../../../source/simulation/simulated-disk.ts';
import {temporaryDirectory} from '../../../support/temporary-directory.ts';
import {createSampleReplica, replicas, startStorage} from '../log/sample-replica.ts';

test('findChatLog looks at the disk that it is given', async () => {
	const disk = new SimulatedDisk(new Random(1), new Map([['/old/chat.log', Buffer.alloc(0)]]));
	expect(await findChatLog('/old', disk)).toBe('/old/chat.log');
	expect(await findChatLog('/new', disk)).toBe('/new/chat.jsonl');
});

describe('a replica directory with a chat.log', () => {
	let data: string;
	let restored: string;
	const pathOf = (name: string) => join(data, 'replica-0', name);
	const logsIn = (directory: string) =>
		readdirSync(join(directory, 'replica-0')).filter(name => name.startsWith('chat.'));
	const start = async () => (await openReplicaDirectory({dataDirectory: data, id: 0})).unlock();
	const restore = () =>
		restoreBackup({
			source: data,
			dataDirectory: restored,
			cluster: {...defaults, open: true, replicas},
			log() {},
		});

	beforeEach(async () => {
		data = join(temporaryDirectory(), 'data');
		restored = `${data}-restored`;
		await createSampleReplica(data, 0, 20, [10]);
		renameSync(pathOf('chat.jsonl'), pathOf('chat.log'));
	});

	test('is verified and restored as it is, and renamed by the first start', async () => {
		const content = readFileSync(pathOf('chat.log'));
		expect(await verifyStorage(data)).toMatchObject({ok: true});
		expect(await restore()).toMatchObject({gaps: []});
		expect([logsIn(data), logsIn(restored)]).toEqual([['chat.log'], ['chat.jsonl']]);
		await start();
		expect(logsIn(data)).toEqual(['chat.jsonl']);
		expect(readFileSync(pathOf('chat.jsonl'))).toEqual(content);
	});

	test.each(['chat.log', 'chat.jsonl'])(
		'and a chat.jsonl is refused untouched until the smaller %s is moved',
		async smaller => {
			copyFileSync(pathOf('chat.log'), pathOf('chat.jsonl'));
			writeFileSync(pathOf(smaller), '');
			const contents = () => logsIn(data).map(name => readFileSync(pathOf(name), 'utf8'));
			const before = contents();
			const message = expect.stringMatching(/has both chat\.jsonl and chat\.log.* move the smaller one/);
			await expect(start()).rejects.toMatchObject({message, exitCode: 2});
			await expect(restore()).rejects.toMatchObject({message, exitCode: 2});
			expect(await verifyStorage(data)).toMatchObject({ok: false, replicas: [{problems: [message]}]});
			expect(contents()).toEqual(before);
			renameSync(pathOf(smaller), `${data}-${smaller}`);
			expect(await startStorage(data, 0)).toMatchObject({logged: []});
		},
	);
});
