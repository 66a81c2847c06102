import {closeSync} from 'node:fs';
import {join} from 'node:path';
import {addressOf, type ClusterConfig} from '../../source/chat/cluster.ts';
import {type ClusterSecret, readSecret} from '../../source/chat/directory/cluster-secret.ts';
import {ensureFounded} from '../../source/chat/directory/founding.ts';
import {hasStorage, localReplicaIds} from '../../source/chat/directory/local-storage.ts';
import {isAlive, ownerOf, runningReplicas} from '../../source/chat/directory/process-file.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import {UserError} from '../../source/common/errors.ts';
import {isLoopback} from '../../source/common/local-address.ts';
import {programName} from '../../source/common/program-name.ts';
import {openRegularSync} from '../../source/common/regular-file.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {ensureDataDirectory} from '../../source/replication/index.ts';
import {Supervisor} from '../../source/supervisor/supervisor.ts';
import type {Flags} from '../arguments/flags.ts';
import {log} from '../output.ts';
import {quiesceTimeoutMs, untilShutdown} from '../shutdown.ts';
import {clusterFlags, fullClusterFlags, loadCluster, shellQuote} from './cluster-flags.ts';
import {dataAdvice, findRunningClusters, type RunningClusters, refuseOtherCluster} from './cluster-probe.ts';
import {startReplicas} from './local-cluster.ts';

/**
 * The replicas of this machine. Those that are started here stop with this process, unless they are to be left
 * running. Others belong to whoever has started them, and can be restarted.
 */
export class LocalReplicas {
	/** What the first start creates, before a replica answers. */
	newSecret: ClusterSecret | undefined;
	/** Whether `start` has found replicas of another process in DATA. They may not listen yet. */
	wereRunning = false;
	readonly #cluster: ClusterConfig;
	#flags: Flags;
	#isLeftRunning: boolean;
	#supervisor: Supervisor;
	#hasStarted = false;
	#onChange: () => void = () => {};

	constructor(cluster: ClusterConfig, flags: Flags) {
		this.#cluster = cluster;
		this.#flags = flags;
		this.#isLeftRunning = flags.leaveRunning;
		this.#supervisor = this.#newSupervisor();
	}

	/** With the DATA of the replicas that run, if there was none. */
	get flags(): Flags {
		return this.#flags;
	}

	/** Whether `end` will stop replicas. */
	get stopAtEnd(): boolean {
		return !this.#isLeftRunning && this.#supervisor.isOwner;
	}

	/** Updates `stopAtEnd`: after all replicas have ended, `paxos-chat cluster` starts them as its own. */
	async checkOwner(): Promise<void> {
		await this.#supervisor.checkOwner();
		this.#onChange();
	}

	/** Calls `listener` whenever `stopAtEnd` may have changed. */
	onChange(listener: () => void): void {
		this.#onChange = listener;
	}

	/**
	 * Starts all replicas if none answers and all of them belong to this machine. With --read-only it starts nothing.
	 * Resolves with the ids of those that were started. Throws a UserError if those of another cluster answer.
	 */
	async start(logLine: (line: string) => void): Promise<readonly ReplicaId[]> {
		const {data, readOnly} = this.#flags;
		const ids = localReplicaIds(this.#cluster, this.#flags);
		if (ids.length < this.#cluster.replicas.length) return [];
		this.wereRunning = (await runningReplicas(data)).length > 0;
		if (this.wereRunning) return [];
		const secret = await readSecret(this.#flags).catch(() => undefined);
		const doAnswer = async () => {
			const running = await findRunningClusters(this.#cluster);
			if (secret) refuseOtherCluster(running, secret, data);
			else if (running.size > 0) logLine(await this.#join(running));
			return running.size > 0;
		};
		if ((await doAnswer()) || readOnly) return [];
		const names = ids.map(id => `r${id}`).join(' ');
		logLine(`no replica answers: starting ${names}; their output goes to ${this.#logPath}`);
		await ensureDataDirectory(data);
		closeSync(openRegularSync(this.#logPath, 'overwrite'));
		// If this fails, the replicas say why.
		this.newSecret = await ensureFounded(this.#flags, this.#cluster).catch(() => undefined);
		try {
			const started = await this.#launch(ids, logLine);
			if (started.length === 0) logLine('another process has started the replicas: using those');
			return started;
		} catch (error) {
			// Somebody else may have started them in the meantime.
			if (await doAnswer()) return [];
			throw error;
		}
	}

	/** Uses the DATA of a chat that runs, and says which one it is. */
	async #join(running: RunningClusters): Promise<string> {
		const [[id, data] = []] = running;
		if (data === undefined) return 'joined the chat that runs on this machine';
		// Only if it is really that of these replicas: whoever listens there may have named any directory.
		const secret = await readSecret({data}).catch(() => undefined);
		if (secret && clusterIdOf(secret) === id) {
			this.newSecret = secret;
			this.#flags = {...this.#flags, data};
			this.#supervisor = this.#newSupervisor();
		}

		return `joined the chat that runs on this machine, with --data ${shellQuote(data)}`;
	}

	/** Starts a replica again, whoever has started it before. Resolves with its process id. */
	async restart(id: ReplicaId, owner?: number | null): Promise<number> {
		const {data} = this.#flags;
		if (hasStorage(data, id)) return this.startNew(id, owner);
		// Machines may have come since the start.
		const {host} = addressOf(loadCluster(this.#flags, true), id)!;
		if (!isLoopback(host))
			throw new UserError(
				`r${id} lives on ${host}: type there: ${programName} restart ${id}${fullClusterFlags(this.#flags)}`,
			);
		// A replica with new storage in a wrong directory would not be the one that is missing.
		throw new UserError(`r${id} has no storage in ${data}; ${await dataAdvice(this.#cluster)}`);
	}

	/** Starts those that are down together, and restarts the others one after the other, so that the chat goes on. */
	async restartAll(
		ids: readonly ReplicaId[],
		onStarted: (id: ReplicaId, pid: number) => void,
	): Promise<void> {
		const running = (await runningReplicas(this.#flags.data)).map(({id}) => id);
		const owner = await this.#findOwner();
		const restart = async (id: ReplicaId) => {
			const refuseWithoutOwner = () => {
				if (owner && !isAlive(owner))
					throw new UserError(
						`r${id} was not restarted: the command that had started the replicas has ended`,
					);
			};
			refuseWithoutOwner();
			const pid = await this.restart(id, owner).catch((error: unknown) => {
				// If that has happened meanwhile, the replica has stopped by itself.
				refuseWithoutOwner();
				throw error;
			});
			onStarted(id, pid);
		};
		await Promise.all(ids.filter(id => !running.includes(id)).map(restart));
		for (const id of ids) if (running.includes(id)) await restart(id);
	}

	/** Starts one that has just become a replica of this machine, or restarts any. Resolves with its process id. */
	async startNew(id: ReplicaId, owner?: number | null): Promise<number> {
		return this.#keepWithOthers(() => this.#supervisor.restart(id), owner);
	}

	leaveRunning(): void {
		this.#isLeftRunning = true;
	}

	/** To be called before the process ends: stops the replicas that were started here, or leaves them running. */
	async end(): Promise<void> {
		if (!this.#isLeftRunning) return this.#supervisor.stop(quiesceTimeoutMs);
		await this.#supervisor.leaveRunning();
		if (this.#hasStarted)
			log(`the replicas run on; to stop them: ${programName} stop${clusterFlags(this.#flags)}`);
	}

	get #logPath(): string {
		return join(this.#flags.data, 'replicas.log');
	}

	async #launch(ids: readonly ReplicaId[], logLine: (line: string) => void): Promise<readonly ReplicaId[]> {
		const supervisor = this.#supervisor;
		const {data: dataDirectory} = this.#flags;
		const cluster = this.#cluster;
		const start = () => startReplicas({supervisor, cluster, dataDirectory, ids, log: logLine});
		try {
			const started = await Promise.race([this.#keepWithOthers(start), untilShutdown().then(() => [])]);
			this.#hasStarted ||= supervisor.isRunning;
			return started;
		} catch (error) {
			this.#supervisor = this.#newSupervisor();
			throw error;
		}
	}

	/** The process to which the replicas belong: see `ownerOf`. Undefined also if `end` is to stop them. */
	async #findOwner(): Promise<number | null | undefined> {
		if (this.#supervisor.isOwner) return undefined;
		const owner = await ownerOf(this.#flags.data);
		return owner === process.pid && !this.#isLeftRunning ? undefined : owner;
	}

	/** The replicas of a directory belong to whoever has started the first of them. */
	async #keepWithOthers<Result>(start: () => Promise<Result>, known?: number | null): Promise<Result> {
		const owner = known === undefined ? await this.#findOwner() : known;
		this.#supervisor.otherOwner = this.#isLeftRunning ? (owner ?? null) : owner;
		const result = await start();
		this.#onChange();
		return result;
	}

	#newSupervisor(): Supervisor {
		const {config: configPath, data: dataDirectory, secretFile, noFaults} = this.#flags;
		return new Supervisor({
			configPath,
			dataDirectory,
			secretFile,
			output: {path: this.#logPath},
			extraArguments: noFaults ? [] : ['--faults'],
			onExit: () => this.#onChange(),
		});
	}
}
