import {storageLostCode, UserError} from '../../common/errors.ts';
import type {ReplicaId, Slot} from '../../consensus/index.ts';
import type {ReplicaDirectory} from '../directory/replica-directory.ts';

/** The error with which a replica stops when a majority of its peers has another state after this slot. */
export const stateDiverged = (
	{path}: ReplicaDirectory,
	id: ReplicaId,
	slot: Slot,
	against: readonly ReplicaId[],
) =>
	new UserError(
		`replica ${id} has another state after slot ${slot} than ${against.map(peer => `r${peer}`).join(' and ')}, which agree: ${path} is damaged; it stops, and the others go on without it`,
		storageLostCode,
	);
