import {readdirSync, readFileSync, rmSync} from 'node:fs';
import {join, resolve} from 'node:path';
import type {ClusterConfig} from '../source/chat/cluster.ts';
import {readConfig} from '../source/chat/config.ts';
import {runningReplicas} from '../source/chat/directory/process-file.ts';
import type {ReplicaId} from '../source/consensus/index.ts';
import {TestDirectory} from '../test/cli/test-process.ts';

/** Replica processes on this machine and its real disk, of the built program, as users run it. */
export class BenchCluster extends TestDirectory {
	/**
	 * `settings` are keys of cluster.json; `f` is 1 by default. `writeLog` writes the chat.log with which the cluster begins.
	 * `checkout`: the folder of the version that runs.
	 */
	static async launch(
		{f = 1, ...settings}: {readonly f?: number; readonly [key: string]: unknown} = {},
		{writeLog, checkout = '.'}: {writeLog?: (path: string) => void; checkout?: string} = {},
	): Promise<BenchCluster> {
		const bench = new BenchCluster();
		await bench.writeConfig(f, settings);
		const program = resolve(checkout, 'cli/bin.js');
		if (writeLog) {
			const path = join(bench.path, 'chat.log');
			writeLog(path);
			await bench.run(['restore', path]);
			rmSync(path);
		}

		// Makes the certificate, if one is needed.
		if ('tls' in settings) await bench.start(['secret'], program).exited;
		await bench.start(['cluster'], program).waitForLog(/Ctrl\+C stops them$/m);
		return bench;
	}

	get configPath(): string {
		return join(this.path, 'cluster.json');
	}

	get cluster(): ClusterConfig {
		return readConfig(this.configPath);
	}

	/** The most memory that each replica has taken so far, in MB. */
	async peakMemory(): Promise<readonly number[]> {
		return (await this.#running()).map(({pid}) => {
			const status = readFileSync(`/proc/${pid}/status`, 'utf8');
			return Math.round(Number(/VmHWM:\s+(\d+)/.exec(status)?.[1]) / 1000);
		});
	}

	/** The processor time that each replica has taken so far, with all its threads, in milliseconds. */
	async cpuMs(): Promise<readonly number[]> {
		return (await this.#running()).map(({pid}) =>
			readdirSync(`/proc/${pid}/task`).reduce(
				(sum, task) =>
					sum + Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10) / 1e6,
				0,
			),
		);
	}

	/** False if the replica does not run. */
	async kill(id: ReplicaId): Promise<boolean> {
		const replica = (await this.#running()).find(each => each.id === id);
		return replica !== undefined && process.kill(replica.pid, 'SIGKILL');
	}

	#running() {
		return runningReplicas(join(this.path, 'data'));
	}
}
