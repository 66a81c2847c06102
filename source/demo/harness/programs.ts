import {type ChildProcess, spawn} from 'node:child_process';
import {once} from 'node:events';
import {createInterface} from 'node:readline';
import {testSettings} from '../../chat/model/configuration/config.ts';
import {ownCommand} from '../../program/installation.ts';
import type {ClusterFiles} from './cluster-files.ts';

type ProgramOptions = {
	readonly environment?: Readonly<Record<string, string>>;
	/** Called with each line that the program writes to stderr. */
	readonly onLine?: (line: string) => void;
};

export type Program = {
	readonly process: ChildProcess;
	/** Waits for the exit, and rejects with the last stderr line unless it has this code. */
	expectExit(code: number): Promise<void>;
};

/** Starts and tracks the processes of a scenario other than replicas: clients and admin commands. */
export class Programs {
	readonly #files: ClusterFiles;
	readonly #processes: ChildProcess[] = [];

	constructor(files: ClusterFiles) {
		this.#files = files;
	}

	/** Runs `paxos-chat ARGS` against this cluster. */
	startCommand(args: readonly string[], options?: ProgramOptions): Program {
		const paths = ['--config', this.#files.configPath, '--data', this.#files.dataDirectory];
		return this.start(args[0]!, ownCommand([...args, ...paths]).flat(), options);
	}

	/** Spawns a program. `name` identifies it in error messages. */
	start(
		name: string,
		[file, ...args]: readonly string[],
		{environment, onLine}: ProgramOptions = {},
	): Program {
		const child = spawn(file!, args, {
			stdio: ['ignore', 'ignore', 'pipe'],
			env: {...process.env, ...environment, [testSettings]: '1'},
		});
		this.#processes.push(child);
		const closed = once(child, 'close');
		let lastLine = '';
		createInterface(child.stderr).on('line', line => {
			lastLine = line;
			onLine?.(line);
		});
		return {
			process: child,
			async expectExit(expected) {
				const [code, signal] = await closed;
				if (code !== expected)
					throw new Error(
						`${name} exited with ${signal ?? `exit code ${code}`} instead of exit code ${expected}: ${lastLine}`,
					);
			},
		};
	}

	killAll(): void {
		for (const child of this.#processes) child.kill('SIGKILL');
	}
}
