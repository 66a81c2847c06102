import {replicaPath} from '../chat/directory/paths.ts';
import {readProcessFile, removeOwner, runningReplicas} from '../chat/directory/process-file.ts';
import {storageLostCode, UserError} from '../common/errors.ts';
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
	/**
	 * Called whenever a replica started by this supervisor exits. `how` is, for example, `exit code 1` or
	 * `SIGKILL`.
	 */
	readonly onExit?: (id: ReplicaId, how: string, code: number | null) => void;
	/** The script to run as `SCRIPT replica ID …`. Default: this program's CLI. */
	readonly script?: string;
};

/**
 * Runs local replicas as child processes, and can restart any replica of the same data directory. The
 * replicas stop when this process exits, unless they have another owner or `leaveRunning` was called. A
 * replica that exits is never restarted automatically.
 */
export class Supervisor {
	readonly #options: SupervisorOptions;
	readonly #replicas = new Map<ReplicaId, ReplicaProcess>();
	readonly #restarts = new Map<ReplicaId, Promise<number>>();
	/** The child processes that must stop when this process exits. */
	readonly #owned = new Set<ReplicaProcess>();
	/** The owner pid for replicas started from now on; null for no owner, and undefined for this process. */
	otherOwner: number | null | undefined;
	#isOwner = false;
	#stopping: Promise<void> | undefined;

	constructor(options: SupervisorOptions) {
		this.#options = options;
	}

	/**
	 * True if the directory's replicas stop with this process, including those that other processes add or
	 * restart.
	 */
	get isOwner(): boolean {
		return this.#isOwner;
	}

	/** Clears `isOwner` if all replicas have exited and another process has restarted them as its own. */
	async checkOwner(): Promise<void> {
		if (!this.#isOwner || this.isRunning) return;
		const running = await runningReplicas(this.#options.dataDirectory);
		const areOthers = running.length > 0 && running.every(({owner}) => owner !== process.pid);
		if (areOthers && !this.isRunning) this.#isOwner = false;
	}

	/** True if any replica started by this supervisor is running. */
	get isRunning(): boolean {
		return this.#replicas.size > 0;
	}

	/** Returns the pid of a running replica that this supervisor started; otherwise null. */
	pid(id: ReplicaId): number | null {
		return this.#replicas.get(id)?.pid ?? null;
	}

	/**
	 * Starts a replica, and resolves with its pid once it is listening. Rejects with a UserError if it fails to
	 * start.
	 */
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
			onExit?.(id, how, replica.exitCode);
		});
		if (await replica.ready) return replica.pid!;
		const how = await replica.exited;
		// Pass on the exit codes that tell a service manager not to try again.
		const code = ([2, storageLostCode] as const).find(each => each === replica.exitCode) ?? 1;
		throw new UserError(`r${id} did not start: ${replica.failure ?? how}`, code);
	}

	/**
	 * Kills a replica that this supervisor started. Resolves once it has exited, or immediately if it is not
	 * running.
	 */
	async kill(id: ReplicaId, signal: 'SIGTERM' | 'SIGKILL' = 'SIGKILL'): Promise<void> {
		await this.#replicas.get(id)?.kill(signal);
	}

	/**
	 * Restarts a replica with its previous `--faults` setting, whichever process started it, killing it first
	 * if it is running. Resolves with its new pid.
	 */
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
		// A replica that has never run inherits the `--faults` setting of a running one.
		const before = (await readProcessFile(dataDirectory, id)) ?? (await runningReplicas(dataDirectory))[0];
		return this.launch(id, before && (before.acceptsFaults ? ['--faults'] : []));
	}

	/**
	 * Detaches the replicas that this process owns, including those restarted by other processes, so that they
	 * outlive it. Waits for replicas that are still starting. Rejects with a UserError if a process file cannot
	 * be written, in which case that replica will stop.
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
					`r${id} cannot be left running: it could not write to ${replicaPath(dataDirectory, id)}; free some disk space, then restart it`,
				);
		this.#owned.clear();
		this.#isOwner = false;
	}

	/** Stops the replicas that this process owns, whichever process started them. See `stopReplicas`. */
	stop(quietMs = 2000): Promise<void> {
		this.#stopping ??= this.#stop(quietMs);
		return this.#stopping;
	}

	async #stop(quietMs: number): Promise<void> {
		const {dataDirectory} = this.#options;
		// Kill the children directly too: `stopReplicas` cannot find those that have not opened their storage
		// yet.
		const replicas = [...this.#owned];
		if (this.#isOwner) {
			await stopReplicas(dataDirectory, quietMs, ({owner}) => owner === process.pid);
		}

		await Promise.all(replicas.map(replica => replica.kill('SIGTERM')));
	}
}
