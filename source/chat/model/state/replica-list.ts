import type {Configuration, ReplicaId, Slot} from '../../../consensus/index.ts';
import {releases} from '../../../replication/index.ts';
import type {ChangeReplicas, Denial, ReplicaPlace} from './types.ts';

/** The serializable form of `ReplicaList`. */
export type ReplicaListState = {
	/** The slot of the last change, or 0 if there has been none and cluster.json still applies. */
	readonly slot: Slot;
	readonly places: readonly ReplicaPlace[];
	/** The lowest unused replica id. Ids are never reused. */
	readonly nextId: ReplicaId;
	/** The slot at which `restore` started this cluster. Earlier replicas and voters are not its own. */
	readonly restoredAt?: Slot;
};

export const noChange: ReplicaListState = {slot: 0, places: [], nextId: 0};

export const withLeaving = ({id, host, port}: ReplicaPlace, isLeaving: boolean): ReplicaPlace =>
	isLeaving ? {id, host, port, isLeaving} : {id, host, port};

/** Whether a replica has been added to the list but has no vote yet. */
export const isChangePending = (
	{slot, places, restoredAt = 0}: ReplicaListState,
	voters: readonly ReplicaId[],
): boolean =>
	slot > restoredAt &&
	voters.length > 0 &&
	places.some(({id, isLeaving}) => !isLeaving && !voters.includes(id));

/**
 * Returns the replica list that cancels a pending change: the current voters stay and all other replicas are
 * removed. If the number of voters is even, the newest is removed too. Returns undefined if that voter may
 * predate the change, because it is one of the `founders` or one of only two voters.
 */
export function cancelChange(
	{places}: ReplicaListState,
	voters: readonly ReplicaId[],
	founders: readonly ReplicaId[],
): readonly ReplicaPlace[] | undefined {
	const newest = voters.length % 2 === 0 ? Math.max(...voters) : undefined;
	if (newest !== undefined && (voters.length === 2 || founders.includes(newest))) return undefined;
	return places.map(place => withLeaving(place, !voters.includes(place.id) || place.id === newest));
}

/**
 * The part of the replicated state that lists the replicas after reconfigurations. The leader adjusts the
 * voters to match it (rule R12), and clients and peers learn the addresses from it.
 */
export class ReplicaList {
	state: ReplicaListState;

	constructor(from = noChange) {
		this.state = from;
	}

	/** Applies a reconfiguration, or returns the reason for denying it. */
	change({places, after}: ChangeReplicas, slot: Slot, voters: Configuration['voters']): Denial | undefined {
		const known = this.state;
		if (after !== known.slot) return 'replicasChanged';
		const ids = places.map(({id}) => id);
		// The new list must include all known replicas, since only a change of voters may remove one.
		if ([...known.places, ...voters].some(({id}) => !ids.includes(id))) return 'replicasChanged';
		const isNew = (id: ReplicaId) => known.slot > 0 && !known.places.some(place => place.id === id);
		if (new Set(ids).size < ids.length || ids.some(id => isNew(id) && id < known.nextId))
			return 'replicasChanged';
		if (new Set(places.map(({host, port}) => `${host}:${port}`)).size < places.length) return 'addressUsed';
		// An even number of replicas tolerates no more failures than one replica fewer.
		if (places.filter(({isLeaving}) => !isLeaving).length % 2 === 0) return 'replicasEven';
		this.state = {...known, slot, places, nextId: Math.max(known.nextId, ...ids.map(id => id + 1))};
		return undefined;
	}

	/** Removes the departing replicas that are no longer needed after this change of voters (rule R13). */
	onVoters(ending: Configuration, next: Configuration, slot: Slot): void {
		const places = this.state.places.filter(({id, isLeaving}) => !isLeaving || !releases(ending, next, id));
		if (places.length < this.state.places.length) this.state = {...this.state, slot, places};
	}
}
