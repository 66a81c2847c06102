import {replicaPath} from '../chat/directory/paths.ts';
import {readProcessFile, removeOwner, runningReplicas} from '../chat/directory/process-file.ts';
import {UserError} from '../common/errors.ts';
import type {ReplicaId} from '../consensus/index.ts';
import {type ReplicaOutput, ReplicaProcess} from './replica-process.ts';
import {killReplica, stopReplicas} from './stop-replicas.ts';

export type SupervisorOptions = {
	readonly configPath: string;
	readonly dataDirectory: string;
	readonly secretFile?: string | undefined;
	/** Additional arguments for `paxos-chat replica ID`. */
	readonly extraArguments?: readonly string[];
	readonly output: Exclude<ReplicaOutput, (line: string) => void> | ((id: ReplicaId, line: string) => void);
	/** A replica that was started here has exited, requested or not. `how` is `exit code 1` or `SIGKILL`. */
	readonly onExit?: (id: ReplicaId, how: string) => void;
	/** Runs as `SCRIPT replica ID …`. Default: the command line of this program. */
	readonly script?: string;
};

/**
 * Starts replicas of this machine as processes, and restarts any that runs from the same directory. They stop when this
 * process ends, unless they belong to another or `leaveRunning` was called. None is restarted unasked.
 */
export class Supervisor {
	readonly #options: SupervisorOptions;
	readonly #replicas = new Map<ReplicaId, ReplicaProcess>();
	readonly #restarts = new Map<ReplicaId, Promise<number>>();
	/** Those that were started here to stop with this process. */
	readonly #owned = new Set<ReplicaProcess>();
	/** The process with whose end the replicas stop that are started from now on. Null: none; undefined: this one. */
	otherOwner: number | null | undefined;
	#isOwner = false;
	#stopping: Promise<void> | undefined;

	constructor(options: SupervisorOptions) {
		this.#options = options;
	}

	/** Whether the replicas of the directory stop with this process, also those that somebody else adds or restarts. */
	get isOwner(): boolean {
		return this.#isOwner;
	}

	/** Ends `isOwner` if all replicas have ended, and another process has started them again as its own. */
	async checkOwner(): Promise<void> {
		if (!this.#isOwner || this.isRunning) return;
		const running = await runningReplicas(this.#options.dataDirectory);
		const areOthers = running.length > 0 && running.every(({owner}) => owner !== process.pid);
		if (areOthers && !this.isRunning) this.#isOwner = false;
	}

	/** Whether a replica runs that was started here. */
	get isRunning(): boolean {
		return this.#replicas.size > 0;
	}

	/** The process of a replica that was started here and runs; otherwise null. */
	pid(id: ReplicaId): number | null {
		return this.#replicas.get(id)?.pid ?? null;
	}

	/** Starts a replica. Resolves with its process id when it listens; rejects with a UserError that says why it does not. */
	async launch(id: ReplicaId, extraArguments = this.#options.extraArguments): Promise<number> {
		if (this.#stopping) throw new UserError(`r${id}: the replicas are being stopped`);
		if (this.#replicas.has(id)) throw new UserError(`r${id}: is already running`);
		const {output, onExit, ...options} = this.#options;
		const owner = this.otherOwner;
		const replica = new ReplicaProcess({
			...options,
			id,
			extraArguments,
			owner,
			output: typeof output === 'function' ? line => output(id, line) : output,
		});
		this.#replicas.set(id, replica);
		if (owner === undefined) {
			this.#owned.add(replica);
			this.#isOwner = true;
		}

		void replica.exited.then(how => {
			this.#replicas.delete(id);
			this.#owned.delete(replica);
			onExit?.(id, how);
		});
		if (await replica.ready) return replica.pid!;
		const how = await replica.exited;
		throw new UserError(`r${id} did not start: ${replica.failure ?? how}`, how === 'exit code 2' ? 2 : 1);
	}

	/** Ends a replica that was started here. Resolves when the process has exited, or at once if it is not running. */
	async kill(id: ReplicaId, signal: 'SIGTERM' | 'SIGKILL' = 'SIGKILL'): Promise<void> {
		await this.#replicas.get(id)?.kill(signal);
	}

	/** Starts a replica as it was started before, by whomever; kills it first if it runs. Resolves with its new process id. */
	restart(id: ReplicaId): Promise<number> {
		// Concurrent calls share one restart.
		const restarting = this.#restarts.get(id) ?? this.#restart(id).finally(() => this.#restarts.delete(id));
		this.#restarts.set(id, restarting);
		return restarting;
	}

	async #restart(id: ReplicaId): Promise<number> {
		const {dataDirectory} = this.#options;
		const running = (await runningReplicas(dataDirectory)).find(each => each.id === id);
		if (running?.isOurs === false)
			throw new UserError(`r${id} was started by something else, such as systemd: restart it there`);
		await this.kill(id);
		await killReplica(dataDirectory, id);
		// A new one is like those beside it.
		const before = (await readProcessFile(dataDirectory, id)) ?? (await runningReplicas(dataDirectory))[0];
		return this.launch(id, before && (before.acceptsFaults ? ['--faults'] : []));
	}

	/**
	 * The replicas that belong to this process run on when it ends, also those that others have restarted. Waits for those that
	 * start. Rejects with a UserError if a process file cannot be written: that replica will stop.
	 */
	async leaveRunning(): Promise<void> {
		const {dataDirectory} = this.#options;
		await Promise.allSettled(this.#restarts.values());
		await Promise.all(Array.from(this.#replicas.values(), ({ready}) => ready));
		for (const replica of await runningReplicas(dataDirectory))
			if (replica.owner === process.pid) await removeOwner(dataDirectory, replica);
		for (const [id, replica] of this.#replicas)
			if (this.#owned.has(replica) && (await readProcessFile(dataDirectory, id))?.pid !== replica.pid)
				throw new UserError(
					`r${id} cannot run on: it could not write to ${replicaPath(dataDirectory, id)}; make room, then restart it`,
				);
		this.#owned.clear();
		this.#isOwner = false;
	}

	/** Stops the replicas that belong to this process, whoever has started them. See `stopReplicas`. */
	stop(quietMs = 2000): Promise<void> {
		this.#stopping ??= this.#stop(quietMs);
		return this.#stopping;
	}

	async #stop(quietMs: number): Promise<void> {
		const {dataDirectory} = this.#options;
		// Some may not have opened their storage yet.
		const replicas = [...this.#owned];
		if (this.#isOwner) {
			await stopReplicas(dataDirectory, quietMs, ({owner}) => owner === process.pid);
		}

		await Promise.all(replicas.map(replica => replica.kill('SIGTERM')));
	}
}
