import {execFile} from 'node:child_process';
import {mkdir, mkdtemp, rm} from 'node:fs/promises';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {promisify} from 'node:util';
import {testWithTools} from './tools.ts';

const run = promisify(execFile);

/** A small tmpfs, mounted at a directory: the kernel reports real errors when it is full. */
export class MountedDisk {
	readonly path: string;

	private constructor(path: string) {
		this.path = path;
	}

	/**
	 * Mounts a tmpfs at `path`, creating the directory if needed. Existing contents are hidden until it is
	 * unmounted.
	 */
	static async mount(path: string, kilobytes: number): Promise<MountedDisk> {
		await mkdir(path, {recursive: true});
		await run('mount', ['-t', 'tmpfs', '-o', `size=${kilobytes}k,mode=0700`, 'paxos-chat-test', path]);
		return new MountedDisk(path);
	}

	/** Resolves with the reason why a tmpfs cannot be mounted here, or with undefined if it can. */
	static async unavailableReason(): Promise<string | undefined> {
		const directory = await mkdtemp(join(tmpdir(), 'paxos-chat-'));
		try {
			await (await MountedDisk.mount(directory, 64)).unmount();
			return undefined;
		} catch (error) {
			const {stderr} = error as {stderr?: string};
			return `this machine cannot mount a tmpfs: ${(stderr || String(error)).trim().split('\n')[0]}`;
		} finally {
			await rm(directory, {recursive: true, force: true});
		}
	}

	async resize(kilobytes: number): Promise<void> {
		await run('mount', ['-o', `remount,size=${kilobytes}k`, this.path]);
	}

	async limitInodes(count: number): Promise<void> {
		await run('mount', ['-o', `remount,nr_inodes=${count}`, this.path]);
	}

	async unmount(): Promise<void> {
		await run('umount', ['-l', this.path]);
	}
}

export const testOnMountedDisk = testWithTools(['mount'], await MountedDisk.unavailableReason());
