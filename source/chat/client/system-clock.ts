import {steadyTime} from '../../common/steady-time.ts';
import type {Clock} from '../../replication/index.ts';

/**
 * The real clock. Unlike a replica's timers, a client's keep the process alive, because its sockets do not.
 */
export const systemClock: Clock = {
	now: () => performance.now(),
	time: steadyTime,
	schedule(run, ms) {
		const timer = setTimeout(run, ms);
		return () => clearTimeout(timer);
	},
	defer: run => void setImmediate(run),
};
