import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import {listOf} from '../../model/protocol/event-text.ts';
import type {HashResponse} from '../../model/protocol/events.ts';
import type {Agreement} from './monitor-store.ts';

export type ComparableReplica = {readonly id: ReplicaId; readonly appliedSlot: Slot};
/** Requests a replica's log hash after a slot. Resolves with null on timeout. */
export type RequestHash = (id: ReplicaId, slot: Slot) => Promise<HashResponse | null>;

const emptyLogHash = '0'.repeat(64);
/** Limits the comparison rounds in case of bogus responses. Each round excludes a replica or moves to a lower slot. */
const maxRounds = 20;

/**
 * Compares the log hashes of live replicas at the highest slot that all of them have applied. Replicas keep
 * only recent hashes, so one that lags too far behind the others is excluded.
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
		// A replica that did not respond is down. One that no longer reports the slot as applied has restarted.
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
	const [first] = hashes;
	const other = hashes.find(({hash}) => hash !== first?.hash);
	const rest = leftOut.length === 0 ? '' : `; left out, too far behind: ${listOf(leftOut)}`;
	const facts = {comparedAt: slot, hashes, leftOut};
	if (other !== undefined)
		return {
			...facts,
			state: 'diverged',
			description: `DIVERGENCE r${first!.id} != r${other.id} at slot <= ${slot}${rest}`,
		};
	const compared = listOf(hashes.map(({id}) => id).toSorted((a, b) => a - b));
	return {...facts, state: 'identical', description: `identical up to slot ${slot} on ${compared}${rest}`};
}

const unknownAgreement = (leftOut: readonly ReplicaId[], reason: string): Agreement => ({
	state: 'unknown',
	comparedAt: null,
	hashes: [],
	leftOut,
	description: `not compared: ${reason}`,
});
