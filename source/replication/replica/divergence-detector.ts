import type {Logger} from '../../common/logger.ts';
import {majorityOf, type ReplicaId, type Slot} from '../../consensus/index.ts';
import type {StateMachine} from '../state-machine.ts';
import type {LogHash} from '../wire/messages.ts';

type DivergenceDetectorOptions = {
	readonly replicas: () => number;
	readonly machine: Pick<StateMachine<never, never>, 'appliedSlot' | 'hashAt'>;
	/** Called when this replica's log differs from that of a majority, whose ids are in `against`. */
	readonly onDivergence: (slot: Slot, against: readonly ReplicaId[]) => void;
	readonly log: Logger;
};

/**
 * Detects diverging replicas by comparing hash chains. The log determines the state, so equal hashes imply
 * equal states.
 */
export class DivergenceDetector {
	readonly #options: DivergenceDetectorOptions;
	/** The peers whose log differed at the last comparison. */
	readonly #differing = new Set<ReplicaId>();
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
		const {replicas, onDivergence, log} = this.#options;
		if (isSame) {
			this.#differing.delete(from);
			return;
		}

		if (!this.#differing.has(from)) {
			log(`the log up to slot ${slot} differs from that of r${from}: one of the two is damaged`, 'warn');
			// Report again: the peer may have missed the last report, and an idle cluster sends no further ones.
			this.#reportedSlot = 0;
		}

		this.#differing.add(from);
		if (this.#differing.size >= majorityOf(replicas())) onDivergence(slot, [...this.#differing].sort());
	}
}
