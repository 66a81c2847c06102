import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {HashResponse} from '../protocol/events.ts';
import type {Agreement} from './monitor-store.ts';

export type ComparableReplica = {readonly id: ReplicaId; readonly appliedSlot: Slot};
/** Requests the hash after a slot from a replica; null if it did not answer in time. */
export type RequestHash = (id: ReplicaId, slot: Slot) => Promise<HashResponse | null>;

const emptyLogHash = '0'.repeat(64);
/** Each round excludes a replica or compares a lower slot. The limit protects against wrong answers. */
const maxRounds = 20;

/**
 * Compares the hashes of live replicas at the highest slot that all of them have
 * applied. Replicas keep only recent hashes: one that is too far behind for the
 * others is left out.
 */
export async function compareLogs(
	replicas: readonly ComparableReplica[],
	requestHash: RequestHash,
): Promise<Agreement> {
	let included = replicas;
	const leftOut: ReplicaId[] = [];
	for (let round = 0; round < maxRounds; round++) {
		const slowest = included.toSorted((a, b) => a.appliedSlot - b.appliedSlot || a.id - b.id)[0];
		if (slowest === undefined || included.length < 2)
			return unknownAgreement(
				leftOut,
				leftOut.length > 0 ? 'the replicas are too far apart' : 'fewer than two replicas answered',
			);
		const slot = slowest.appliedSlot;
		if (slot === 0)
			return createAgreement(
				slot,
				included.map(({id}) => ({id, hash: emptyLogHash})),
				leftOut,
			);
		const answers = await Promise.all(
			included.map(async ({id}) => ({id, answer: await requestHash(id, slot)})),
		);
		const hashes = answers.flatMap(({id, answer}) => (answer?.hash ? [{id, hash: answer.hash}] : []));
		if (hashes.length === included.length) return createAgreement(slot, hashes, leftOut);
		// A replica without an answer is down. One that has not applied the slot was restarted.
		const stillUp = answers.flatMap(({id, answer}) => {
			if (answer === null) return [];
			return [
				{id, appliedSlot: answer.hash === null && answer.appliedSlot < slot ? answer.appliedSlot : slot},
			];
		});
		const isHashDropped = answers.every(
			({answer}) => answer !== null && (answer.hash || answer.appliedSlot >= slot),
		);
		if (isHashDropped) {
			leftOut.push(slowest.id);
			included = included.filter(({id}) => id !== slowest.id);
		} else included = stillUp;
	}

	return unknownAgreement(leftOut, 'replicas keep starting and stopping');
}

function createAgreement(slot: Slot, hashes: Agreement['hashes'], leftOut: readonly ReplicaId[]): Agreement {
	const names = (ids: readonly ReplicaId[]) => ids.map(id => `r${id}`).join(' ');
	const [first] = hashes;
	const other = hashes.find(({hash}) => hash !== first?.hash);
	const rest = leftOut.length === 0 ? '' : `; left out, too far behind: ${names(leftOut)}`;
	const facts = {comparedAt: slot, hashes, leftOut};
	if (other !== undefined)
		return {
			...facts,
			state: 'diverged',
			description: `DIVERGENCE r${first!.id} != r${other.id} at slot <= ${slot}${rest}`,
		};
	const compared = names(hashes.map(({id}) => id).toSorted((a, b) => a - b));
	return {...facts, state: 'identical', description: `identical up to slot ${slot} on ${compared}${rest}`};
}

const unknownAgreement = (leftOut: readonly ReplicaId[], reason: string): Agreement => ({
	state: 'unknown',
	comparedAt: null,
	hashes: [],
	leftOut,
	description: `not compared: ${reason}`,
});
