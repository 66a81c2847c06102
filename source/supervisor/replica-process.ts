import {type ChildProcess, type SpawnOptions, spawn} from 'node:child_process';
import {closeSync} from 'node:fs';
import {resolve} from 'node:path';
import {createInterface} from 'node:readline';
import {ownerVariable} from '../chat/storage/directory/process-file.ts';
import {openRegularSync} from '../common/files/regular-file.ts';
import type {ReplicaId} from '../consensus/index.ts';
import {ownCommand} from '../program/installation.ts';

/** An IPC message from a replica to its parent process. Each type is sent at most once. */
export type ReplicaMessage =
	/** The replica is listening, and its peers have not rejected it. */
	| {readonly type: 'ready'}
	/** The replica is about to exit for this reason. */
	| {readonly type: 'failed'; readonly reason: string};

/** The destination of a replica's output: a file to append to, or a callback for each line. */
export type ReplicaOutput = {readonly path: string} | ((line: string) => void);

export type ReplicaProcessOptions = {
	readonly id: ReplicaId;
	readonly configPath: string;
	readonly dataDirectory: string;
	readonly secretFile?: string | undefined;
	/** Additional arguments for `paxos-chat replica ID`. */
	readonly extraArguments?: readonly string[] | undefined;
	readonly environment?: Readonly<Record<string, string>> | undefined;
	readonly output: ReplicaOutput;
	/** The pid of the process whose exit stops the replica; null for none. Default: this process. */
	readonly owner?: number | null | undefined;
	/** The script to run as `SCRIPT replica ID …`. Default: this program's CLI. */
	readonly script?: string | undefined;
};

/** The grace period between SIGTERM and SIGKILL. */
export const graceMs = 2000;

/**
 * A replica running as a child process, which exits when its owner does. It has its own process group, so
 * that Ctrl+C in the terminal reaches only the parent, which then shuts down all replicas cleanly.
 */
export class ReplicaProcess {
	/** Resolves with true once the replica is listening, or with false if it exits first. */
	readonly ready: Promise<boolean>;
	/** Resolves when the process has exited, with a description such as `exit code 1` or `SIGKILL`. */
	readonly exited: Promise<string>;
	/** The reason for exiting that the replica reported, if any. */
	failure: string | undefined;
	/** The owner that the replica was started with. Its process file has the current one. */
	readonly firstOwner: number | null;
	readonly #process: ChildProcess;

	constructor({
		id,
		configPath,
		dataDirectory,
		secretFile,
		extraArguments = [],
		environment,
		output,
		owner = process.pid,
		script,
	}: ReplicaProcessOptions) {
		const paths = ['--config', resolve(configPath), '--data', resolve(dataDirectory)];
		if (secretFile !== undefined) paths.push('--secret-file', resolve(secretFile));
		const args = ['replica', String(id), ...paths, ...extraArguments];
		const file = typeof output === 'object' ? openRegularSync(output.path, 'append') : undefined;
		const target = file ?? 'pipe';
		const options: SpawnOptions = {
			stdio: ['ignore', target, target, 'ipc'],
			detached: true,
			env: {...process.env, ...environment, [ownerVariable]: String(owner ?? '')},
		};
		const child = spawn(...ownCommand(args, {limitsHeap: true, script}), options);
		if (file !== undefined) closeSync(file);
		this.#process = child;
		this.firstOwner = owner;
		this.exited = new Promise(resolveExited => {
			child.once('error', error => resolveExited(error.message));
			child.once('close', (code, signal) => resolveExited(signal ?? `exit code ${code}`));
		});
		this.ready = new Promise(resolveReady => {
			child.on('message', (message: ReplicaMessage) => {
				if (message.type === 'failed') this.failure = message.reason;
				else resolveReady(true);
			});
			void this.exited.then(() => resolveReady(false));
		});
		if (typeof output === 'function')
			for (const stream of [child.stdout, child.stderr]) createInterface(stream!).on('line', output);
	}

	/** The exit code; null while the process runs, or if a signal has ended it. */
	get exitCode(): number | null {
		return this.#process.exitCode;
	}

	get pid(): number | null {
		return this.#process.pid ?? null;
	}

	/** Sends the signal at once, and SIGKILL after `graceMs`. Resolves when the process has exited. */
	async kill(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
		this.#process.kill(signal);
		const timer = setTimeout(() => this.#process.kill('SIGKILL'), graceMs);
		await this.exited;
		clearTimeout(timer);
	}
}
