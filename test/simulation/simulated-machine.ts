import {type Image, SimulatedDisk} from '../../source/simulation/simulated-disk.ts';
import {SimulatedProcess} from '../../source/simulation/simulated-process.ts';
import {hostOf} from './faults/faulty-links.ts';
import {tickMs} from './time-units.ts';
import type {World} from './world.ts';

/**
 * Options for a crash. In a power cut only synced data is sure to survive, and `damage` may corrupt even
 * that.
 */
export type Crash = {
	/** Whether the peers see the connections close. Default: true. */
	readonly isNoticed?: boolean;
	readonly isPowerCut?: boolean;
	damage?(image: Image): void;
};

/** A computer with a disk and a clock, which outlives the processes that run on it. */
export class SimulatedMachine {
	readonly id: number;
	disk: SimulatedDisk;
	process: SimulatedProcess | undefined;
	/** The offset of this machine's wall clock from the true time. */
	clockSkewMs = 0;
	isDiskStalled = false;
	/** A multiplier for the duration of syncs. */
	writeSlowdown = 1;
	readonly #world: World;
	/** The syncs that have not finished, each with the path of its file or directory. */
	readonly #syncs = new Map<() => void, string>();
	/** The syncs that would have finished if the disk were not stalled. */
	#stalledSyncs: (() => void)[] = [];
	#stalledPathPart = '';

	constructor(world: World, id: number, image: Image = new Map()) {
		this.#world = world;
		this.id = id;
		this.disk = new SimulatedDisk(world.random, image);
	}

	/** The paths that are being synced. */
	get syncing(): readonly string[] {
		return [...this.#syncs.values()];
	}

	get isWriting(): boolean {
		return this.#syncs.size > 0;
	}

	/** Creates a process. Its syncs take no time until `slowDownSyncs` is called. */
	spawn(): SimulatedProcess {
		const {clientNetwork, faults, network, random} = this.#world;
		clientNetwork.onBoot(this.id);
		this.process = new SimulatedProcess({
			network,
			host: hostOf(this.id),
			disk: this.disk,
			random,
			time: () => this.#world.timeMs + this.clockSkewMs,
			clockRate: 1 + faults.drift * (2 * random.next() - 1),
			timerLatenessMs: () => (this.#world.faults.drift > 0 ? random.below(tickMs) : 0),
		});
		return this.process;
	}

	/** Makes the current process's syncs take as long as the fault profile specifies. */
	slowDownSyncs(): void {
		this.disk.schedule = (run, syncedPath) => {
			if (syncedPath === undefined) queueMicrotask(run);
			else {
				this.#syncs.set(run, syncedPath);
				this.#finishLater(run);
			}
		};
	}

	crash({isNoticed = true, isPowerCut = false, damage}: Crash = {}): void {
		this.process?.kill(isNoticed);
		if (this.process) this.#world.clientNetwork.onCrash(this.id, isNoticed);
		this.process = undefined;
		this.isDiskStalled = false;
		this.#syncs.clear();
		this.#stalledSyncs = [];
		this.disk = this.disk.killProcess();
		if (!isPowerCut) return;
		const image = this.disk.crashImage();
		if (this.disk.damage.lostSectors > 0) this.#world.cover('a power cut lost some sectors');
		if (this.disk.damage.garbledSectors > 0) this.#world.cover('a power cut garbled a sector');
		damage?.(image);
		this.disk = new SimulatedDisk(this.#world.random, image);
	}

	/** Suspends the process, like SIGSTOP. */
	pause(): void {
		this.process?.pause();
	}

	unpause(): void {
		this.process?.resume();
	}

	resetConnections(): void {
		for (const socket of [...(this.process?.environment.network.sockets ?? [])]) socket.close();
	}

	/** Makes syncs hang until `resumeDisk`: all of them, or those whose path contains `pathPart`. */
	stallDisk(pathPart = ''): void {
		this.#stalledPathPart = pathPart;
		this.isDiskStalled = true;
	}

	resumeDisk(): void {
		this.isDiskStalled = false;
		for (const run of this.#stalledSyncs.splice(0)) this.#finishLater(run);
	}

	/** Clears all disk faults and resumes a paused process. */
	repair(): void {
		this.writeSlowdown = 1;
		this.disk.planFaults({});
		this.resumeDisk();
		this.unpause();
	}

	#finishLater(run: () => void): void {
		const {eventQueue, faults, random} = this.#world;
		const {process} = this;
		eventQueue.schedule(random.between(...faults.writeDelay) * this.writeSlowdown, () =>
			process?.dispatch(() => {
				if (this.isDiskStalled && this.#syncs.get(run)?.includes(this.#stalledPathPart))
					this.#stalledSyncs.push(run);
				else if (this.#syncs.delete(run)) run();
			}),
		);
	}
}
