import type {Cancel, Disk, Environment} from '../replication/index.ts';
import type {Random} from './random.ts';
import type {NetworkInterface, SimulatedNetwork} from './simulated-network.ts';

export type SimulatedProcessOptions = {
	readonly network: SimulatedNetwork;
	/** The name under which peers dial this process. Ports are ignored. */
	readonly host: string;
	readonly disk: Disk;
	readonly random: Random;
	/** Returns the machine's wall clock, in Unix milliseconds. */
	time(): number;
	/** Speed of the monotonic clock relative to simulated time. Default: 1. */
	readonly clockRate?: number;
	/** Returns the milliseconds by which the next timer fires late. Default: 0. */
	timerLatenessMs?(): number;
};

/** One run of a program in a simulation. It provides the `Environment`, and can be paused and killed. */
export class SimulatedProcess {
	readonly environment: Environment & {readonly network: NetworkInterface};
	readonly #options: SimulatedProcessOptions;
	#isAlive = true;
	/** The callbacks that came due during a pause; undefined while the process is running. */
	#backlog: Array<() => void> | undefined;

	constructor(options: SimulatedProcessOptions) {
		const {clockRate = 1, disk, host, network, random, time} = options;
		const {timeline} = network;
		this.#options = options;
		this.environment = {
			clock: {
				now: () => timeline.now() * clockRate,
				time,
				schedule: (run, ms) => this.#schedule(run, ms / clockRate + (options.timerLatenessMs?.() ?? 0)),
				defer: run => void this.#schedule(run, 0),
			},
			random: () => random.next(),
			randomBytes: length => Buffer.from(Array.from({length}, () => random.below(256))),
			disk,
			network: network.attach(host, run => this.dispatch(run)),
		};
	}

	get isAlive(): boolean {
		return this.#isAlive;
	}

	get isPaused(): boolean {
		return this.#backlog !== undefined;
	}

	/** Runs a callback in the process: later if it is paused, and never if it has been killed. */
	dispatch(run: () => void): void {
		if (this.#backlog) this.#backlog.push(run);
		else if (this.#isAlive) run();
	}

	/** Suspends the process, like SIGSTOP. */
	pause(): void {
		if (this.#isAlive) this.#backlog ??= [];
	}

	/** Resumes the process, like SIGCONT. All callbacks that came due during the pause run immediately. */
	resume(): void {
		const backlog = this.#backlog ?? [];
		this.#backlog = undefined;
		for (const run of backlog) this.dispatch(run);
	}

	/** Ends the process. If `isNoticed` is false, its connections stay open until they time out. */
	kill(isNoticed = true): void {
		this.#isAlive = false;
		this.#backlog = undefined;
		this.environment.network.shutDown(isNoticed);
	}

	#schedule(run: () => void, ms: number): Cancel {
		let isCancelled = false;
		this.#options.network.timeline.after(ms, () => this.dispatch(() => isCancelled || run()));
		return () => {
			isCancelled = true;
		};
	}
}
