import type {ReplicaId} from '../../consensus/index.ts';
import {describeFullDisks, writersOfReserve} from '../model/protocol/event-text.ts';
import type {DiskSpaceEvent, Without} from '../model/protocol/events.ts';

/** A `DiskSpaceEvent` without its `view`, which the caller adds. */
export type DiskSpaceChange = Without<DiskSpaceEvent, 'view'>;

export type DiskSpaceOptions = {
	readonly id: ReplicaId;
	readonly reserveBytes: number;
	/** Returns the number of voter failures that the cluster tolerates. */
	readonly f: () => number;
	/** Returns monotonic time in milliseconds. */
	now(): number;
	/** Free space at startup, assumed until the first measurement. Default: unlimited. */
	readonly initialFreeBytes?: number;
	/** Measures the free space on this replica's disk. */
	freeBytes(): Promise<number>;
	/** Measures how many more files the disk can hold. Default: unlimited. */
	freeInodes?(): Promise<number>;
	/** Called when `freeReserves` has changed and should be sent to the peers. */
	onChange(): void;
	/** Called once whenever this disk's state changes, or messages start or stop being refused. */
	report(event: DiskSpaceChange): void;
};

/** Interval between free space checks while writing. `reserveBytes` must cover one interval's writes. */
const writingIntervalMs = 200;
const idleIntervalMs = 5000;

/**
 * Free space is counted in units of `reserveBytes`. With two, anyone may write; with one, strangers are
 * refused; with none, all writes are refused.
 */
const allReserves = 2;
/** Each reserve also includes this many inodes, for new journals and snapshots. */
const reserveInodes = 64;
const reservesIn = (free: number, reserve: number): number =>
	reserve === 0 ? allReserves : Math.min(allReserves, Math.floor(free / reserve));

/**
 * Decides whether to refuse new messages because disks are nearly full. A replica exits when its disk is
 * full, so messages are refused early to keep all replicas from exiting at once. The reserve leaves room for
 * view changes, snapshots and messages already accepted. Reads are still served.
 *
 * A second reserve of the same size is kept for members and holders of the cluster secret, so that a stranger
 * cannot stop the chat by filling the disks.
 */
export class DiskSpace {
	/** The replicas whose nearly full disks cause all new messages to be refused; otherwise empty. */
	fullDisks: readonly ReplicaId[] = [];
	/** The replicas whose low disk space causes strangers' messages to be refused; otherwise empty. */
	#scarceDisks: readonly ReplicaId[] = [];
	readonly #options: DiskSpaceOptions;
	/** The number of free reserves last reported by each replica, including this one. */
	readonly #freeReserves = new Map<ReplicaId, number>();
	/** This replica's number of free reserves as of the last reported event. */
	#reportedReserves = allReserves;
	#isMeasuring = false;
	#measuredAtMs = Number.NEGATIVE_INFINITY;

	constructor(options: DiskSpaceOptions) {
		this.#options = options;
		const {id, initialFreeBytes = Number.POSITIVE_INFINITY, reserveBytes} = options;
		this.#freeReserves.set(id, reservesIn(initialFreeBytes, reserveBytes));
	}

	/** The number of free reserves on this replica's disk, from 0 to 2. */
	get freeReserves(): number {
		return this.#freeReserves.get(this.#options.id)!;
	}

	/** Whether this replica's disk has less than two reserves free. */
	get isLow(): boolean {
		return this.freeReserves < allReserves;
	}

	/** Returns the user-facing reason for refusing new messages, or undefined if they are accepted. */
	refusalReason(isStranger: boolean): string | undefined {
		const f = this.#options.f();
		if (this.fullDisks.length > 0) return describeFullDisks(this.fullDisks, f);
		if (!isStranger || this.#scarceDisks.length === 0) return undefined;
		return `${describeFullDisks(this.#scarceDisks, f)}; until then only ${writersOfReserve} can write`;
	}

	/** Measures the free space if it is due, which is more often while `isWriting` or when space is low. */
	async measureWhenDue(isWriting: boolean): Promise<void> {
		const intervalMs = isWriting || this.isLow ? writingIntervalMs : idleIntervalMs;
		if (this.#options.now() - this.#measuredAtMs >= intervalMs) await this.measure();
	}

	/** Measures the free space, unless a measurement is still in progress. Rejects on a disk error. */
	async measure(): Promise<void> {
		const {id, reserveBytes, freeBytes, freeInodes, onChange, report} = this.#options;
		if (reserveBytes === 0 || this.#isMeasuring) return;
		this.#isMeasuring = true;
		this.#measuredAtMs = this.#options.now();
		try {
			const free = await freeBytes();
			const inodes = (await freeInodes?.()) ?? Number.POSITIVE_INFINITY;
			const byteReserves = reservesIn(free, reserveBytes);
			const freeReserves = Math.min(byteReserves, reservesIn(inodes, reserveInodes));
			if (freeReserves !== this.freeReserves) {
				this.#freeReserves.set(id, freeReserves);
				onChange();
			}

			if (freeReserves === this.#reportedReserves) return;
			this.#reportedReserves = freeReserves;
			if (freeReserves === allReserves) report({type: 'diskSpaceFreed', freeBytes: free});
			else if (freeReserves < byteReserves) report({type: 'inodesLow', freeInodes: inodes});
			else report({type: 'diskSpaceLow', freeBytes: free, reserveBytes});
		} finally {
			this.#isMeasuring = false;
		}
	}

	updatePeer(peer: ReplicaId, freeReserves: number) {
		this.#freeReserves.set(peer, freeReserves);
	}

	/** Recomputes whether messages are refused. `voters` are the connected voters, including this replica. */
	evaluate(voters: readonly ReplicaId[]) {
		const before = this.refusalReason(true);
		this.fullDisks = this.#disksWithout(1, voters);
		this.#scarceDisks = this.#disksWithout(allReserves, voters);
		if (this.refusalReason(true) === before) return;
		const isForStrangers = this.fullDisks.length === 0;
		const fullDisks = isForStrangers ? this.#scarceDisks : this.fullDisks;
		this.#options.report(
			fullDisks.length === 0
				? {type: 'messagesAccepted'}
				: {type: 'messagesRefused', fullDisks, f: this.#options.f(), isForStrangers},
		);
	}

	/** Returns the voters with fewer than `reserves` free, unless more than f have enough. */
	#disksWithout(reserves: number, voters: readonly ReplicaId[]): readonly ReplicaId[] {
		const known = voters.filter(id => this.#freeReserves.has(id));
		const fewer = known.filter(id => this.#freeReserves.get(id)! < reserves);
		return known.length - fewer.length > this.#options.f() ? [] : fewer.toSorted((one, other) => one - other);
	}
}
