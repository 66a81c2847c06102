import {type ChildProcess, execFileSync, spawn} from 'node:child_process';
import {mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {createConnection} from 'node:net';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {shellQuote} from '../../source/common/platform.ts';
import {freePorts} from '../../source/demo/harness/cluster-files.ts';
import {heapFlags} from '../../source/program/installation.ts';
import {stopReplicas} from '../../source/supervisor/stop-replicas.ts';
import {onCleanup} from '../support/cleanup.ts';
import {pollUntil} from '../support/wait.ts';

/** The executable. It runs the code in dist, which `npm test` builds first. */
const binScript = resolve('cli/bin.js');
/** The shell command that runs the executable. */
export const binCommand = `${shellQuote(process.execPath)} ${shellQuote(binScript)}`;
export const mainScript = resolve('cli/main.ts');

/** The commands that load the program twice, unless Node already has `heapFlags`. */
const restartingCommands = ['backup', 'replica', 'restore', 'verify'];
/**
 * A shell script that runs the executable with its own arguments, and spares `restartingCommands` the
 * restart.
 */
export const quickBinScript = `case $1 in ${restartingCommands.join(' | ')}) flags='${heapFlags.join(' ')}' ;; *) flags= ;; esac
exec ${shellQuote(process.execPath)} $flags ${shellQuote(binScript)} "$@"`;

export type ExitResult = {readonly code: number | null; readonly stdout: string; readonly stderr: string};

export class TestProcess {
	readonly process: ChildProcess;
	readonly exited: Promise<ExitResult>;
	stdout = '';
	stderr = '';

	constructor(
		args: readonly string[],
		{
			cwd,
			script = binScript,
			environment = {},
			prefix = [],
			nodeFlags = [],
		}: {
			cwd: string;
			script?: string;
			environment?: NodeJS.ProcessEnv;
			/** A wrapper command that the program is run under, such as one that enters a network namespace. */
			prefix?: readonly string[];
			nodeFlags?: readonly string[];
		},
	) {
		const {NODE_OPTIONS: _, ...inherited} = process.env;
		const [path = '', ...rest] = [...prefix, process.execPath, ...nodeFlags, script, ...args];
		this.process = spawn(path, rest, {cwd, env: {...inherited, ...environment}});
		this.process.stdout!.setEncoding('utf8').on('data', (text: string) => {
			this.stdout += text;
		});
		this.process.stderr!.setEncoding('utf8').on('data', (text: string) => {
			this.stderr += text;
		});
		onCleanup(() => {
			const violation = /privacy check failed.*/.exec(this.stderr);
			if (violation) throw new Error(violation[0]);
		});
		this.exited = new Promise(end => {
			this.process.once('close', code => end({code, stdout: this.stdout, stderr: this.stderr}));
		});
	}

	async waitForLog(pattern: RegExp): Promise<void> {
		await waitUntil(
			() => pattern.test(this.stderr),
			() => `${pattern} in:\n${this.stderr}`,
		);
	}

	async untilListening(): Promise<this> {
		await this.waitForLog(/ is listening on /);
		return this;
	}

	/** Sends a signal, and resolves with the result once the process has exited. */
	stop(signal: NodeJS.Signals): Promise<ExitResult> {
		this.process.kill(signal);
		return this.exited;
	}
}

/** Polls at a rate that suits conditions on other processes. */
export const waitUntil = (isTrue: () => boolean | Promise<boolean>, description: string | (() => string)) =>
	pollUntil(isTrue, description, 20);

export const isListening = (port: number): Promise<boolean> =>
	new Promise(resolve => {
		const socket = createConnection({host: '127.0.0.1', port});
		socket.once('connect', () => resolve(true));
		socket.once('error', () => resolve(false));
		socket.once('connect', () => socket.destroy());
	});

/**
 * Runs a command to its end. It is spared the restart with `heapFlags`, unless the test chooses the script or
 * the environment.
 */
export function runCommand(
	args: readonly string[],
	options: {cwd: string; input?: string | Uint8Array; script?: string; environment?: NodeJS.ProcessEnv},
): Promise<ExitResult> {
	const isSpared = restartingCommands.includes(args[0] ?? '') && !options.script && !options.environment;
	const running = new TestProcess(args, {...options, nodeFlags: isSpared ? heapFlags : []});
	running.process.stdin!.end(options.input ?? '');
	return running.exited;
}

/**
 * A temporary directory with a cluster.json for local replicas. Cleanup kills its processes and deletes it.
 */
export class TestDirectory {
	readonly path = mkdtempSync(join(tmpdir(), 'paxos-chat-'));
	readonly #processes: TestProcess[] = [];
	ports: readonly number[] = [];

	constructor() {
		onCleanup(() => this.cleanUp());
	}

	static async create(f: number, more: object = {}): Promise<TestDirectory> {
		const directory = new TestDirectory();
		await directory.writeConfig(f, more);
		return directory;
	}

	/** Returns a copy of a stopped chat. It has the same ports, so only one of the copies can run at a time. */
	copy(): TestDirectory {
		const copy = new TestDirectory();
		copy.ports = this.ports;
		execFileSync('cp', ['-Rp', `${this.path}/.`, copy.path]);
		return copy;
	}

	async writeConfig(f: number, more: object = {}): Promise<void> {
		this.ports = await freePorts(2 * f + 1);
		const replicas = this.ports.map((port, id) => ({id, host: '127.0.0.1', port}));
		writeFileSync(join(this.path, 'cluster.json'), JSON.stringify({f, replicas, ...more}));
	}

	/** Writes a cluster.json that points to externally managed replicas, such as fakes. */
	useReplicas({f, replicas}: ClusterConfig): void {
		const addresses = replicas.map(({id, host, port}) => ({id, host, port}));
		writeFileSync(join(this.path, 'cluster.json'), JSON.stringify({f, replicas: addresses, open: true}));
	}

	run(args: readonly string[], input: string | Uint8Array = ''): Promise<ExitResult> {
		return runCommand(args, {cwd: this.path, input});
	}

	/** Whether anything is listening on any of the cluster's ports. */
	async hasReplicas(): Promise<boolean> {
		return (await Promise.all(this.ports.map(isListening))).includes(true);
	}

	start(args: readonly string[], script = binScript): TestProcess {
		const running = new TestProcess(args, {cwd: this.path, script});
		this.#processes.push(running);
		return running;
	}

	async cleanUp(): Promise<void> {
		for (const running of this.#processes) {
			running.process.kill('SIGKILL');
			await running.exited;
		}

		await stopReplicas(join(this.path, 'data'), 0);
		// Replicas that are still starting may write while they exit, so removal is retried.
		rmSync(this.path, {recursive: true, force: true, maxRetries: 20, retryDelay: 100});
	}
}
