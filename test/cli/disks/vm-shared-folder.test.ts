import {execFileSync} from 'node:child_process';
import {join} from 'node:path';
import {describe, expect} from '@jest/globals';
import {onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {testWithTools} from '../../support/tools.ts';
import {success} from '../results.ts';
import {runCommand, TestDirectory, TestProcess} from '../test-process.ts';

const testWithPreload = testWithTools(
	['gcc'],
	process.platform === 'linux' ? undefined : 'it needs LD_PRELOAD',
);

function oddDiskEnvironment(): NodeJS.ProcessEnv {
	const library = join(temporaryDirectory(), 'odd-disk.so');
	execFileSync('gcc', ['-shared', '-fPIC', '-o', library, join(import.meta.dirname, 'vm-shared-folder.c')]);
	return {LD_PRELOAD: library};
}

describe('a shared folder of a virtual machine', () => {
	testWithPreload(
		'keeps a chat through a restart, a backup and a restore, although its reads are short',
		async () => {
			const {path: cwd} = await TestDirectory.create(0, {reserveBytes: 0});
			const environment = oddDiskEnvironment();
			const run = (line: string, input = '') => runCommand(line.split(' '), {cwd, environment, input});
			expect(await run('--leave-running', 'regretted\nkept\n')).toMatchObject({code: 0});
			for (const line of ['redact 1', 'stop', 'verify', '--leave-running', 'backup monday', 'stop'])
				expect(await run(line)).toMatchObject({code: 0});
			expect(await run('restore monday --data restored')).toMatchObject({code: 0});
			onCleanup(() => run('stop --data restored'));
			expect(await run('--data restored --leave-running', 'later\n')).toMatchObject({code: 0});
			const exported = await run('export --data restored');
			expect(exported).toEqual(success(/kept.*later/s));
			expect(exported.stdout).not.toContain('regretted');
		},
	);

	testWithPreload('has its free space counted in blocks, not in its transfer size', async () => {
		const {path: cwd} = await TestDirectory.create(0);
		const replica = new TestProcess(['cluster'], {cwd, environment: oddDiskEnvironment()});
		onCleanup(() => replica.stop('SIGTERM'));
		await replica.waitForLog(/ bytes left/);
		expect(replica.stderr).toContain('has 4096000 bytes left');
	});
});
