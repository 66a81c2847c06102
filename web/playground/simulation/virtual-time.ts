import {EventQueue} from '../../../source/simulation/event-queue.ts';
import {Random} from '../../../source/simulation/random.ts';
import type {Timeline} from '../../../source/simulation/timeline.ts';

/**
 * The simulation's clock and random numbers. The bundler substitutes these exports for `setTimeout`,
 * `Date.now`, `Math.random` and so on, so production code runs deterministically from a seed, at any speed.
 */
let queue = new EventQueue();
let random = new Random(0);
/** The Unix time at which every simulation starts. */
const startTimeMs = Date.UTC(2026, 0, 1, 12);

/** Resets the clock to 0, discards all timers and reseeds the random numbers. */
export function resetTime(seed: number): void {
	queue = new EventQueue();
	random = new Random(seed);
}

/** The virtual clock, as simulated processes and their network expect it. */
export const timeline: Timeline = {now: () => queue.now, after: (ms, run) => queue.schedule(ms, run)};

const channel = new MessageChannel();
const settling: Array<() => void> = [];
channel.port1.onmessage = () => settling.shift()!();

/** Resolves in a new task, after all pending promise callbacks have run. */
export const settle = () =>
	new Promise<void>(resolve => {
		settling.push(resolve);
		channel.port2.postMessage(null);
	});

/**
 * Runs the events of the next millisecond, and lets the resulting promises settle. Both happen in one browser
 * task, so user actions always fall between two milliseconds and can be replayed exactly.
 */
export async function passMillisecond(): Promise<void> {
	const next = Math.floor(queue.now) + 1;
	let isBusy = false;
	while (queue.runNext(next)) isBusy = true;
	queue.now = next;
	if (isBusy) await settle();
}

const steadyNow = (): number => queue.now;
const dateNow = (): number => startTimeMs + Math.floor(queue.now);
const steadyNanoseconds = (): bigint => BigInt(Math.round(queue.now * 1e6));
export const randomNumber = (): number => random.next();

export {
	dateNow as 'Date.now',
	randomNumber as 'Math.random',
	steadyNanoseconds as 'process.hrtime.bigint',
	steadyNow as 'performance.now',
};

/** Mimics the handle that Node's `setTimeout` returns. */
class Timer {
	isCancelled = false;
	unref(): this {
		return this;
	}
}

export function setTimeout(run: () => void, ms = 0): Timer {
	const timer = new Timer();
	queue.schedule(Math.max(0, ms), () => timer.isCancelled || run());
	return timer;
}

export function setInterval(run: () => void, ms: number): Timer {
	const timer = new Timer();
	const next = () =>
		queue.schedule(ms, () => {
			if (timer.isCancelled) return;
			run();
			next();
		});
	next();
	return timer;
}

export function clearTimeout(timer: Timer | undefined): void {
	if (timer) timer.isCancelled = true;
}
export const clearInterval = clearTimeout;
