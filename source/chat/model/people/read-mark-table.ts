import {isDeepStrictEqual} from 'node:util';
import type {DeviceReadMarks, ReadMarks} from '../protocol/events.ts';
import {maxReadMarks} from '../protocol/limits.ts';
import type {Members} from '../state/members.ts';

/**
 * The read marks of a limited number of devices. Marks only increase, so they can be added in any order, and
 * twice.
 */
export class ReadMarkTable {
	readonly #marks = new Map<string, ReadMarks>();
	readonly #maxDevices: number;
	readonly #members: () => Members;

	constructor(maxDevices: number, members: () => Members) {
		this.#maxDevices = maxDevices;
		this.#members = members;
	}

	get all(): DeviceReadMarks {
		return [...this.#marks];
	}

	get(device: string): ReadMarks | undefined {
		return this.#marks.get(device);
	}

	/** Merges marks into the table, and returns the devices whose marks have changed. */
	add(devices: DeviceReadMarks): readonly string[] {
		const changed: string[] = [];
		for (const [device, marks] of devices) {
			const before = this.#marks.get(device) ?? [];
			const merged = mergeReadMarks(before, marks);
			if (isDeepStrictEqual(merged, before)) continue;
			this.#marks.set(device, merged);
			changed.push(device);
			if (this.#marks.size > this.#maxDevices) this.#evictReaders();
		}

		return changed;
	}

	/**
	 * Evicts a tenth of the devices: non-regulars first, since their identities are free to create, then those
	 * with the oldest marks. The order is deterministic; otherwise replicas would endlessly resend each other
	 * the entries they have just evicted.
	 */
	#evictReaders(): void {
		const members = this.#members();
		const devices = Array.from(this.#marks, ([device, [latest]]) => ({
			device,
			position: latest![1],
			regular: Number(members.isRegular(members.personOf(device))),
		}));
		devices.sort(
			(one, other) =>
				one.regular - other.regular || one.position - other.position || (one.device < other.device ? -1 : 1),
		);
		const count = Math.ceil(this.#maxDevices / 10);
		for (const {device} of devices.slice(0, count)) this.#marks.delete(device);
	}
}

/** Merges sets of read marks, highest position first, so that truncation drops the least active rooms. */
export function mergeReadMarks(...sets: readonly ReadMarks[]): ReadMarks {
	return Array.from(
		Map.groupBy(sets.flat(), ([room]) => room),
		([room, marks]): ReadMarks[number] => {
			const position = Math.max(...marks.map(mark => mark[1]));
			const changes = Math.max(...marks.map(mark => mark[2] ?? 0));
			return changes === 0 ? [room, position] : [room, position, changes];
		},
	)
		.sort(([a, first], [b, second]) => second - first || (a < b ? -1 : 1))
		.slice(0, maxReadMarks);
}
