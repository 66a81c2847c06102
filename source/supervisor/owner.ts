import {setTimeout as sleep} from 'node:timers/promises';
import {firstOwner, isAlive, readProcessFile} from '../chat/storage/directory/process-file.ts';
import type {ReplicaId} from '../consensus/index.ts';

/** How often a replica checks that its owner is alive. */
const pollMs = 500;

/** Resolves in a replica process when its owner exits for any reason; never if it has no owner. */
export async function waitForOwnerExit(data: string, id: ReplicaId): Promise<void> {
	while (firstOwner !== null && isAlive(firstOwner)) await sleep(pollMs);
	// The owner may have given up this replica before exiting; see `Supervisor.leaveRunning`.
	if (firstOwner === null || (await readProcessFile(data, id))?.owner === null) await new Promise(() => {});
}
