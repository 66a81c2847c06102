import {setTimeout as sleep} from 'node:timers/promises';
import {firstOwner, isAlive, ownerVariable, readProcessFile} from '../chat/directory/process-file.ts';
import type {ReplicaId} from '../consensus/index.ts';

/** How often a replica looks for its owner, if that is not its parent. */
const pollMs = 1000;
const never = new Promise<never>(() => {});

/** For a replica: resolves when the process to which it belongs ends, in whatever way. Never, if it belongs to none. */
export async function untilOwnerEnds(data: string, id: ReplicaId): Promise<void> {
	if (process.send !== undefined && process.env[ownerVariable] === undefined) {
		if (process.connected) await new Promise(ended => process.once('disconnect', ended));
	} else if (firstOwner === null) await never;
	else while (isAlive(firstOwner)) await sleep(pollMs);

	// Before it ended, it may have left this replica running.
	if (firstOwner !== null && (await readProcessFile(data, id))?.owner === null) await never;
}
