import {existsSync, globSync, readFileSync, renameSync} from 'node:fs';
import {join} from 'node:path';
import {expect, test} from '@jest/globals';
import {listFormer} from '../../../source/chat/admin/backup/set-aside.ts';
import {ensureFounded, isHalfReplaced} from '../../../source/chat/storage/directory/founding.ts';
import {openReplicaDirectory} from '../../../source/chat/storage/directory/replica-directory.ts';
import {killAtEachStep} from '../../support/kill-at-each-step.ts';
import {TestDirectory} from '../test-process.ts';

/**
 * Opens a replica's storage as a start does, which checks it against the secret, and resolves with its texts.
 */
async function textsIn(dataDirectory: string, secretFile?: string): Promise<string> {
	const {chatLog, unlock} = await openReplicaDirectory({dataDirectory, secretFile, id: 0});
	await unlock();
	return String(readFileSync(chatLog, 'utf8').match(/(?<="text":")\w+/g));
}

test.each([
	['monday --replace', 'january'],
	['data --replace --last 1 --secret-file key', 'june'],
])(
	'`restore %s` can be killed at each file operation, and repeated',
	async (line, restored) => {
		const directory = await TestDirectory.create(0);
		const template = directory.path;
		await directory.run(['--nick', 'ann'], 'january\n');
		await directory.run(['backup', 'monday']);
		await directory.run(['--nick', 'ann'], 'june\n');
		const hasKey = line.endsWith('key');
		if (hasKey) renameSync(join(template, 'data/secret'), join(template, 'key'));

		const kills = await killAtEachStep(['restore', ...line.split(' ')], {template}, async ({cwd, repeat}) => {
			const [data, key] = [join(cwd, 'data'), hasKey ? join(cwd, 'key') : undefined];
			if (isHalfReplaced(data))
				await expect(ensureFounded({data}, {replicas: []})).rejects.toThrow('run it again, with --replace');
			else expect(['january,june', restored]).toContain(await textsIn(data, key));

			expect(await repeat()).toMatchObject({
				code: 0,
				stdout: expect.stringContaining('the former chat is in data/former-'),
			});
			expect(await textsIn(data, key)).toBe(restored);
			const [former] = await listFormer(data);
			expect(await textsIn(former!)).toBe('january,june');
			expect(existsSync(join(former!, 'cluster.json'))).toBe(true);
			expect(globSync('{.unfinished,*.unfinished}', {cwd: data})).toEqual([]);
		});
		expect(kills).toBeGreaterThan(20);
	},
	900_000,
);
