import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import {listOf} from '../../model/protocol/event-text.ts';
import type {HashResponse} from '../../model/protocol/events.ts';
import type {Agreement, MonitoredReplica} from './monitor-store.ts';

export type ComparableReplica = {readonly id: ReplicaId; readonly appliedSlot: Slot};
/** Requests a replica's log hash after a slot. Resolves with null on timeout. */
export type RequestHash = (id: ReplicaId, slot: Slot) => Promise<HashResponse | null>;

/** The hashes that replicas have returned for one slot. */
type Sample = {readonly slot: Slot; readonly hashes: Agreement['hashes']};

const emptyLogHash = '0'.repeat(64);

/**
 * Compares the logs of live replicas, each pair at the end of the shorter one. Any difference is a
 * divergence. Otherwise the result names one slot, and the replicas that have returned a hash for it. A
 * replica that has not reached `expectedSlot` is left out instead of lowering that slot, unless no two others
 * can be compared.
 */
export async function compareLogs(
	replicas: readonly ComparableReplica[],
	requestHash: RequestHash,
	expectedSlot: Slot,
): Promise<Agreement> {
	const ends = replicas.map(({appliedSlot}) => appliedSlot).sort((one, other) => other - one);
	// Nobody shares the end of the longest log, unless another is just as long.
	const all = await Promise.all(
		[...new Set(ends.slice(1))].map(slot => sampleAt(slot, replicas, requestHash)),
	);
	const samples = all.filter(({hashes}) => hashes.length > 1);
	const [fullest] = samples
		.filter(({slot}) => slot >= expectedSlot)
		.sort((one, other) => other.hashes.length - one.hashes.length);
	const shown = samples.findLast(dissenterOf) ?? fullest ?? samples[0];
	if (shown !== undefined) return agreementOf(shown, replicas);
	return {
		state: 'unknown',
		comparedAt: null,
		hashes: [],
		leftOut: replicas.flatMap(({id, appliedSlot}) => (appliedSlot < expectedSlot ? [id] : [])),
		description: `not compared: ${replicas.length < 2 ? 'fewer than two replicas answered' : 'no two hashes of the same slot'}`,
	};
}

/**
 * Collects the hashes of a slot. A replica has none if it is silent, has restarted, or no longer keeps that
 * one.
 */
async function sampleAt(
	slot: Slot,
	replicas: readonly ComparableReplica[],
	requestHash: RequestHash,
): Promise<Sample> {
	const answers = await Promise.all(
		replicas
			.filter(({appliedSlot}) => appliedSlot >= slot)
			.map(async ({id}) => ({id, hash: slot === 0 ? emptyLogHash : (await requestHash(id, slot))?.hash})),
	);
	return {slot, hashes: answers.flatMap(({id, hash}) => (hash ? [{id, hash}] : []))};
}

/** Returns the first replica whose hash differs from that of the first one. */
const dissenterOf = ({hashes}: Sample) => hashes.find(({hash}) => hash !== hashes[0]!.hash);

function agreementOf(sample: Sample, replicas: readonly ComparableReplica[]): Agreement {
	const {slot, hashes} = sample;
	const compared = hashes.map(({id}) => id);
	const leftOut = replicas.map(({id}) => id).filter(id => !compared.includes(id));
	const facts = {comparedAt: slot, hashes, leftOut};
	const other = dissenterOf(sample);
	return other === undefined
		? {...facts, state: 'identical', description: `identical up to slot ${slot} on ${listOf(compared)}`}
		: {
				...facts,
				state: 'diverged',
				description: `DIVERGENCE r${compared[0]} != r${other.id} at slot <= ${slot}`,
			};
}

type ComparedReplica = Pick<MonitoredReplica, 'state'> & {
	/** Null if the replica has reported nothing. */
	readonly appliedSlot: Slot | null;
	readonly isCompared: boolean;
};

/**
 * Returns why a comparison says less about a replica than about the others: it is `behind`, or it is
 * `unchecked`, because it has returned no hash or has only just connected. Undefined if neither holds, or if
 * the replica is down.
 */
export function caveatOf(
	{state, appliedSlot, isCompared}: ComparedReplica,
	comparedAt: Slot | null,
): 'behind' | 'unchecked' | undefined {
	if (state === 'down' || appliedSlot === null || comparedAt === null) return undefined;
	if (state === 'behind') return 'behind';
	if (isCompared) return undefined;
	return appliedSlot < comparedAt ? 'behind' : 'unchecked';
}
