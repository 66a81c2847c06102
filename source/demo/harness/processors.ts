import {cpus} from 'node:os';
import {monotonicMs} from '../../common/monotonic.ts';

/**
 * Below this share of idle CPU time, the machine is overloaded, and delays are not blamed on the replicas.
 */
const minIdleShare = 0.05;

/** Starts measuring CPU usage. The returned function reports whether the CPUs have been saturated since. */
export function watchProcessors(): () => boolean {
	const startedAt = monotonicMs();
	const before = idleMs();
	// I/O wait does not count as idle time.
	return () => idleMs() - before < minIdleShare * cpus().length * (monotonicMs() - startedAt);
}

const idleMs = (): number => cpus().reduce((sum, {times}) => sum + times.idle, 0);
