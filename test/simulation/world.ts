import {setImmediate as nextTurn} from 'node:timers/promises';
import {EventQueue, unitsPerTick} from '../../source/simulation/event-queue.ts';
import {Random} from '../../source/simulation/random.ts';
import {SimulatedNetwork} from '../../source/simulation/simulated-network.ts';
import {TransferTracker} from './checkers/transfer-tracker.ts';
import {SimulatedClientNetwork} from './client-network/simulated-client-network.ts';
import type {FaultProfile} from './faults/fault-kinds.ts';
import {FaultyLinks} from './faults/faulty-links.ts';
import {msPerUnit} from './time-units.ts';
import {Trace} from './trace.ts';

/** Wall-clock time at the start of a simulation, in Unix milliseconds. */
const startTimeMs = 1_790_000_000_000;

/** The time, randomness and network of one simulation, whichever application runs in it. */
export class World {
	readonly random: Random;
	readonly eventQueue = new EventQueue();
	readonly trace = new Trace(() => this.clock);
	/** The ids of the machines. */
	readonly ids: readonly number[];
	readonly links: FaultyLinks;
	readonly network: SimulatedNetwork;
	readonly clientNetwork = new SimulatedClientNetwork(this);
	readonly transfers = new TransferTracker();
	faults: FaultProfile;
	/** The number of packets and requests that have reached a process, plus the number of sudden faults. */
	eventCount = 0;
	/** The number of times that each coverage point was reached and each fault occurred. */
	readonly coverage = new Map<string, number>();
	/** The simulated time within which an awaited condition must hold. */
	patienceMs = 30_000;
	#error: Error | undefined;

	constructor(seed: number, machines: number, faults: FaultProfile) {
		const {eventQueue} = this;
		this.random = new Random(seed);
		this.ids = Array.from({length: machines}, (_, id) => id);
		this.faults = faults;
		this.links = new FaultyLinks(this);
		const timeline = {
			now: () => eventQueue.now * msPerUnit,
			after: (ms: number, run: () => void) => eventQueue.schedule(Math.ceil(ms / msPerUnit), run),
		};
		this.network = new SimulatedNetwork(timeline, this.links);
	}

	/** The true wall-clock time, in Unix milliseconds. */
	get timeMs(): number {
		return startTimeMs + this.eventQueue.now * msPerUnit;
	}

	/** Simulated time in ticks, for the trace. */
	get clock(): string {
		return (this.eventQueue.now / unitsPerTick).toFixed(1).padStart(7);
	}

	cover(situation: string): void {
		this.coverage.set(situation, (this.coverage.get(situation) ?? 0) + 1);
	}

	/** Runs the simulation for `duration` units. `onEvent` may inject a fault, and returns whether it did. */
	async advance(duration: number, faultInjector?: {onEvent(): boolean}): Promise<void> {
		const end = this.eventQueue.now + duration;
		await this.settle();
		while (this.eventQueue.runNext(end)) {
			await this.settle();
			if (faultInjector?.onEvent()) await this.settle();
		}

		this.eventQueue.now = end;
	}

	/** Runs the simulation until the condition holds. Rejects if that takes too long. */
	async until(condition: () => boolean): Promise<void> {
		const end = this.eventQueue.now + this.patienceMs / msPerUnit;
		while (!condition()) {
			if (this.eventQueue.now > end) throw new Error(`still waiting for ${condition}`);
			await this.advance(2);
		}
	}

	/** Runs the simulation until the condition holds, for at most 200 ticks. Resolves with whether it does. */
	async reaches(condition: () => boolean): Promise<boolean> {
		const end = this.eventQueue.now + 200 * unitsPerTick;
		while (!condition() && this.eventQueue.now < end) await this.advance(2);
		return condition();
	}

	/** Runs the simulation until the promise settles, and settles like it. */
	async result<Value>(promise: Promise<Value>): Promise<Value> {
		let isSettled = false;
		void Promise.allSettled([promise]).then(() => (isSettled = true));
		await this.until(() => isSettled);
		return promise;
	}

	/** Waits for all promises that take no simulated time, such as those of a replica's startup. */
	async settle(): Promise<void> {
		await nextTurn();
		if (this.#error) throw this.#error;
	}

	/** Ends the simulation with an error that a process would otherwise have caught. */
	fail(error: Error): void {
		this.#error ??= error;
	}
}
