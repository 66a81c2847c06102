import {cp, mkdir, rename, rm, writeFile} from 'node:fs/promises';
import {createServer} from 'node:net';
import {join} from 'node:path';
import type {ClusterConfig, ReplicaAddress} from '../../chat/cluster.ts';
import {parseConfig} from '../../chat/config.ts';
import {ensureFounded} from '../../chat/directory/founding.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {ensureDataDirectory} from '../../replication/index.ts';

/** The connections between replicas go through them. */
export type Proxies = {
	open(replicas: readonly ReplicaAddress[]): Promise<void>;
	/** The port that the receiver dials instead of that of the sender. */
	port(sender: ReplicaId, receiver: ReplicaId): number;
	close(): void;
};

export type ClusterFilesOptions = {
	/** The cluster has 2f + 1 replicas. */
	readonly f: number;
	/** More keys of cluster.json. */
	readonly tunables?: Readonly<Partial<Record<keyof ClusterConfig, number>>>;
	readonly proxies?: Proxies;
	/** Each replica has its own DATA, as on a machine of its own. */
	readonly hasSeparateData?: boolean;
};

/** The directory of a test cluster. */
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

	/** cluster.json for clients, with the real addresses. */
	get configPath(): string {
		return join(this.directory, 'cluster.json');
	}

	/** cluster.json for a replica, which may dial the others through proxies. */
	replicaConfigPath(id: ReplicaId): string {
		return this.#options.proxies ? join(this.directory, `cluster-${id}.json`) : this.configPath;
	}

	/** The common DATA. Only clients use it if each replica has its own. */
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
		return join(this.replicaDirectory(id), 'chat.log');
	}

	/**
	 * Removes the storage of a replica, or its whole DATA if it has its own, to which the secret is copied
	 * again. Returns the removed path.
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
 * Free ports below the range that the system uses for outgoing connections. So the port of a stopped replica
 * stays free until its restart, and a client that dials it meanwhile cannot be connected to itself.
 */
export async function freePorts(count: number): Promise<number[]> {
	const ports = new Set<number>();
	while (ports.size < count) {
		const port = 10_000 + Math.floor(Math.random() * 20_000);
		if (!ports.has(port) && (await isFree(port))) ports.add(port);
	}

	return [...ports];
}

const isFree = (port: number): Promise<boolean> =>
	new Promise(resolve => {
		const server = createServer()
			.once('error', () => resolve(false))
			.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
	});
