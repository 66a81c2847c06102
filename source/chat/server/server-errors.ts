import {UserError} from '../../common/errors.ts';
import {exitCodes} from '../../common/exit-codes.ts';
import {joinWithAnd} from '../../common/join-with-and.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {programName} from '../../program/program-name.ts';
import type {Divergence} from '../../replication/index.ts';
import type {ReplicaDirectory} from '../storage/directory/replica-directory.ts';

/** The fatal error of a replica with whose state no majority of the voters can agree. */
export function stateDiverged({path}: ReplicaDirectory, id: ReplicaId, {slot, against, isTie}: Divergence) {
	const problem = `replica ${id} diverged after slot ${slot} from ${joinWithAnd(against.map(peer => `r${peer}`))}`;
	if (isTie)
		return new UserError(
			`${problem}, half of the voters: either side may be damaged; it is stopping; delete nothing, and run \`${programName} verify\` on each machine`,
		);
	return new UserError(
		`${problem}, which agree: ${path} is damaged; it stays stopped until its storage is replaced with \`${programName} replace ${id}\` and your usual --data and --config, and the others continue without it`,
		exitCodes.storageLost,
	);
}
