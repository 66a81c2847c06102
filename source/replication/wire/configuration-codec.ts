import {isCount, isRandomId} from '../../common/checks.ts';
import {type Configuration, noVoters, type Voter} from '../../consensus/index.ts';

/** Limits what a peer can make this replica keep in each snapshot. */
const maxVoters = 99;

/** Validates untrusted data. The result has its keys always in the same order, as the hash of the state covers them. */
export function decodeConfiguration(data: unknown): Configuration | undefined {
	const {epoch, voters: rows} = (data ?? {}) as {epoch?: unknown; voters?: unknown};
	if (!Array.isArray(rows) || rows.length > maxVoters) return undefined;
	if (rows.length === 0) return epoch === noVoters.epoch ? noVoters : undefined;
	const voters: Voter[] = [];
	for (const row of rows as unknown[]) {
		const {id, storageId} = (row ?? {}) as {id?: unknown; storageId?: unknown};
		if (!isCount(id) || !isRandomId(storageId) || voters.some(voter => voter.id === id)) return undefined;
		voters.push({id, storageId});
	}

	return isCount(epoch) ? {epoch, voters} : undefined;
}
