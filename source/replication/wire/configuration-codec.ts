import {isCount, isRandomId} from '../../common/checks.ts';
import {type Configuration, noVoters, type Voter} from '../../consensus/index.ts';

/** Bounds the size of a configuration, so that a peer cannot bloat every snapshot with a huge one. */
const maxVoters = 99;

/**
 * Decodes an untrusted configuration; undefined if it is invalid. The keys of the result have a fixed order,
 * because the state hash depends on it.
 */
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
