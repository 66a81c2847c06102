import {setTimeout as sleep} from 'node:timers/promises';
import {firstOwner, isAlive, ownerVariable, readProcessFile} from '../chat/directory/process-file.ts';
import type {ReplicaId} from '../consensus/index.ts';

/** How often a replica checks that its owner is alive, if the owner is not its parent process. */
const pollMs = 1000;
const never = new Promise<never>(() => {});

/**
 * Called in a replica process: resolves when its owner exits for any reason. Never resolves if it has no
 * owner.
 */
export async function waitForOwnerExit(data: string, id: ReplicaId): Promise<void> {
	if (process.send !== undefined && process.env[ownerVariable] === undefined) {
		if (process.connected) await new Promise(ended => process.once('disconnect', ended));
	} else if (firstOwner === null) await never;
	else while (isAlive(firstOwner)) await sleep(pollMs);

	// The owner may have detached this replica before exiting; see `Supervisor.leaveRunning`.
	if (firstOwner !== null && (await readProcessFile(data, id))?.owner === null) await never;
}
