import {type ChildProcess, fork, spawn, spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join, resolve} from 'node:path';
import {ownCertificate} from '../source/chat/device/own-certificate.ts';
import {freePorts} from '../source/demo/harness/cluster-files.ts';
import {BenchCluster} from './cluster.ts';
import type {FloorReplicaOptions} from './floor/replica-process.ts';
import type {Load, RunRequest, RunResult} from './timed-run.ts';

/** The keys of cluster.json in which the measured clusters differ. */
export type ClusterShape = {readonly f: number; readonly tls?: true};

/** A running system to be measured: its replicas, a load process and, except for etcd and NATS, a subscriber on a follower. */
export type Contender = {
	readonly name: string;
	/** The processes of the replicas. */
	readonly pids: readonly number[];
	/** Rejects if one of the contender's child processes exits. */
	run(load: Load, seconds: number): Promise<RunResult>;
	stop(): Promise<void>;
};

/** Child processes that depend on each other, so that the exit of one ends the wait for any of them. */
class Children {
	readonly #children: ChildProcess[] = [];
	readonly #exit = new AbortController();

	/** Starts a script, whose path is absolute or relative to this folder. */
	start(script: string, ...args: string[]): ChildProcess {
		const child = fork(resolve(import.meta.dirname, script), args, {
			env: {...process.env, NODE_ENV: 'production'},
			serialization: 'advanced',
		});
		return this.add(script, child);
	}

	add(name: string, child: ChildProcess): ChildProcess {
		child.once('exit', () => this.#exit.abort(`${name} has exited`));
		this.#children.push(child);
		return child;
	}

	async nextMessage<Message>(child: ChildProcess): Promise<Message> {
		const [message] = await once(child, 'message', {signal: this.#exit.signal});
		return message;
	}

	/** Starts a script that calls `serveRuns`. */
	async startLoad(pids: readonly number[], script: string, ...args: string[]): Promise<Contender['run']> {
		const child = this.start(script, ...args);
		await this.nextMessage(child);
		return (load, seconds) => {
			child.send({load, seconds, pids} satisfies RunRequest);
			return this.nextMessage(child);
		};
	}

	kill(): void {
		for (const child of this.#children) child.kill();
	}
}

/** Starts the replicas and clients of a built checkout. */
export async function launchCheckout(checkout: string, shape: ClusterShape): Promise<Contender> {
	const cluster = await BenchCluster.launch(shape, {checkout});
	const children = new Children();
	const stop = async () => {
		children.kill();
		await cluster.cleanUp();
	};
	try {
		const pids = await cluster.pids();
		children.start(resolve(checkout, 'bench/subscriber-process.ts'), cluster.configPath);
		const run = await children.startLoad(pids, 'load-process.ts', checkout, cluster.configPath);
		return {name: checkout === '.' ? 'paxos-chat' : checkout, pids, run, stop};
	} catch (error) {
		await stop();
		throw error;
	}
}

/** Starts the floor, which docs/performance.md describes, on the same disk as a `BenchCluster`. */
export async function launchFloor({f, tls}: ClusterShape): Promise<Contender> {
	const directory = mkdtempSync(join(tmpdir(), 'paxos-chat-floor-'));
	const certificate = tls && (await ownCertificate(directory));
	const children = new Children();
	const pids: number[] = [];
	const startReplica = (role: FloorReplicaOptions['role']) => {
		const options: FloorReplicaOptions = {
			journalPath: join(directory, `journal-${pids.length}`),
			certificate,
			role,
		};
		const child = children.start('floor/replica-process.ts', JSON.stringify(options));
		pids.push(child.pid!);
		return children.nextMessage<string>(child);
	};
	try {
		const leaderUrl = await startReplica({kind: 'leader', f});
		const followers = Array.from({length: 2 * f}, () => startReplica({kind: 'follower', leaderUrl}));
		const [, followerUrl] = await Promise.all(followers);
		await children.nextMessage(children.start('floor/subscriber-process.ts', followerUrl!));
		const run = await children.startLoad(pids, 'floor/load-process.ts', leaderUrl);
		return {name: 'floor', pids, run, stop: async () => children.kill()};
	} finally {
		// The replicas keep their journals open, so nothing is left behind however they end.
		rmSync(directory, {recursive: true});
	}
}

/** Returns the version of the `etcd` on the PATH, or undefined if there is none. */
export const findEtcd = (): string | undefined =>
	/etcd Version: (\S+)/.exec(spawnSync('etcd', ['--version'], {encoding: 'utf8'}).stdout ?? '')?.[1];

/** Starts three etcd members with their default settings. */
export async function launchEtcd(version: string): Promise<Contender> {
	const urls = (await freePorts(6)).map(port => `http://127.0.0.1:${port}`);
	const [clientUrls, peerUrls] = [urls.slice(0, 3), urls.slice(3)];
	return launchServers(`etcd ${version}`, 'etcd-load-process.ts', clientUrls, (index, directory) => [
		'etcd',
		`--name=m${index}`,
		`--data-dir=${directory}`,
		`--listen-client-urls=${clientUrls[index]}`,
		`--advertise-client-urls=${clientUrls[index]}`,
		`--listen-peer-urls=${peerUrls[index]}`,
		`--initial-advertise-peer-urls=${peerUrls[index]}`,
		`--initial-cluster=${peerUrls.map((url, member) => `m${member}=${url}`).join()}`,
	]);
}

/** Returns the version of the `nats-server` on the PATH, if it is 2.10 or later. Older ones cannot sync each write. */
export function findNats(): string | undefined {
	const output = spawnSync('nats-server', ['--version'], {encoding: 'utf8'}).stdout ?? '';
	const [version, major, minor] = /(\d+)\.(\d+)\.\S+/.exec(output) ?? [];
	return Number(major) > 2 || (Number(major) === 2 && Number(minor) >= 10) ? version : undefined;
}

/** Starts three NATS servers with JetStream, which sync each write. */
export async function launchNats(version: string): Promise<Contender> {
	const ports = (await freePorts(6)).map(String);
	const [clientPorts, peerPorts] = [ports.slice(0, 3), ports.slice(3)];
	const routes = peerPorts.map(port => `nats://127.0.0.1:${port}`);
	return launchServers(`NATS ${version}`, 'nats-load-process.ts', clientPorts, (index, directory) => {
		const config = {
			server_name: `s${index}`,
			listen: `127.0.0.1:${clientPorts[index]}`,
			jetstream: {store_dir: directory, sync_interval: 'always'},
			cluster: {name: 'bench', listen: `127.0.0.1:${peerPorts[index]}`, routes},
		};
		writeFileSync(`${directory}.json`, JSON.stringify(config));
		return ['nats-server', '--config', `${directory}.json`];
	});
}

/**
 * Starts one server of another product for each address, on the same disk as a `BenchCluster`, and a load process
 * whose arguments are the addresses.
 */
async function launchServers(
	name: string,
	loadScript: string,
	addresses: readonly string[],
	commandOf: (index: number, directory: string) => readonly [program: string, ...args: string[]],
): Promise<Contender> {
	const directory = mkdtempSync(join(tmpdir(), 'paxos-chat-peer-'));
	const children = new Children();
	const servers = addresses.map((_, index) => {
		const [program, ...args] = commandOf(index, join(directory, String(index)));
		return children.add(program, spawn(program, args, {stdio: 'ignore'}));
	});
	const exited = Promise.all(servers.map(server => once(server, 'exit')));
	const stop = async () => {
		// A leader that is asked to stop would first wait to hand over to the other servers.
		for (const server of servers) server.kill('SIGKILL');
		children.kill();
		await exited;
		rmSync(directory, {recursive: true});
	};
	try {
		const pids = servers.map(({pid}) => pid!);
		return {name, pids, run: await children.startLoad(pids, loadScript, ...addresses), stop};
	} catch (error) {
		await stop();
		throw error;
	}
}
