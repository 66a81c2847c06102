import type {ReplicaId} from '../../consensus/index.ts';
import {describeFullDisks, writersOfReserve} from '../protocol/event-text.ts';
import type {DiskSpaceEvent} from '../protocol/events.ts';

/** An event before the view is added. */
export type DiskSpaceChange = DiskSpaceEvent extends infer Event
	? Event extends DiskSpaceEvent
		? Omit<Event, 'view'>
		: never
	: never;

export type DiskSpaceOptions = {
	readonly id: ReplicaId;
	readonly reserveBytes: number;
	/** How many voters may fail. */
	readonly f: () => number;
	/** Returns monotonic time in milliseconds. */
	now(): number;
	/** Free space when the replica started, which counts until the first measurement. Default: enough. */
	readonly initialFreeBytes?: number;
	/** Free space on the disk of this replica. */
	freeBytes(): Promise<number>;
	/** `freeReserves` has changed and should be sent to the peers. */
	onChange(): void;
	/** Called once for each change. */
	report(event: DiskSpaceChange): void;
};

/** `reserveBytes` must cover what is written between two measurements of the free space. */
const writingIntervalMs = 200;
const idleIntervalMs = 5000;

/** With two reserves everybody may write, with one only those who are no strangers, and with none nobody. */
const allReserves = 2;
const reservesIn = (freeBytes: number, reserveBytes: number): number =>
	reserveBytes === 0 ? allReserves : Math.min(allReserves, Math.floor(freeBytes / reserveBytes));

/**
 * Decides whether new messages are refused because disks are nearly full. A replica exits when its disk is
 * full. To prevent that all of them exit at once, new messages are refused earlier. The reserve is enough for
 * view changes, snapshots and the messages that were accepted before. Readers are still served.
 *
 * A second reserve of the same size is for members and holders of the cluster secret. Otherwise a stranger
 * could end the chat by filling the disks.
 */
export class DiskSpace {
	/** Replicas whose nearly full disks are the reason to refuse all new messages. Empty if some are accepted. */
	fullDisks: readonly ReplicaId[] = [];
	/** The same for those of strangers. */
	#scarceDisks: readonly ReplicaId[] = [];
	readonly #options: DiskSpaceOptions;
	/** How many reserves the disk of each replica, including this one, had free when it was last reported. */
	readonly #freeReserves = new Map<ReplicaId, number>();
	/** The reserves of this replica according to the last event. */
	#reportedReserves = allReserves;
	#isMeasuring = false;
	#measuredAtMs = Number.NEGATIVE_INFINITY;

	constructor(options: DiskSpaceOptions) {
		this.#options = options;
		const {id, initialFreeBytes = Number.POSITIVE_INFINITY, reserveBytes} = options;
		this.#freeReserves.set(id, reservesIn(initialFreeBytes, reserveBytes));
	}

	/** Of this replica. */
	get freeReserves(): number {
		return this.#freeReserves.get(this.#options.id)!;
	}

	/** Of this replica: strangers may be refused soon, and then everybody. */
	get isLow(): boolean {
		return this.freeReserves < allReserves;
	}

	/** Why new messages are refused, as text for the user. Undefined if they are accepted. */
	refusalReason(isStranger: boolean): string | undefined {
		const f = this.#options.f();
		if (this.fullDisks.length > 0) return describeFullDisks(this.fullDisks, f);
		if (!isStranger || this.#scarceDisks.length === 0) return undefined;
		return `${describeFullDisks(this.#scarceDisks, f)}; until then only ${writersOfReserve} can write`;
	}

	/** `isWriting`: this replica may write at any time. */
	async measureWhenDue(isWriting: boolean): Promise<void> {
		const intervalMs = isWriting || this.isLow ? writingIntervalMs : idleIntervalMs;
		if (this.#options.now() - this.#measuredAtMs >= intervalMs) await this.measure();
	}

	/** Does nothing while an earlier call waits for a slow disk. Rejects with the error of the disk. */
	async measure(): Promise<void> {
		const {id, reserveBytes, freeBytes, onChange, report} = this.#options;
		if (reserveBytes === 0 || this.#isMeasuring) return;
		this.#isMeasuring = true;
		this.#measuredAtMs = this.#options.now();
		try {
			const free = await freeBytes();
			const freeReserves = reservesIn(free, reserveBytes);
			if (freeReserves !== this.freeReserves) {
				this.#freeReserves.set(id, freeReserves);
				onChange();
			}

			if (freeReserves === this.#reportedReserves) return;
			this.#reportedReserves = freeReserves;
			report(
				freeReserves === allReserves
					? {type: 'diskSpaceFreed', freeBytes: free}
					: {type: 'diskSpaceLow', freeBytes: free, reserveBytes},
			);
		} finally {
			this.#isMeasuring = false;
		}
	}

	updatePeer(peer: ReplicaId, freeReserves: number) {
		this.#freeReserves.set(peer, freeReserves);
	}

	/** `voters`: connected replicas with a vote, including this one. */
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

	/**
	 * Voters that have reported fewer free reserves, if they are the reason to refuse messages: fewer than f + 1 voters have
	 * reported as many.
	 */
	#disksWithout(reserves: number, voters: readonly ReplicaId[]): readonly ReplicaId[] {
		const known = voters.filter(id => this.#freeReserves.has(id));
		const [enough = [], fewer = []] = [true, false].map(hasEnough =>
			known.filter(id => this.#freeReserves.get(id)! >= reserves === hasEnough),
		);
		return enough.length > this.#options.f() ? [] : fewer.toSorted((one, other) => one - other);
	}
}
