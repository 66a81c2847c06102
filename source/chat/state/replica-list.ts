import type {Configuration, ReplicaId, Slot} from '../../consensus/index.ts';
import {releases} from '../../replication/index.ts';
import type {ChangeReplicas, Denial, ReplicaPlace} from './types.ts';

/** The replicas of a cluster as plain data. */
export type ReplicaListState = {
	/** The slot of the last change; 0: none was ever made, and the replicas are those of cluster.json. */
	readonly slot: Slot;
	readonly places: readonly ReplicaPlace[];
	/** Lower ids are or were in use. An id never belongs to two machines. */
	readonly nextId: ReplicaId;
	/** The slot at which `restore` began this cluster. The replicas and voters before it belong to another one. */
	readonly restoredAt?: Slot;
};

export const noChange: ReplicaListState = {slot: 0, places: [], nextId: 0};

/** Returns the id and the address of a replica, with or without the mark that it leaves. */
export const withLeaving = ({id, host, port}: ReplicaPlace, isLeaving: boolean): ReplicaPlace =>
	isLeaving ? {id, host, port, isLeaving} : {id, host, port};

/** Returns true if a replica was added to the list and has no vote yet. */
export const isChangePending = (
	{slot, places, restoredAt = 0}: ReplicaListState,
	voters: readonly ReplicaId[],
): boolean =>
	slot > restoredAt &&
	voters.length > 0 &&
	places.some(({id, isLeaving}) => !isLeaving && !voters.includes(id));

/**
 * Returns the list in which the current voters stay and all others leave. If their number is even, the newest one has to
 * leave too. Returns undefined if that one may be no newcomer: it is one of the `founders`, or the second of only two.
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
 * Part of the replicated state: which replicas there are, once machines have come or gone. The leader gives votes to them, and
 * takes those of others (rule R12). Everybody who connects learns their addresses from here.
 */
export class ReplicaList {
	state: ReplicaListState;

	constructor(from = noChange) {
		this.state = from;
	}

	/** Returns why it cannot be done. */
	change({places, after}: ChangeReplicas, slot: Slot, voters: Configuration['voters']): Denial | undefined {
		const known = this.state;
		if (after !== known.slot) return 'replicasChanged';
		const ids = places.map(({id}) => id);
		// A replica that is dropped from the list counts as released, which only a change of voters may decide.
		if ([...known.places, ...voters].some(({id}) => !ids.includes(id))) return 'replicasChanged';
		const isNew = (id: ReplicaId) => known.slot > 0 && !known.places.some(place => place.id === id);
		if (new Set(ids).size < ids.length || ids.some(id => isNew(id) && id < known.nextId))
			return 'replicasChanged';
		if (new Set(places.map(({host, port}) => `${host}:${port}`)).size < places.length) return 'addressUsed';
		// With one more than an odd number, no more of them may fail.
		if (places.filter(({isLeaving}) => !isLeaving).length % 2 === 0) return 'replicasEven';
		this.state = {...known, slot, places, nextId: Math.max(known.nextId, ...ids.map(id => id + 1))};
		return undefined;
	}

	/** Drops the leaving replicas that this change of voters releases (rule R13). */
	onVoters(ending: Configuration, next: Configuration, slot: Slot): void {
		const places = this.state.places.filter(({id, isLeaving}) => !isLeaving || !releases(ending, next, id));
		if (places.length < this.state.places.length) this.state = {...this.state, slot, places};
	}
}
