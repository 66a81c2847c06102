import type {Image} from '../../../source/simulation/simulated-disk.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import type {Row} from '../faults/faulty-links.ts';
import {type Crash, SimulatedMachine} from '../simulated-machine.ts';
import type {ReconfigurationSimulation} from './reconfiguration-simulation.ts';

/** The status that a running application reports. */
export type HostStatus = {
	/** The number of commands that the application has applied. */
	readonly length: number;
	readonly replicas: number;
	readonly voters: number;
};

/** A reconfiguration in which `newcomers` replace `leavers`. */
export type Move = {
	readonly newcomers: readonly ReplicaHost[];
	readonly leavers: readonly ReplicaHost[];
	/**
	 * If set, the newcomers are never started, as after a mistyped address, and the operator cancels the
	 * change.
	 */
	readonly isCancelled?: boolean;
};

/**
 * A machine in a `ReconfigurationSimulation`. Each subclass runs one application through its real startup
 * code.
 */
export abstract class ReplicaHost extends SimulatedMachine {
	/** The role that the operator has assigned to this machine. A machine that is `off` is never started. */
	role: 'off' | 'stayer' | 'leaver' = 'off';
	protected readonly simulation: ReconfigurationSimulation;

	constructor(simulation: ReconfigurationSimulation, id: number, files?: Image) {
		super(simulation, id, files);
		this.simulation = simulation;
	}

	/** The status of the application; undefined until it has started. */
	abstract get status(): HostStatus | undefined;
	/** The id under which this machine votes; undefined until it has one. */
	abstract get replicaId(): number | undefined;
	/** The ids of the voters, according to the running application. */
	abstract get voterIds(): readonly number[];
	/** The size of a large command's padding. */
	abstract readonly largeCommandBytes: number;
	/**
	 * True if the application deduplicates retries across machines, and preserves the order of each machine's
	 * calls.
	 */
	abstract readonly hasRetries: boolean;
	/** True if this machine is guaranteed to find out when the cluster no longer needs it. */
	abstract readonly learnsOfRelease: boolean;

	/** Resolves with the index of the command in the list. Only a host with retries observes the signal. */
	abstract submit(command: string, signal?: AbortSignal): Promise<unknown>;
	/** Resolves with the length of the list, as a linearizable read. */
	abstract read(signal?: AbortSignal): Promise<number>;
	/**
	 * Attempts a move once, as an operator on this machine would. Resolves with true if the move is in the log.
	 */
	abstract move(move: Move): Promise<boolean>;
	/** Starts the application in the current process. */
	protected abstract launch(log: (line: string) => void, onStop: (error: Error) => void): Promise<void>;
	/** Returns true if the error says that the machine may be switched off. */
	protected abstract isRelease(error: Error): boolean;

	/** Puts this machine into service and starts it. */
	install(): void {
		if (this.role === 'off') this.role = 'stayer';
		this.start();
	}

	start(): void {
		if (this.process || this.role === 'off') return;
		const {trace} = this.simulation;
		const process = this.spawn();
		const log = (line: string) => trace.add('replica', () => `n${this.id} ${line}`);
		const onStop = (error: Error) => process.dispatch(() => this.#onStop(error));
		process.environment.network.onPublished = (_room, event, rows) => {
			if (event === 'message') this.simulation.epochs.onSent(this, rows as readonly Row[]);
		};
		this.slowDownSyncs();
		log('starts');
		this.launch(log, onStop).catch(onStop);
	}

	override crash(crash?: Crash): void {
		if (this.process) this.simulation.trace.add('replica', () => `n${this.id} crashes`);
		super.crash(crash);
	}

	switchOff(): void {
		this.crash();
		this.role = 'off';
	}

	#onStop(error: Error): void {
		const {simulation} = this;
		simulation.trace.add('replica', () => `n${this.id} stops: ${error.message}`);
		if (this.role !== 'leaver' || !this.isRelease(error))
			simulation.fail(new InvariantViolation('no false alarm', `n${this.id} stops: ${error.message}`));
		simulation.cover('a released replica stopped');
		this.switchOff();
	}
}
