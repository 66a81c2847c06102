import type {ReplicaId, Slot, View} from '../../../source/consensus/index.ts';

/** A proposal, with its value as the diagram names it. */
type NamedProposal = {readonly slot: Slot; readonly view: View; readonly value: string};

/** A chosen proposal, and the replicas that first made up its majority, in ascending order. */
export type Choice = NamedProposal & {readonly acceptors: readonly ReplicaId[]};

/**
 * Counts votes as an observer who sees every replica. A value is chosen as soon as a majority has accepted it
 * in one view, even if no replica learns of it, and even if a vote is later replaced or forgotten.
 */
export class Choices {
	/** Oldest first. A value appears once for each view in which it was chosen. */
	readonly all: Choice[] = [];
	readonly #acceptors = new Map<string, Set<ReplicaId>>();

	/** Records that `replica` has accepted a proposal. Returns the choice if this vote completes a majority. */
	addVote(replica: ReplicaId, {slot, view, value}: NamedProposal, majority: number): Choice | undefined {
		const key = `${slot} ${view} ${value}`;
		const acceptors = this.#acceptors.get(key) ?? new Set();
		if (acceptors.size >= majority) return undefined;
		this.#acceptors.set(key, acceptors.add(replica));
		if (acceptors.size < majority) return undefined;
		const choice = {slot, view, value, acceptors: [...acceptors].sort((one, other) => one - other)};
		this.all.push(choice);
		return choice;
	}
}
