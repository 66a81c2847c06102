import {storageLostCode, UserError} from '../../common/errors.ts';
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
		`replica ${id} diverged after slot ${slot} from ${against.map(peer => `r${peer}`).join(' and ')}, which agree: ${path} is damaged; it is stopping, and the others continue without it`,
		storageLostCode,
	);
