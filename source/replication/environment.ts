import type {Disk} from './disk/disk.ts';
import type {Network} from './wire/network.ts';

/**
 * Everything that a replica needs from the outside world. Production passes `createSystemEnvironment`; the
 * simulator and the playground pass their own, to run the same code deterministically from a seed.
 */
export type Environment = Host & {readonly network: Network};

/** The environment without the network: enough to create and read storage. */
export type Host = {
	readonly clock: Clock;
	/** Returns a number from 0 (inclusive) to 1 (exclusive). Not for secrets. */
	random(): number;
	/** Returns bytes that are suitable for secrets and nonces. */
	randomBytes(length: number): Buffer;
	readonly disk: Disk;
};

/** Time and timers. A timer never keeps the process alive. */
export type Clock = {
	/** Monotonic time in milliseconds. */
	now(): number;
	/** Wall-clock time in Unix milliseconds. It may be wrong, and may jump. */
	time(): number;
	/** Calls `run` after at least `ms` milliseconds. Returns a function that cancels the call. */
	schedule(run: () => void, ms: number): Cancel;
	/** Calls `run` once the I/O events of this turn of the event loop have been handled. */
	defer(run: () => void): void;
};

export type Cancel = () => void;

/** Returns 128 random bits in hex, for use as a nonce or an id. */
export const randomId = ({randomBytes}: Pick<Host, 'randomBytes'>): string => randomBytes(16).toString('hex');
