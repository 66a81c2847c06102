import {randomInt} from 'node:crypto';
import {createSocket} from 'node:dgram';
import {once} from 'node:events';
import {cp, mkdir, rename, rm, writeFile} from 'node:fs/promises';
import {createServer} from 'node:net';
import {join} from 'node:path';
import type {ClusterConfig, ReplicaAddress} from '../../chat/model/configuration/cluster.ts';
import {parseConfig} from '../../chat/model/configuration/config.ts';
import {ensureFounded} from '../../chat/storage/directory/founding.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {ensureDataDirectory} from '../../replication/index.ts';

/** Proxies that carry the connections between replicas, so that a scenario can inject network faults. */
export type Proxies = {
	open(replicas: readonly ReplicaAddress[]): Promise<void>;
	/** Returns the proxy port that `receiver` dials instead of the real port of `sender`. */
	port(sender: ReplicaId, receiver: ReplicaId): number;
	close(): void;
};

export type ClusterFilesOptions = {
	/** The cluster has 2f + 1 replicas. */
	readonly f: number;
	/** Additional numeric settings for cluster.json. */
	readonly tunables?: Readonly<Partial<Record<keyof ClusterConfig, number>>>;
	readonly proxies?: Proxies;
	/** Gives each replica its own data directory, as if it ran on a separate machine. */
	readonly hasSeparateData?: boolean;
};

/** The configuration files, secret and data directories of a test cluster. */
export class ClusterFiles {
	readonly directory: string;
	readonly cluster: ClusterConfig;
	readonly secret: Buffer;
	readonly #options: ClusterFilesOptions;

	static async create(options: ClusterFilesOptions, directory: string): Promise<ClusterFiles> {
		await mkdir(directory, {recursive: true});
		const ports = await freePorts(2 * options.f + 1);
		const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', port}));
		const configText = (addresses: typeof replicas) =>
			`${JSON.stringify({f: options.f, ...options.tunables, replicas: addresses}, null, '\t')}\n`;
		const path = join(directory, 'cluster.json');
		await writeFile(path, configText(replicas));
		const cluster = parseConfig(configText(replicas), path, true);
		const data = join(directory, 'data');
		await ensureDataDirectory(data);
		const secret = await ensureFounded({data}, cluster);
		const {proxies} = options;
		await proxies?.open(cluster.replicas);
		const files = new ClusterFiles(options, directory, cluster, secret);
		for (const {id} of replicas) {
			if (options.hasSeparateData) {
				await files.#createDataDirectory(id);
				await rename(join(data, `replica-${id}`), files.replicaDirectory(id));
			}

			if (proxies === undefined) continue;
			const addresses = replicas.map(each =>
				each.id === id ? each : {...each, port: proxies.port(each.id, id)},
			);
			await writeFile(files.replicaConfigPath(id), configText(addresses));
		}

		return files;
	}

	private constructor(
		options: ClusterFilesOptions,
		directory: string,
		cluster: ClusterConfig,
		secret: Buffer,
	) {
		this.#options = options;
		this.directory = directory;
		this.cluster = cluster;
		this.secret = secret;
	}

	/** Path of the cluster.json for clients, which lists the real addresses of the replicas. */
	get configPath(): string {
		return join(this.directory, 'cluster.json');
	}

	/** Returns the path of a replica's cluster.json, which lists proxy addresses if proxies are in use. */
	replicaConfigPath(id: ReplicaId): string {
		return this.#options.proxies ? join(this.directory, `cluster-${id}.json`) : this.configPath;
	}

	/** The shared data directory. With `hasSeparateData`, only clients use it. */
	get dataDirectory(): string {
		return join(this.directory, 'data');
	}

	replicaDataDirectory(id: ReplicaId): string {
		return this.#options.hasSeparateData ? `${this.dataDirectory}-${id}` : this.dataDirectory;
	}

	replicaDirectory(id: ReplicaId): string {
		return join(this.replicaDataDirectory(id), `replica-${id}`);
	}

	chatLogPath(id: ReplicaId): string {
		return join(this.replicaDirectory(id), 'chat.jsonl');
	}

	/**
	 * Deletes the storage of a replica and returns the deleted path. With `hasSeparateData`, deletes the
	 * replica's whole data directory and recreates it with only the secret.
	 */
	async wipe(id: ReplicaId): Promise<string> {
		const path = this.#options.hasSeparateData ? this.replicaDataDirectory(id) : this.replicaDirectory(id);
		await rm(path, {recursive: true});
		if (this.#options.hasSeparateData) await this.#createDataDirectory(id);
		return path;
	}

	async #createDataDirectory(id: ReplicaId): Promise<void> {
		await ensureDataDirectory(this.replicaDataDirectory(id));
		await cp(join(this.dataDirectory, 'secret'), join(this.replicaDataDirectory(id), 'secret'));
	}
}

/**
 * Finds free ports below the ephemeral range, so an outgoing connection cannot take a stopped replica's port,
 * and a client that dials that port cannot end up connected to itself.
 */
export async function freePorts(count: number): Promise<number[]> {
	const ports: number[] = [];
	while (ports.length < count) {
		// Tests seed `Math.random`, which would give the same ports to those that run in parallel.
		const port = randomInt(10_000, 30_000);
		if ((await reserve(port)) && (await isFree(port))) ports.push(port);
	}

	return ports;
}

/**
 * Holds the UDP port of the same number until this process exits, as a lock: `freePorts` then skips the TCP
 * port in every process, even while its replica is stopped. Returns false if the lock is taken.
 */
async function reserve(port: number): Promise<boolean> {
	const socket = createSocket('udp4').unref();
	try {
		await once(socket.bind(port, '127.0.0.1'), 'listening');
		return true;
	} catch {
		socket.close();
		return false;
	}
}

const isFree = (port: number): Promise<boolean> =>
	new Promise(resolve => {
		const server = createServer()
			.once('error', () => resolve(false))
			.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
	});
