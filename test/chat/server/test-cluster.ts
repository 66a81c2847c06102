import {existsSync, readFileSync, writeFileSync} from 'node:fs';
import {copyFile, cp, mkdir, rm} from 'node:fs/promises';
import {join} from 'node:path';
import {AdminClient} from '../../../source/chat/admin/monitor/admin-client.ts';
import {Client} from '../../../source/chat/client/client.ts';
import type {ClientOptions} from '../../../source/chat/client/client-options.ts';
import type {ClusterConfig} from '../../../source/chat/model/configuration/cluster.ts';
import {readSecret} from '../../../source/chat/model/configuration/cluster-secret.ts';
import {parseConfig} from '../../../source/chat/model/configuration/config.ts';
import {type Credentials, newCredentials} from '../../../source/chat/model/people/credentials.ts';
import type {ChatMessage} from '../../../source/chat/model/state/types.ts';
import {type Server, startServer} from '../../../source/chat/server/server.ts';
import type {ServerOptions} from '../../../source/chat/server/server-options.ts';
import {ensureFounded} from '../../../source/chat/storage/directory/founding.ts';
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
import {pollUntil} from '../../support/wait.ts';

/** Settings that take a snapshot about every 100 load messages, and discard the journal up to it. */
export const frequentSnapshots = {segmentBytes: 32_768, checkpointBytes: 65_536, retainBytes: 0};

/** Every start fills segments with zeros, so they have a tenth of their usual size. */
const segmentBytes = 1_048_576;

/**
 * A test cluster on free ports, whose replicas run in this process or as child processes. Each has its own
 * data directory, as if it were on its own machine.
 */
export class InProcessCluster {
	readonly path = temporaryDirectory();
	readonly config: ClusterConfig;
	readonly servers = new Map<ReplicaId, Server>();
	/** Each replica's log lines, and the fatal error that stopped it, if any. */
	readonly logLines = new Map<ReplicaId, string[]>();
	readonly fatalErrors = new Map<ReplicaId, Error>();
	/** The operations of all loads so far, for checking histories. */
	readonly operations: Operation[] = [];

	private constructor(config: ClusterConfig) {
		this.config = config;
		onCleanup(() => Promise.all([...this.servers.values()].map(server => server.stop().catch(() => {}))));
	}

	static async create(f: number, tunables: object = {}): Promise<InProcessCluster> {
		const ports = await freePorts(2 * f + 1);
		const replicas = ports.map((port, id) => ({id, host: '127.0.0.1', port}));
		const cluster = new InProcessCluster(
			parseConfig(JSON.stringify({f, replicas, open: true, segmentBytes, ...tunables}), 'cluster.json'),
		);
		writeFileSync(cluster.configPath, JSON.stringify(cluster.config));
		await ensureDataDirectory(cluster.dataDirectory(0));
		await cluster.found();
		return cluster;
	}

	/**
	 * Initializes the cluster in replica 0's data directory, then moves every other replica's storage to that
	 * replica's directory.
	 */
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

	/** Creates credentials for a new person who holds the cluster secret. */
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
		return readFileSync(this.filePath(id, 'chat.jsonl'));
	}

	/** Returns the chat messages in a replica's log. */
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
			log: (line, level) => {
				this.logLines.get(id)!.push(line);
				if (level === 'error') onCleanup(() => Promise.reject(new Error(`replica ${id} logged: ${line}`)));
			},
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

	/** Spawns all replicas and resolves once they are listening. */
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

	/** Makes a replica a voter with its current storage, as `paxos-chat replace` does. */
	async giveVote(id: ReplicaId): Promise<void> {
		const secret = (await readSecret({data: this.dataDirectory(id)}))!;
		const client = new AdminClient({cluster: this.config, secret, nick: () => 'admin', timeoutMs: 1000});
		let outcomes: ReadonlyArray<{readonly ok: boolean}> = [];
		const isReplaced = async () => {
			// Ask every replica, since only the leader can execute the command.
			outcomes = await Promise.all(
				[...this.servers.keys()].map(to => client.execute(to, {kind: 'replace', ids: [id]})),
			);
			return outcomes.some(({ok}) => ok);
		};
		await pollUntil(isReplaced, () => `a vote for r${id}: ${JSON.stringify(outcomes)}`, 20);
	}

	/** Sends messages. Throws unless all of them are acknowledged. */
	async runLoad(messages: number, options: Partial<LoadOptions> = {}): Promise<LoadReport> {
		const {report, firstError} = await this.tryLoad(messages, options);
		if (report.acknowledged !== messages) throw new Error(`${firstError}: ${JSON.stringify(report)}`);
		return report;
	}

	/** Runs a load in which messages may fail, until it completes or `signal` aborts it. */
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
			nick: 'bänch',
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

	/** Waits for a replica's snapshot, which is written in the background and abandoned on shutdown. */
	async untilSnapshot(id: number): Promise<void> {
		await until(() => existsSync(this.filePath(id, 'snapshot')), `r${id} to write a snapshot`);
	}

	/** Waits until every running replica's chat log records the log version. */
	async untilLogHasVersion(): Promise<void> {
		const hasVersion = (id: ReplicaId) => this.chatLog(id).includes('"logVersion"');
		await until(() => [...this.servers.keys()].every(hasVersion), 'the version of the log');
	}

	/** Waits until all running replicas have applied the same slot and written it to their logs. */
	async untilCaughtUp(): Promise<void> {
		const servers = [...this.servers.values()];
		const haveCaughtUp = () => new Set(servers.map(({appliedSlot}) => appliedSlot)).size === 1;
		await until(
			haveCaughtUp,
			() =>
				`all replicas to apply the same slot: ${servers.map(({id, appliedSlot}) => `r${id} ${appliedSlot}`)}`,
		);
		await until(
			() => new Set(servers.map(({id}) => this.chatLog(id).length)).size === 1,
			'chat logs of the same length',
		);
	}

	/** Waits until all chat logs are identical. Also works for replicas in child processes. */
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

/** Creates a cluster and starts all of its replicas in this process. */
export async function startCluster(f: number, tunables: object = {}): Promise<InProcessCluster> {
	const cluster = await InProcessCluster.create(f, tunables);
	await cluster.startAll();
	return cluster;
}

/** Waits until a client's connection description satisfies `isExpected`. */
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

export const until = pollUntil;
