import type {Clock} from '../../../replication/index.ts';
import {FairQueue} from './fair-queue.ts';
import {isNetwork, isNewcomerShare} from './fair-share.ts';

/** Length of a time slice: how long client work may delay everything else, such as messages from peers. */
const workMs = 5;
/** A slice grows up to this length if everything else has just taken as long, as under an operator's load. */
const maxWorkMs = 50;
/**
 * How much throttled work may run before throttling starts. It covers a thousand clients failing over at
 * once, but not a sustained attack.
 */
const defaultBurstMs = 1000;
/** How long after a decision the cluster counts as busy, since more are likely to follow. */
const busyMs = 200;

type Work = {
	readonly run: () => unknown;
	/** Estimated CPU time that the work uses asynchronously, after `run` has returned. */
	readonly deferredMs: number;
	/** Whether the work is charged to a network, and so may be anybody's. */
	readonly isThrottled: boolean;
	/** The narrowest part of its fair-share path: a device or a network. A broadcast has none. */
	readonly sender?: string | undefined;
};

/**
 * Schedules CPU-bound work for clients through a fair queue. Consensus and storage run between its time
 * slices. Sustained work for people who are neither members nor operators gets at most half of the CPU time
 * while it competes with decisions or with another sender's work. An otherwise idle replica does not pause.
 */
export class WorkScheduler {
	readonly #clock: Clock;
	readonly #dispatched: () => Promise<void>;
	readonly #waiting = new FairQueue<Work>();
	readonly #broadcasts: Work[] = [];
	/** CPU time owed to queued client work before the next broadcast may run. */
	#owedMs = 0;
	#count = 0;
	#isScheduled = false;
	#pausedUntil = 0;
	readonly #burstMs: number;
	/** CPU time that throttled work has used in excess of its 50% allowance. */
	#excessMs = 0;
	#changedAt = 0;
	/** Since when the next slice has been due. */
	#dueAt = 0;
	#busyUntil = 0;
	#lastSender: Work['sender'];

	/** For `dispatched`, see `ClientNetwork`. */
	constructor(clock: Clock, dispatched: () => Promise<void>, burstMs = defaultBurstMs) {
		this.#clock = clock;
		this.#dispatched = dispatched;
		this.#burstMs = burstMs;
	}

	/**
	 * Queues `run` under a fair-share path (see `shareOf`). If it returns a promise, no other work starts until
	 * that resolves. All newcomers together get as many turns as everyone else together, however many networks
	 * they use.
	 */
	add(path: readonly string[], run: Work['run'], deferredMs = 0): void {
		const group = isNewcomerShare(path[0] ?? '') ? 'newcomers' : 'people';
		this.#waiting.add([group, ...path], `${this.#count++}`, {
			run,
			deferredMs,
			isThrottled: isNetwork(path[0] ?? ''),
			sender: path.at(-1),
		});
		this.#schedule();
	}

	/**
	 * Queues work that sends to many clients. After each broadcast, other work gets an equal amount of time
	 * rather than a single turn; otherwise a large crowd's heartbeat replies would queue up until the
	 * connections time out.
	 */
	addBroadcast(run: Work['run']): void {
		this.#broadcasts.push({run, deferredMs: 0, isThrottled: false});
		this.#schedule();
	}

	/** Reports that consensus has decided requests, so that throttled work leaves room for the next ones. */
	onDecided(): void {
		this.#busyUntil = this.#clock.now() + busyMs;
	}

	#schedule(): void {
		if (this.#isScheduled || this.#waiting.size + this.#broadcasts.length === 0) return;
		this.#isScheduled = true;
		const now = this.#clock.now();
		const pauseMs = this.#pausedUntil - now;
		this.#dueAt = Math.max(now, this.#pausedUntil);
		const work = () => void this.#work();
		if (pauseMs < 1) this.#clock.defer(work);
		else this.#clock.schedule(work, pauseMs);
	}

	async #work(): Promise<void> {
		const start = this.#clock.now();
		this.#excessMs = Math.max(0, this.#excessMs - (start - this.#changedAt));
		let deferredMs = 0;
		let workedMs = 0;
		let throttledMs = 0;
		let competingMs = 0;
		const sliceMs = Math.min(maxWorkMs, Math.max(workMs, start - this.#dueAt));
		while (workedMs < sliceMs && throttledMs < workMs) {
			const broadcast = this.#owedMs <= 0 || this.#waiting.size === 0 ? this.#broadcasts.shift() : undefined;
			const next = broadcast ?? this.#waiting.take();
			if (!next) break;
			await next.run();
			// Charge this turn for handling the events that it has parsed.
			await this.#dispatched();
			deferredMs += next.deferredMs;
			const turnMs = this.#clock.now() - start + deferredMs - workedMs;
			this.#owedMs = broadcast ? turnMs : this.#owedMs - turnMs;
			workedMs += turnMs;
			// Senders take turns, so one who has two in a row has kept nobody waiting.
			const isAlone = next.sender === this.#lastSender && start >= this.#busyUntil;
			this.#lastSender = next.sender;
			if (next.isThrottled) throttledMs += turnMs;
			if (next.isThrottled && !isAlone) competingMs += turnMs;
		}

		// Cap the pause at one time slice, since the measured time may include time spent in other processes.
		const pauseMs = deferredMs + Math.min(competingMs, workMs);
		// Work without competition uses up the burst too, so that throttling starts as soon as others have work.
		this.#excessMs = Math.min(this.#excessMs, this.#burstMs) + deferredMs + Math.min(throttledMs, workMs);
		this.#changedAt = this.#clock.now();
		this.#pausedUntil = this.#excessMs > this.#burstMs ? this.#changedAt + pauseMs : 0;
		this.#isScheduled = false;
		this.#schedule();
	}
}
