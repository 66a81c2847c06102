import {execFile} from 'node:child_process';
import {readFileSync} from 'node:fs';
import {open} from 'node:fs/promises';
import {join} from 'node:path';
import {promisify} from 'node:util';
import {describe, expect, jest, test} from '@jest/globals';
import {restoreBackup} from '../../../source/chat/admin/backup/restore.ts';
import {defaults} from '../../../source/chat/model/configuration/cluster.ts';
import {writeAtomically} from '../../../source/replication/disk/disk.ts';
import {systemDisk} from '../../../source/replication/disk/system-disk.ts';
import {createSampleReplica, replicas} from '../../chat/storage/log/sample-replica.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

describe('systemDisk', () => {
	test('names the required Node version if SQLite is unavailable for locking', async () => {
		const spy = jest.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
		try {
			await expect(systemDisk.lock(temporaryDirectory())).rejects.toThrow(/^file locks need Node 22\.13/);
		} finally {
			spy.mockRestore();
		}
	});

	test('retries every file operation until the process has free file descriptors', async () => {
		const directory = temporaryDirectory();
		const path = join(directory, 'file');
		const script = join(import.meta.dirname, 'out-of-files-process.ts');
		const command = 'ulimit -n 64; exec "$0" "$@"';
		const {NODE_OPTIONS: _, ...env} = process.env;
		const args = ['-c', command, process.execPath, script, path];
		const {stdout} = await promisify(execFile)('sh', args, {env});
		expect(stdout).toBe('all operations wait, then all finish');
		expect(readFileSync(path, 'utf8')).toBe('written');
	});

	test("syncs files and directories even with Yarn's Plug'n'Play file handles, which cannot sync", async () => {
		const directory = temporaryDirectory();
		const handle = await open(directory);
		const prototype = Object.getPrototypeOf(handle) as typeof handle;
		const fail = () => Promise.reject(new Error('Method not implemented.'));
		const spies = [jest.spyOn(prototype, 'sync'), jest.spyOn(prototype, 'datasync')];
		for (const spy of spies) spy.mockImplementation(fail);
		try {
			const log = await systemDisk.openLog(join(directory, 'log'));
			await log.datasync();
			await log.close();
			await writeAtomically(join(directory, 'file'), 'text', systemDisk);
			// `backup` and `restore` write files of their own.
			const source = join(directory, 'old');
			await createSampleReplica(source, 0, 5);
			const cluster = {...defaults, open: true, replicas};
			await restoreBackup({source, dataDirectory: join(directory, 'new'), cluster, log: () => {}});
		} finally {
			for (const spy of spies) spy.mockRestore();
			await handle.close();
		}
	});
});
