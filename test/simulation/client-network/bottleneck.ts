import {msPerUnit} from '../time-units.ts';

/** One direction of a host's link, which all of its connections share. */
export class Bottleneck {
	kilobitsPerSecond = Number.POSITIVE_INFINITY;
	#busyUntil = 0;

	/** Queues a segment at time `now`, and returns how many units pass until it is through. */
	reserve(bytes: number, now: number): number {
		this.#busyUntil = Math.max(now, this.#busyUntil) + (8 * bytes) / this.kilobitsPerSecond / msPerUnit;
		return Math.ceil(this.#busyUntil - now);
	}
}
