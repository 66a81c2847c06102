import {once} from 'node:events';
import {linkSync, mkdtempSync} from 'node:fs';
import {connect} from 'node:net';
import {join, resolve} from 'node:path';
import {createInterface} from 'node:readline';
import type {Readable, Writable} from 'node:stream';
import {replaceIdentity} from '../../source/chat/device/identity-file.ts';
import type {Identity} from '../../source/chat/model/protocol/identity.ts';
import {TestTerminal} from '../../test/support/terminal.ts';
import {BenchCluster} from '../cluster.ts';
import {bytesReadBy} from '../process-usage.ts';
import type {Size} from './team-chat.ts';
import {type Usage, usageDuring, usageOfCommand} from './usage.ts';

/** The cost of a feature to the program that the user runs, and to the chat's three replicas. */
export type Cost = {
	readonly program: Usage;
	readonly replicas: Usage;
	/** The total that the replicas have read, in MB. */
	readonly readMb: number;
};

/** A running program that reads and writes lines. */
export type Dialogue = {
	readonly pid: number;
	send(...lines: readonly string[]): void;
	/** Reads until `count` lines have matched, and resolves with the last. Rejects if the output ends first. */
	expect(pattern: RegExp, count?: number): Promise<string>;
};

/**
 * The input that all checkouts are given at one size: a chat.jsonl, the texts of new messages, and the user's
 * key.
 */
export type Workload = {
	readonly size: Size;
	readonly log: string;
	readonly texts: readonly string[];
	readonly account: Identity;
};

/** One checkout's running chat, with the means to use each of its interfaces and to measure the cost. */
export class Stage {
	readonly checkout: string;
	readonly workload: Workload;
	readonly cluster: BenchCluster;
	readonly #program: string;
	readonly #cleanups: Array<() => unknown> = [];

	private constructor(checkout: string, workload: Workload, cluster: BenchCluster) {
		this.checkout = resolve(checkout);
		this.workload = workload;
		this.cluster = cluster;
		this.#program = resolve(checkout, 'cli/bin.js');
	}

	static async launch(checkout: string, workload: Workload): Promise<Stage> {
		const writeLog = (path: string) => linkSync(workload.log, path);
		const cluster = await BenchCluster.launch({open: true, writeBytesPerSecond: 0}, {checkout, writeLog});
		return new Stage(checkout, workload, cluster);
	}

	/** Returns a new, empty directory, which is removed with the cluster. */
	newDirectory(): string {
		return mkdtempSync(join(this.cluster.path, 'row-'));
	}

	/** Returns the XDG_DATA_HOME of a device that has the user's key and nothing else. */
	newDevice(): string {
		const directory = this.newDirectory();
		replaceIdentity(join(directory, 'paxos-chat'), this.workload.account);
		return directory;
	}

	/** Adds the replicas' share to what `work` reports for the program. */
	async measure(work: () => Promise<Usage>): Promise<Cost> {
		let program!: Usage;
		const pids = await this.cluster.pids();
		const bytesRead = () => pids.reduce((sum, pid) => sum + bytesReadBy(pid), 0);
		const before = bytesRead();
		const replicas = await usageDuring(pids, async () => {
			program = await work();
		});
		return {program, replicas, readMb: (bytesRead() - before) / 1e6};
	}

	/** Measures a command from its start to its exit. */
	measureCommand(args: readonly string[], input: readonly string[] = []): Promise<Cost> {
		const lines = input.map(line => `${line}\n`).join('');
		return this.measure(() =>
			usageOfCommand([process.execPath, this.#program, ...args], this.cluster.path, lines),
		);
	}

	/** Measures a program that is already running. */
	measureDuring({pid}: {readonly pid: number}, work: () => Promise<unknown>): Promise<Cost> {
		return this.measure(() => usageDuring([pid], work));
	}

	/** Starts the command line, or another script, until `endPrograms`. */
	start(
		args: readonly string[],
		script = this.#program,
	): Dialogue & {waitForLog(pattern: RegExp): Promise<unknown>} {
		const running = this.#start(args, script);
		const {pid, stdin, stdout} = running.process;
		return {
			...dialogueOf(pid!, stdin!, stdout!, () => running.stderr),
			waitForLog: pattern => running.waitForLog(pattern),
		};
	}

	/**
	 * Starts an IRC gateway until `endPrograms`, and resolves with a function that opens a connection to it.
	 */
	async startGateway(): Promise<() => Promise<Dialogue>> {
		const gateway = this.#start(['irc', '--listen', '127.0.0.1:0'], this.#program);
		const portPattern = /port (\d+)/;
		await gateway.waitForLog(portPattern);
		return async () => {
			const socket = connect(Number(portPattern.exec(gateway.stderr)![1]), '127.0.0.1');
			this.#cleanups.push(() => socket.destroy());
			await once(socket, 'connect');
			return dialogueOf(gateway.process.pid!, socket, socket, () => gateway.stderr);
		};
	}

	/** Runs the command line in a terminal until `endPrograms`. `device` comes from `newDevice`. */
	openTerminal(args: readonly string[], device: string): TestTerminal {
		const screen = new TestTerminal(args, {
			cwd: this.cluster.path,
			program: [process.execPath, this.#program],
			environment: {XDG_DATA_HOME: device, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE!},
		});
		this.#cleanups.push(() => screen.dispose());
		return screen;
	}

	async endPrograms(): Promise<void> {
		for (const cleanup of this.#cleanups.splice(0).reverse()) await cleanup();
	}

	#start(args: readonly string[], script: string) {
		const running = this.cluster.start(args, script);
		this.#cleanups.push(() => running.stop('SIGTERM'));
		return running;
	}
}

function dialogueOf(pid: number, input: Writable, output: Readable, errors: () => string): Dialogue {
	const lines = createInterface(output)[Symbol.asyncIterator]();
	return {
		pid,
		send: (...sent) => void input.write(sent.map(line => `${line}\n`).join('')),
		async expect(pattern, count = 1) {
			for (let left = count; ; ) {
				const {done, value} = await lines.next();
				if (done) throw new Error(`the output has ended before ${pattern}: ${errors()}`);
				if (pattern.test(value) && --left === 0) return value;
			}
		},
	};
}
