import {type ChildProcess, type SpawnOptions, spawn} from 'node:child_process';
import {closeSync} from 'node:fs';
import {resolve} from 'node:path';
import {createInterface} from 'node:readline';
import {fileURLToPath} from 'node:url';
import {ownerVariable} from '../chat/directory/process-file.ts';
import {heapFlags} from '../common/node-flags.ts';
import {openRegularSync} from '../common/regular-file.ts';
import type {ReplicaId} from '../consensus/index.ts';

/** Messages of a replica to the process that has started it, over the IPC channel, at most one of each. */
export type ReplicaMessage =
	/** The replica listens, and its peers accept it. */
	| {readonly type: 'ready'}
	/** Why it exits. */
	| {readonly type: 'failed'; readonly reason: string};

/** What the replica prints: to the same terminal, to the end of a file, or line by line to a function. */
export type ReplicaOutput = 'inherit' | {readonly path: string} | ((line: string) => void);

export type ReplicaProcessOptions = {
	readonly id: ReplicaId;
	readonly configPath: string;
	readonly dataDirectory: string;
	readonly secretFile?: string | undefined;
	/** Additional arguments for `paxos-chat replica ID`. */
	readonly extraArguments?: readonly string[] | undefined;
	readonly environment?: Readonly<Record<string, string>> | undefined;
	readonly output: ReplicaOutput;
	/** The process with whose end it stops; null: none. Default: this one. */
	readonly owner?: number | null | undefined;
	/** Runs as `SCRIPT replica ID …`. Default: the command line of this program. */
	readonly script?: string | undefined;
};

/** From SIGTERM to SIGKILL. */
export const graceMs = 2000;

/**
 * One replica as a child process. It exits when its owner has ended, in whatever way. It has its own process group, so that
 * Ctrl+C in the terminal reaches only this process, which then stops all replicas in order.
 */
export class ReplicaProcess {
	/** Resolves with true when the replica listens, or false if it exits before. */
	readonly ready: Promise<boolean>;
	/** Resolves when the process has exited, with `exit code 1` or `SIGKILL`. */
	readonly exited: Promise<string>;
	/** Why it has exited, if it has said so. */
	failure: string | undefined;
	readonly #process: ChildProcess;

	constructor({
		id,
		configPath,
		dataDirectory,
		secretFile,
		extraArguments = [],
		environment,
		output,
		owner,
		script = cliScript,
	}: ReplicaProcessOptions) {
		const paths = ['--config', resolve(configPath), '--data', resolve(dataDirectory)];
		if (secretFile !== undefined) paths.push('--secret-file', resolve(secretFile));
		const args = [...heapFlags, script, 'replica', String(id), ...paths, ...extraArguments];
		const file = typeof output === 'object' ? openRegularSync(output.path, 'append') : undefined;
		const target = file ?? (output === 'inherit' ? 'inherit' : 'pipe');
		const ownership = owner === undefined ? {} : {[ownerVariable]: String(owner ?? '')};
		const options: SpawnOptions = {
			stdio: ['ignore', target, target, 'ipc'],
			detached: true,
			env: {...process.env, NODE_ENV: 'production', ...environment, ...ownership},
		};
		const child = spawn(process.execPath, args, options);
		if (file !== undefined) closeSync(file);
		this.#process = child;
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

/** The command line of the same tree, sources or dist. */
export const cliScript = fileURLToPath(
	new URL(`../../cli/main${import.meta.url.endsWith('.ts') ? '.ts' : '.js'}`, import.meta.url),
);
