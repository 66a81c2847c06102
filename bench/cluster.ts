import {rmSync} from 'node:fs';
import {join, resolve} from 'node:path';
import type {ClusterConfig} from '../source/chat/model/configuration/cluster.ts';
import {readConfig} from '../source/chat/model/configuration/config.ts';
import {runningReplicas} from '../source/chat/storage/directory/process-file.ts';
import type {ReplicaId} from '../source/consensus/index.ts';
import {TestDirectory, type TestProcess} from '../test/cli/test-process.ts';
import {cpuMsOf, peakMemoryOf} from './process-usage.ts';

/** A cluster of replica processes that runs the built program on this machine's real disk. */
export class BenchCluster extends TestDirectory {
	#supervisor: TestProcess | undefined;

	/**
	 * Starts a cluster. `settings` are keys of cluster.json, where `f` defaults to 1. `writeLog` writes the
	 * initial chat.jsonl, and `checkout` is the directory of the version to run.
	 */
	static async launch(
		{f = 1, ...settings}: {readonly f?: number; readonly [key: string]: unknown} = {},
		{writeLog, checkout = '.'}: {writeLog?: (path: string) => void; checkout?: string} = {},
	): Promise<BenchCluster> {
		const bench = new BenchCluster();
		await bench.writeConfig(f, settings);
		const program = resolve(checkout, 'cli/bin.js');
		if (writeLog) {
			const path = join(bench.path, 'chat.jsonl');
			writeLog(path);
			const {code, stderr} = await bench.start(['restore', path], program).exited;
			if (code !== 0) throw new Error(stderr);
			rmSync(path);
		}

		// With TLS, the certificate must be created first.
		if ('tls' in settings) await bench.start(['secret'], program).exited;
		bench.#supervisor = bench.start(['cluster'], program);
		await bench.#supervisor.waitForLog(/Ctrl\+C stops them$/m);
		return bench;
	}

	/** The log output of all replicas so far. */
	get log(): string {
		return this.#supervisor?.stderr ?? '';
	}

	get configPath(): string {
		return join(this.path, 'cluster.json');
	}

	get cluster(): ClusterConfig {
		return readConfig(this.configPath);
	}

	/** Resolves with the process ids of the running replicas, in the order of their replica ids. */
	async pids(): Promise<readonly number[]> {
		return (await this.#running()).map(({pid}) => pid);
	}

	/** Resolves with the peak resident memory of each replica, in MB. */
	async peakMemory(): Promise<readonly number[]> {
		return (await this.pids()).map(peakMemoryOf);
	}

	/** Resolves with the CPU time that each replica has used so far, over all its threads, in milliseconds. */
	async cpuMs(): Promise<readonly number[]> {
		return (await this.pids()).map(cpuMsOf);
	}

	/** Kills a replica with SIGKILL. Resolves with false if it is not running. */
	async kill(id: ReplicaId): Promise<boolean> {
		const replica = (await this.#running()).find(each => each.id === id);
		return replica !== undefined && process.kill(replica.pid, 'SIGKILL');
	}

	#running() {
		return runningReplicas(join(this.path, 'data'));
	}
}
