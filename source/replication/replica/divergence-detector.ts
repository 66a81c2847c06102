import type {Logger} from '../../common/logger.ts';
import {majorityOf, type ReplicaId, type Slot, type Voter} from '../../consensus/index.ts';
import type {StateMachine} from '../state-machine.ts';
import type {LogHash} from '../wire/messages.ts';

/** Describes a log with which no majority of the voters can agree. */
export type Divergence = {
	readonly slot: Slot;
	/** The voters whose logs differ. */
	readonly against: readonly ReplicaId[];
	/** True if they are exactly half of the voters, so that nothing tells which half is right. */
	readonly isTie: boolean;
};

type DivergenceDetectorOptions = {
	voters(): readonly Voter[];
	/** Returns the storage id of a connected peer; undefined if the peer is not connected. */
	storageIdOf(peer: ReplicaId): string | undefined;
	readonly machine: Pick<StateMachine<never, never>, 'appliedSlot' | 'hashAt'>;
	onDivergence(divergence: Divergence): void;
	readonly log: Logger;
};

/**
 * Detects diverging replicas by comparing hash chains. The log determines the state, so equal hashes imply
 * equal states. A replica has diverged once so many voters contradict it that no majority of the voters can
 * agree with it. Silent voters, and replicas without a vote, never count against it.
 */
export class DivergenceDetector {
	readonly #options: DivergenceDetectorOptions;
	/** The peers whose log differed at the last comparison, each with the storage that held that log. */
	readonly #differing = new Map<ReplicaId, string | undefined>();
	#lastSlot: Slot = 0;
	#reportedSlot: Slot = 0;

	constructor(options: DivergenceDetectorOptions) {
		this.#options = options;
	}

	/** True if the peers have been sent the hash of the last applied slot. */
	get hasReportedAll(): boolean {
		return this.#reportedSlot === this.#options.machine.appliedSlot;
	}

	/**
	 * Returns the hash reports to broadcast. They use the applied slot as of the previous call, which the peers
	 * should have reached by now.
	 */
	report(): readonly LogHash[] {
		const {machine} = this.#options;
		const slot = this.#lastSlot;
		this.#reportedSlot = slot;
		this.#lastSlot = machine.appliedSlot;
		const hash = slot > 0 ? machine.hashAt(slot) : undefined;
		return hash === undefined ? [] : [{type: 'logHash', slot, hash}];
	}

	onHash(from: ReplicaId, {slot, hash}: LogHash): void {
		const own = this.#options.machine.hashAt(slot);
		if (own !== undefined) this.record(from, slot, own === hash);
	}

	/** Records the result of comparing a peer's log with this replica's. */
	record(from: ReplicaId, slot: Slot, isSame: boolean): void {
		const {log, onDivergence, storageIdOf} = this.#options;
		if (isSame) {
			this.#differing.delete(from);
			return;
		}

		if (!this.#differing.has(from)) {
			log(
				`the log up to slot ${slot} differs from that of r${from}: one of the two runs different code or is damaged`,
				'warn',
			);
			// Report again: the peer may have missed the last report, and an idle cluster sends no further ones.
			this.#reportedSlot = 0;
		}

		this.#differing.set(from, storageIdOf(from));
		const voters = this.#options.voters();
		const against = voters.flatMap(({id, storageId}) => (this.#differing.get(id) === storageId ? [id] : []));
		const majority = majorityOf(voters.length);
		if (against.length > 0 && voters.length - against.length < majority)
			onDivergence({slot, against: against.sort((a, b) => a - b), isTie: against.length < majority});
	}
}
