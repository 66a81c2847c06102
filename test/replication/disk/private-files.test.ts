import * as files from 'node:fs/promises';
import {join} from 'node:path';
import {expect, jest, test} from '@jest/globals';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/** Mimics a Windows drive in WSL, where setting a file mode succeeds but has no effect. */
jest.unstable_mockModule('node:fs/promises', () => ({
	...files,
	chmod: async () => {},
	mkdir: async (path: string) => {
		await files.mkdir(path);
		await files.chmod(path, 0o777);
	},
}));
const {ensureDataDirectory} = await import('../../../source/replication/disk/private-files.ts');

test('ensureDataDirectory refuses a disk where permissions have no effect', async () => {
	const data = join(temporaryDirectory(), 'data');
	for (let start = 1; start <= 2; start++)
		await expect(ensureDataDirectory(data)).rejects.toThrow(/data is on a disk without permissions/);
});
