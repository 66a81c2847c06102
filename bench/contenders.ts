import {type ChildProcess, fork, spawn, spawnSync} from 'node:child_process';
import {once} from 'node:events';
import {mkdtempSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {dirname, join, resolve} from 'node:path';
import {ownCertificate} from '../source/chat/device/own-certificate.ts';
import {freePorts} from '../source/demo/harness/cluster-files.ts';
import {BenchCluster} from './cluster.ts';
import type {FloorReplicaOptions} from './floor/replica-process.ts';
import type {Load, RunRequest, RunResult} from './timed-run.ts';

/** The keys of cluster.json in which the measured clusters differ. */
export type ClusterShape = {
	readonly f: number;
	readonly tls?: true;
	readonly open?: false;
	readonly writeBytesPerSecond?: number;
};

/**
 * A running system to be measured: its replicas, and a load process that answers each `Job` with a `Result`.
 */
export type Contender<Job = Load, Result = RunResult> = {
	readonly name: string;
	/** The processes of the replicas. */
	readonly pids: readonly number[];
	readonly loadPid: number;
	/** Rejects if one of the contender's child processes exits. */
	run(load: Job, seconds: number): Promise<Result>;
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

	/** Starts a script that calls `serveRuns` or `serveRooms`. */
	async startLoad<Job, Result>(
		pids: readonly number[],
		script: string,
		...args: string[]
	): Promise<Omit<Contender<Job, Result>, 'name' | 'stop'>> {
		const child = this.start(script, ...args);
		await this.nextMessage(child);
		return {
			pids,
			loadPid: child.pid!,
			run: (load, seconds) => {
				child.send({load, seconds, pids} satisfies RunRequest<Job>);
				return this.nextMessage(child);
			},
		};
	}

	kill(): void {
		for (const child of this.#children) child.kill();
	}
}

/**
 * Starts the replicas of a built checkout, and a load process with its client. Without a `roomScript`, the
 * load only writes, and one subscriber reads on a follower.
 */
export async function launchCheckout<Job = Load, Result = RunResult>(
	checkout: string,
	shape: ClusterShape,
	roomScript?: string,
): Promise<Contender<Job, Result>> {
	const cluster = await BenchCluster.launch(shape, {checkout});
	const children = new Children();
	const stop = async () => {
		children.kill();
		await cluster.cleanUp();
	};
	try {
		const pids = await cluster.pids();
		if (!roomScript) children.start(resolve(checkout, 'bench/subscriber-process.ts'), cluster.configPath);
		const script = roomScript ?? 'load-process.ts';
		const load = await children.startLoad<Job, Result>(pids, script, checkout, cluster.configPath);
		return {...load, name: checkout === '.' ? 'paxos-chat' : checkout, stop};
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
		const load = await children.startLoad<Load, RunResult>(pids, 'floor/load-process.ts', leaderUrl);
		return {...load, name: 'floor', stop: async () => children.kill()};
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

/**
 * Returns the version of the `nats-server` on the PATH, if it is 2.10 or later. Older ones cannot sync each
 * write.
 */
export function findNats(): string | undefined {
	const output = spawnSync('nats-server', ['--version'], {encoding: 'utf8'}).stdout ?? '';
	const [version, major, minor] = /(\d+)\.(\d+)\.\S+/.exec(output) ?? [];
	return Number(major) > 2 || (Number(major) === 2 && Number(minor) >= 10) ? version : undefined;
}

/** Starts three NATS servers with JetStream, which sync each write. */
export async function launchNats<Job = Load, Result = RunResult>(
	version: string,
	{tls}: Pick<ClusterShape, 'tls'> = {},
	loadScript = 'nats-load-process.ts',
): Promise<Contender<Job, Result>> {
	const ports = (await freePorts(6)).map(String);
	const [clientPorts, peerPorts] = [ports.slice(0, 3), ports.slice(3)];
	const routes = peerPorts.map(port => `nats://127.0.0.1:${port}`);
	const urls = clientPorts.map(port => `${tls ? 'tls' : 'nats'}://127.0.0.1:${port}`);
	return launchServers(`NATS ${version}`, loadScript, urls, async (index, directory) => {
		// All servers share one self-signed certificate, which is also the authority for their routes.
		const pem = `${directory}.pem`;
		if (tls) writeFileSync(pem, (await ownCertificate(dirname(directory))).key);
		const files = {cert_file: pem, key_file: pem, ca_file: pem};
		const config = {
			...(tls && {tls: files}),
			server_name: `s${index}`,
			listen: `127.0.0.1:${clientPorts[index]}`,
			jetstream: {store_dir: directory, sync_interval: 'always'},
			cluster: {
				name: 'bench',
				listen: `127.0.0.1:${peerPorts[index]}`,
				routes,
				...(tls && {tls: {...files, insecure: true}}),
			},
		};
		writeFileSync(`${directory}.json`, JSON.stringify(config));
		return ['nats-server', '--config', `${directory}.json`];
	});
}

type Command = readonly [program: string, ...args: string[]];

/**
 * Starts one server of another product for each address, on the same disk as a `BenchCluster`, and a load
 * process whose arguments are the addresses.
 */
async function launchServers<Job, Result>(
	name: string,
	loadScript: string,
	addresses: readonly string[],
	commandOf: (index: number, directory: string) => Command | Promise<Command>,
): Promise<Contender<Job, Result>> {
	const directory = mkdtempSync(join(tmpdir(), 'paxos-chat-peer-'));
	const children = new Children();
	const servers: ChildProcess[] = [];
	for (const index of addresses.keys()) {
		const [program, ...args] = await commandOf(index, join(directory, String(index)));
		servers.push(children.add(program, spawn(program, args, {stdio: 'ignore'})));
	}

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
		return {...(await children.startLoad<Job, Result>(pids, loadScript, ...addresses)), name, stop};
	} catch (error) {
		await stop();
		throw error;
	}
}
