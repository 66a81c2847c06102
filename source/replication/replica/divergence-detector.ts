import type {Logger} from '../../common/logger.ts';
import {majorityOf, type ReplicaId, type Slot} from '../../consensus/index.ts';
import type {StateMachine} from '../state-machine.ts';
import type {LogHash} from '../wire/messages.ts';

type DivergenceDetectorOptions = {
	readonly replicas: () => number;
	readonly machine: Pick<StateMachine<never, never>, 'appliedSlot' | 'hashAt'>;
	/** A majority of all replicas, `against`, has another log than this one. */
	readonly onDivergence: (slot: Slot, against: readonly ReplicaId[]) => void;
	readonly log: Logger;
};

/** Compares the logs of all replicas by their hash chains. Equal hashes mean equal states, as the log has everything. */
export class DivergenceDetector {
	readonly #options: DivergenceDetectorOptions;
	/** Replicas whose log was another one when it was last compared. */
	readonly #differing = new Set<ReplicaId>();
	#lastSlot: Slot = 0;
	#reportedSlot: Slot = 0;

	constructor(options: DivergenceDetectorOptions) {
		this.#options = options;
	}

	/** Whether the others were told the hash of the whole log. */
	get hasReportedAll(): boolean {
		return this.#reportedSlot === this.#options.machine.appliedSlot;
	}

	/** What to tell the others: the hash after the slot that was the last one at the previous call, which they have by now. */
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

	/** The log of a replica was compared with the own one. */
	record(from: ReplicaId, slot: Slot, isSame: boolean): void {
		const {replicas, onDivergence, log} = this.#options;
		if (isSame) {
			this.#differing.delete(from);
			return;
		}

		if (!this.#differing.has(from)) {
			log(`the log up to slot ${slot} differs from that of r${from}: one of the two is damaged`, 'warn');
			// The other one may not have been there at the last report, and in an idle cluster there is no next one.
			this.#reportedSlot = 0;
		}

		this.#differing.add(from);
		if (this.#differing.size >= majorityOf(replicas())) onDivergence(slot, [...this.#differing].sort());
	}
}
