import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {copyFile, cp, mkdir, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {setTimeout as pause} from 'node:timers/promises';
import {AdminClient} from '../../../source/chat/client/admin-client.ts';
import {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import {type Credentials, newCredentials} from '../../../source/chat/client/credentials.ts';
import type {ClusterConfig} from '../../../source/chat/cluster.ts';
import {parseConfig} from '../../../source/chat/config.ts';
import {readSecret} from '../../../source/chat/directory/cluster-secret.ts';
import {ensureFounded} from '../../../source/chat/directory/founding.ts';
import {type Server, startServer} from '../../../source/chat/server/server.ts';
import type {ServerOptions} from '../../../source/chat/server/server-options.ts';
import type {ChatMessage} from '../../../source/chat/state/types.ts';
import type {ReplicaId} from '../../../source/consensus/index.ts';
import {freePorts} from '../../../source/demo/harness/cluster-files.ts';
import {checkHistories, parseLog} from '../../../source/load/history-checker.ts';
import {startLoad} from '../../../source/load/load-generator.ts';
import type {Operation} from '../../../source/load/operation-log.ts';
import type {LoadOptions, LoadReport, LoadResult} from '../../../source/load/running-load.ts';
import {ensureDataDirectory} from '../../../source/replication/disk/private-files.ts';
import {TestProcess} from '../../cli/test-process.ts';
import {closeAfterTest, onCleanup} from '../../support/cleanup.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';

/** Takes a snapshot every hundred messages of a load, and keeps nothing that it covers. */
export const frequentSnapshots = {segmentBytes: 32_768, checkpointBytes: 65_536, retainBytes: 0};

/**
 * A cluster on free ports, with replicas in this process or in processes of their own. Each has its own data directory, as on
 * its own machine.
 */
export class InProcessCluster {
	readonly path = temporaryDirectory();
	readonly config: ClusterConfig;
	readonly servers = new Map<ReplicaId, Server>();
	/** The log of each replica, and the error that stopped it. */
	readonly logLines = new Map<ReplicaId, string[]>();
	readonly fatalErrors = new Map<ReplicaId, Error>();
	/** Operations of all loads. */
	readonly operations: Operation[] = [];

	private constructor(config: ClusterConfig) {
		this.config = config;
		onCleanup(() => Promise.all([...this.servers.values()].map(server => server.stop().catch(() => {}))));
	}

	static async create(f: number, tunables: object = {}): Promise<InProcessCluster> {
		const ports = await freePorts(2 * f + 1);
		const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', port}));
		const cluster = new InProcessCluster(
			parseConfig(JSON.stringify({f, replicas, ...tunables}), 'cluster.json'),
		);
		writeFileSync(cluster.configPath, JSON.stringify(cluster.config));
		await ensureDataDirectory(cluster.dataDirectory(0));
		await cluster.found();
		return cluster;
	}

	/** Founds the cluster in the directory of replica 0, and moves the storage of the others to theirs. */
	async found(): Promise<void> {
		const data = this.dataDirectory(0);
		await ensureFounded({data}, this.config);
		for (const {id} of this.config.replicas) {
			if (id === 0) continue;
			await this.shareSecret(id);
			const path = join(data, `replica-${id}`);
			await cp(path, join(this.dataDirectory(id), `replica-${id}`), {recursive: true});
			await rm(path, {recursive: true});
		}
	}

	/** The credentials of somebody new who knows the cluster secret. */
	async operator(): Promise<Credentials> {
		return {...newCredentials(), secret: await readSecret({data: this.dataDirectory(0)})};
	}

	/** Copies the secret of replica 0 to a new data directory. */
	async shareSecret(id: ReplicaId): Promise<void> {
		if (id === 0) return;
		await mkdir(this.dataDirectory(id), {recursive: true, mode: 0o700});
		await copyFile(join(this.dataDirectory(0), 'secret'), join(this.dataDirectory(id), 'secret'));
	}

	get configPath(): string {
		return join(this.path, 'cluster.json');
	}

	dataDirectory(id: ReplicaId): string {
		return join(this.path, `data-${id}`);
	}

	filePath(id: ReplicaId, name: string): string {
		return join(this.dataDirectory(id), `replica-${id}`, name);
	}

	chatLog(id: ReplicaId): Buffer {
		return readFileSync(this.filePath(id, 'chat.log'));
	}

	/** What the chat log of a replica has of the chat itself. */
	messages(id: ReplicaId): readonly ChatMessage[] {
		return parseLog({replica: id, bytes: this.chatLog(id)}).messages;
	}

	server(id: ReplicaId): Server {
		return this.servers.get(id)!;
	}

	logText(id: ReplicaId): string {
		return (this.logLines.get(id) ?? []).join('\n');
	}

	async start(id: ReplicaId, options: Partial<ServerOptions> = {}): Promise<Server> {
		this.logLines.set(id, this.logLines.get(id) ?? []);
		const server = await startServer({
			cluster: this.config,
			id,
			dataDirectory: this.dataDirectory(id),
			skipSlots: [],
			loss: 0,
			hasFaultInjection: false,
			log: line => this.logLines.get(id)!.push(line),
			onFatal: error => {
				if (this.fatalErrors.has(id)) throw new Error(`replica ${id} reported two fatal errors`);
				this.fatalErrors.set(id, error);
			},
			...options,
		});
		this.servers.set(id, server);
		return server;
	}

	/** Starts `paxos-chat replica ID`. A command like `ulimit` may run before it in the same shell. */
	spawn(id: ReplicaId, shellCommand = ':'): TestProcess {
		const paths = ['--config', this.configPath, '--data', this.dataDirectory(id)];
		const replica = new TestProcess(['replica', `${id}`, ...paths], {
			cwd: this.path,
			prefix: ['sh', '-c', `${shellCommand}; exec "$@"`, 'sh'],
		});
		onCleanup(() => replica.stop('SIGKILL'));
		return replica;
	}

	/** Resolves when all processes listen. */
	spawnAll(): Promise<TestProcess[]> {
		return Promise.all(this.config.replicas.map(({id}) => this.spawn(id).untilListening()));
	}

	connect(options: Partial<ClientOptions> = {}): Client {
		return closeAfterTest(new Client({cluster: this.config, ...options}));
	}

	async startAll(): Promise<void> {
		await Promise.all(this.config.replicas.map(({id}) => this.start(id)));
	}

	async stop(id: ReplicaId): Promise<void> {
		await this.servers.get(id)?.stop();
		this.servers.delete(id);
	}

	/** `paxos-chat replace`: lets the log give a vote to the storage that this replica uses now. */
	async giveVote(id: ReplicaId): Promise<void> {
		const secret = (await readSecret({data: this.dataDirectory(id)}))!;
		const client = new AdminClient({cluster: this.config, secret, nick: () => 'admin', timeoutMs: 1000});
		const end = performance.now() + 15_000;
		for (;;) {
			// Only the leader can do it.
			const outcomes = await Promise.all(
				[...this.servers.keys()].map(to => client.execute(to, {kind: 'replace', ids: [id]})),
			);
			if (outcomes.some(({ok}) => ok)) return;
			if (performance.now() > end) throw new Error(`no vote for r${id}: ${JSON.stringify(outcomes)}`);
			await pause(20);
		}
	}

	/** Sends messages. Throws unless all of them are acknowledged. */
	async runLoad(messages: number, options: Partial<LoadOptions> = {}): Promise<LoadReport> {
		const {report, firstError} = await this.tryLoad(messages, options);
		if (report.acknowledged !== messages) throw new Error(`${firstError}: ${JSON.stringify(report)}`);
		return report;
	}

	/** Sends messages, of which some may fail, until `signal` stops it. */
	async tryLoad(
		messages: number,
		{signal, ...options}: Partial<LoadOptions> & {readonly signal?: AbortSignal} = {},
	): Promise<LoadResult> {
		const load = startLoad({
			cluster: this.config,
			credentials: {...newCredentials(), secret: await readSecret({data: this.dataDirectory(0)})},
			messages,
			clients: 20,
			// A few large messages fill a journal as well as many small ones.
			messageBytes: 800,
			nick: 'bench',
			timeoutMs: 20_000,
			sessionsPerConnection: 50,
			onOperation: operation => this.operations.push(operation),
			...options,
		});
		if (signal?.aborted) load.stop();
		signal?.addEventListener('abort', load.stop);
		return load.ended;
	}

	/** Checks the chat logs of these replicas against all operations. */
	violations(ids: readonly ReplicaId[] = this.config.replicas.map(({id}) => id)) {
		return checkHistories(
			[this.operations],
			ids.map(replica => ({replica, bytes: this.chatLog(replica)})),
		).violations;
	}

	/** A replica writes its snapshot in the background, and not at all once it stops. */
	async untilSnapshot(id: number): Promise<void> {
		await until(() => existsSync(this.filePath(id, 'snapshot')), `r${id} to write a snapshot`);
	}

	/**
	 * The leader of a new cluster raises it in a slot of its own, about a second after it has heard all voters. Until then, replicas
	 * of the release before may come back.
	 */
	async untilLogHasVersion(): Promise<void> {
		const hasVersion = (id: ReplicaId) => this.chatLog(id).includes('"logVersion"');
		await until(() => [...this.servers.keys()].every(hasVersion), 'the version of the log');
	}

	/** Waits until all running replicas have applied the same slot and written it to their logs. */
	async untilCaughtUp(withinMs?: number): Promise<void> {
		const servers = [...this.servers.values()];
		const haveCaughtUp = () => new Set(servers.map(({appliedSlot}) => appliedSlot)).size === 1;
		await until(
			haveCaughtUp,
			() =>
				`all replicas to apply the same slot: ${servers.map(({id, appliedSlot}) => `r${id} ${appliedSlot}`)}`,
			withinMs,
		);
		await until(
			() => new Set(servers.map(({id}) => this.chatLog(id).length)).size === 1,
			'chat logs of the same length',
		);
	}

	/** Also for replicas in processes of their own. */
	async untilEqualLogs(description: () => string): Promise<void> {
		await until(
			() => this.config.replicas.every(({id}) => this.chatLog(id).equals(this.chatLog(0))),
			description,
		);
	}

	async untilLogged(id: ReplicaId, expected: string | RegExp): Promise<void> {
		const isIn = (text: string) =>
			typeof expected === 'string' ? text.includes(expected) : expected.test(text);
		await until(
			() => isIn(this.logText(id)),
			() => `"${expected}" in\n${this.logText(id)}`,
		);
	}

	/** Resolves with the error that stops the replica. */
	async untilFatal(id: ReplicaId): Promise<Error> {
		await until(() => this.fatalErrors.has(id), `r${id} to stop`);
		return this.fatalErrors.get(id)!;
	}
}

/** A cluster whose replicas run in this process. */
export async function startCluster(f: number, tunables: object = {}): Promise<InProcessCluster> {
	const cluster = await InProcessCluster.create(f, tunables);
	await cluster.startAll();
	return cluster;
}

/** Waits until a client describes its connection so. */
export async function untilDescribed(
	client: Client,
	isExpected: (description: string) => boolean,
): Promise<void> {
	const description = () => client.store.getSnapshot().connection.description;
	await until(
		() => isExpected(description()),
		() => `another description than "${description()}"`,
	);
}

/** Waits for a condition. `description` is part of the error after a timeout. */
export async function until(
	condition: () => boolean,
	description: string | (() => string),
	withinMs = 30_000,
): Promise<void> {
	const end = performance.now() + withinMs;
	while (!condition()) {
		if (performance.now() > end)
			throw new Error(
				`waited ${withinMs} ms for ${typeof description === 'string' ? description : description()}`,
			);
		await pause(5);
	}
}
