import type {Slot, View} from '../../consensus/index.ts';
import type {MachineReplica} from '../storage/log/chat-machine.ts';

type Replica = Pick<MachineReplica, 'core' | 'machine' | 'propose'>;

/**
 * Gets rid of the votes that a replica has cast in earlier views, such as those of a leader that was cut off.
 * They may hold a deleted text, and those beyond the end of the log block linearizable reads. A vote can be
 * dropped only once its slot is decided (rule R8), so the replica asks the leader to fill the slots up to it.
 *
 * If the replica returns during an election, such a vote may put the text into all journals until they are
 * next erased.
 */
export class StaleVotes {
	readonly #replica: Replica;
	readonly #mayFill: () => boolean;
	#view: View | undefined;
	/** No vote of an earlier view is for a later slot than this one. Undefined once it has been applied. */
	#lastSlot: Slot | undefined;
	/** The slot of the latest request to fill one. */
	#requestedSlot: Slot = 0;

	/** `mayFill` returns whether the replica has the whole log and may extend it. */
	constructor(replica: Replica, mayFill: () => boolean) {
		this.#replica = replica;
		this.#mayFill = mayFill;
	}

	/** Call it whenever the replica wakes up. */
	check(): void {
		const {core, machine} = this.#replica;
		if (core.view !== this.#view) this.#lastSlot = core.acceptor.highestAcceptedSlot;
		this.#view = core.view;
		if (this.#lastSlot === undefined) return;
		if (machine.appliedSlot >= this.#lastSlot) {
			this.#lastSlot = undefined;
			machine.clearJournal();
			return;
		}

		// If the current leader has proposed that slot too, it is going to be decided anyway.
		const isStale = (core.acceptor.accepted.get(this.#lastSlot)?.view ?? core.view) < core.view;
		if (isStale && core.leader !== null && !core.learner.hasHole && this.#mayFill())
			this.#fillNext(this.#lastSlot);
	}

	/**
	 * Requests one slot at a time, because requests that arrive together share a slot. It does not wait for the
	 * decision, which would take a round trip for each, and starts again with the slots that are still open.
	 */
	#fillNext(lastSlot: Slot): void {
		const {appliedSlot} = this.#replica.machine;
		const previous = this.#requestedSlot < lastSlot ? this.#requestedSlot : 0;
		this.#requestedSlot = Math.max(previous, appliedSlot) + 1;
		this.#replica.propose([{type: 'fillSlot', slot: this.#requestedSlot}]);
	}
}
