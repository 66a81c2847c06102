import {storageLostCode, UserError} from '../../common/errors.ts';
import {joinWithAnd} from '../../common/join-with-and.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {ReplicaDirectory} from '../directory/replica-directory.ts';

/** The fatal error of a replica whose state after `slot` differs from that of a majority. */
export const stateDiverged = (
	{path}: ReplicaDirectory,
	id: ReplicaId,
	slot: Slot,
	against: readonly ReplicaId[],
) =>
	new UserError(
		`replica ${id} diverged after slot ${slot} from ${joinWithAnd(against.map(peer => `r${peer}`))}, which agree: ${path} is damaged; it is stopping, and the others continue without it`,
		storageLostCode,
	);
