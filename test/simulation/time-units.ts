import {unitsPerTick} from '../../source/simulation/event-queue.ts';

/**
 * Milliseconds per time unit. A tick takes 50 ms, so that even a short run reaches timers that last seconds.
 */
export const msPerUnit = 5;
export const tickMs = unitsPerTick * msPerUnit;
