import {execFileSync, spawnSync} from 'node:child_process';
import {
	chmodSync,
	chownSync,
	linkSync,
	lstatSync,
	readdirSync,
	readFileSync,
	renameSync,
	statSync,
	symlinkSync,
	writeFileSync,
} from 'node:fs';
import {join} from 'node:path';
import {beforeAll, describe, expect, test} from '@jest/globals';
import {writeConfig} from '../../../source/chat/model/configuration/write-config.ts';
import {tailOperations} from '../../../source/load/operation-log.ts';
import {onCleanup} from '../../support/cleanup.ts';
import {MountedDisk, testOnMountedDisk} from '../../support/mounted-disk.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {TestTerminal} from '../../support/terminal.ts';
import {TestDirectory, TestProcess, waitUntil} from '../test-process.ts';
import {environmentOf, runIn} from './failing-disk.ts';

describe('writeConfig', () => {
	const old = '{"f": 1}\n';
	const long = `${JSON.stringify({note: 'a'.repeat(10_000)})}\n`;
	const textOf = (path: string): string => readFileSync(path, 'utf8');

	function configIn(directory: string): string {
		const path = join(directory, 'cluster.json');
		writeFileSync(path, old);
		return path;
	}

	async function smallDisk(kilobytes: number): Promise<string> {
		const disk = await MountedDisk.mount(temporaryDirectory(), kilobytes);
		onCleanup(() => disk.unmount());
		return disk.path;
	}

	test('keeps the inode, which holds the mode, the owner and the ACL, and a symbolic link to it', async () => {
		const path = configIn(temporaryDirectory());
		const target = join(temporaryDirectory(), 'real.json');
		renameSync(path, target);
		symlinkSync(target, path);
		chmodSync(target, 0o664);
		if (process.getuid!() === 0) chownSync(target, 1234, 5678);
		const {mode, uid, gid, ino} = statSync(target);
		await writeConfig(path, long);
		expect(textOf(target)).toBe(long);
		expect(lstatSync(path).isSymbolicLink()).toBe(true);
		expect(statSync(target)).toMatchObject({mode, uid, gid, ino, nlink: 1});
	});

	test('keeps a hard link, whether the text grows or shrinks', async () => {
		const path = configIn(temporaryDirectory());
		linkSync(path, `${path}.link`);
		for (const text of [long, old]) {
			await writeConfig(path, text);
			expect(textOf(`${path}.link`)).toBe(text);
		}
	});

	test('leaves a whole text if it is killed while it overwrites the file', () => {
		const path = configIn(temporaryDirectory());
		linkSync(path, `${path}.link`);
		const module = new URL('../../../source/chat/model/configuration/write-config.ts', import.meta.url);
		// Only the overwriting passes a position.
		const script = `
			const {writeSync} = fs;
			fs.writeSync = (...args) => args[4] === 0 ? process.kill(process.pid, 'SIGKILL') : writeSync(...args);
			require('node:module').syncBuiltinESMExports();
			import('${module}').then(({writeConfig}) => writeConfig(...process.argv.slice(1)));`;
		const {signal} = spawnSync(process.execPath, ['-e', script, path, long]);
		expect([signal, textOf(path), textOf(`${path}.link`)]).toEqual(['SIGKILL', long, old]);
	});

	for (const mode of ['rw', 'ro'])
		testOnMountedDisk(`writes a file that is mounted into a directory with the option ${mode}`, async () => {
			const directory = await smallDisk(64);
			const [source, path] = [configIn(temporaryDirectory()), configIn(directory)];
			execFileSync('mount', ['-o', `remount,${mode}`, directory]);
			execFileSync('mount', ['--bind', source, path]);
			await writeConfig(path, long);
			expect(textOf(source)).toBe(long);
			expect(readdirSync(directory)).toEqual(['cluster.json']);
		});

	for (const hasLink of [false, true])
		testOnMountedDisk(
			`keeps the old text on a full disk, ${hasLink ? 'with' : 'without'} a hard link`,
			async () => {
				const directory = await smallDisk(8);
				const path = configIn(directory);
				if (hasLink) linkSync(path, `${path}.link`);
				await expect(writeConfig(path, long)).rejects.toThrow(/cannot be written .*ENOSPC/);
				expect(textOf(path)).toBe(old);
				expect(readdirSync(directory)).toHaveLength(hasLink ? 2 : 1);
			},
		);

	testOnMountedDisk('leaves no part of a new file on a full disk', async () => {
		const directory = await smallDisk(8);
		await expect(writeConfig(join(directory, 'cluster.json'), long)).rejects.toThrow(/ENOSPC/);
		expect(readdirSync(directory)).toEqual([]);
	});
});

describe('an output file that cannot be synced', () => {
	const chat = new TestDirectory();
	const unsyncable = (path: string) => ({syscall: 'fsync', path, errno: 'EIO'}) as const;
	beforeAll(async () => {
		await chat.writeConfig(0);
		await chat.run(['--leave-running'], 'hello\n');
	});

	test('fails `--history`, unless it is a device', async () => {
		const batch = (path: string) => runIn(chat.path, ['--batch', '1', '--history', path], unsyncable(path));
		expect(await batch('history')).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('--history: EIO'),
		});
		expect(await batch('/dev/null')).toMatchObject({code: 0});
	});

	test('fails `record`', async () => {
		const environment = environmentOf(chat.path, unsyncable('recording'));
		const recorder = new TestProcess(['record', 'recording'], {cwd: chat.path, environment});
		await recorder.waitForLog(/recording until/);
		expect(await recorder.stop('SIGTERM')).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('recording: EIO'),
		});
	});

	test('ends `record` while it is still running', async () => {
		expect(await runIn(chat.path, ['record', 'running'], unsyncable('running'))).toMatchObject({
			code: 1,
			stderr: expect.stringContaining('running: EIO'),
		});
	});

	test('fails a long `--history` even if its first sync succeeds', async () => {
		const environment = environmentOf(chat.path, {...unsyncable('long'), after: 1});
		const batch = new TestProcess(['--batch', '1000000', '--history', 'long'], {cwd: chat.path, environment});
		const read = tailOperations(join(chat.path, 'long'));
		let start: number | undefined;
		await waitUntil(() => {
			const operations = read();
			start ??= operations[0]?.start;
			return operations.some(each => each.start > start! + 2000);
		}, 'two seconds of history');
		expect(await batch.stop('SIGINT')).toMatchObject({stderr: expect.stringContaining('--history: EIO')});
	});

	test('fails `/save`, which leaves nothing behind', async () => {
		const directory = temporaryDirectory();
		const environment = environmentOf(temporaryDirectory(), unsyncable(directory));
		const screen = new TestTerminal(['--nick', 'tina'], {cwd: chat.path, environment});
		await screen.waitUntil(text => text.includes('hello') && text.includes('up 1/1'));
		await screen.type(`/save ${directory}/a\r`);
		await screen.waitUntil(text => text.includes('EIO'));
		expect(readdirSync(directory)).toEqual([]);
	});
});
