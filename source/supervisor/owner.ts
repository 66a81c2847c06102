import {setTimeout as sleep} from 'node:timers/promises';
import type {ReplicaId} from '../consensus/index.ts';
import {firstOwner, isAlive, readProcessFile} from '../storage/process-file.ts';

/** How often a replica looks for its owner, if that is not its parent. */
const pollMs = 1000;

/** For a replica: resolves when the process to which it belongs ends, in whatever way. Never, if it belongs to none. */
export async function untilOwnerEnds(data: string, id: ReplicaId): Promise<void> {
	if (firstOwner !== null) {
		await untilEnded(firstOwner);
		// Before it ended, it may have left this replica running.
		if ((await readProcessFile(data, id))?.owner !== null) return;
	}

	await new Promise(() => {});
}

async function untilEnded(pid: number): Promise<void> {
	if (pid === process.ppid && process.connected)
		await new Promise(ended => process.once('disconnect', ended));
	else while (isAlive(pid)) await sleep(pollMs);
}
