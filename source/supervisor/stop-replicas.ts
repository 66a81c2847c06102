import {statSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {findChatLog, replicaPath} from '../chat/storage/directory/paths.ts';
import {type LocalReplica, ownerOf, runningReplicas} from '../chat/storage/directory/process-file.ts';
import {UserError} from '../common/errors.ts';
import {exitCodes} from '../common/exit-codes.ts';
import {attempt, codeOf} from '../common/system-errors.ts';
import type {ReplicaId} from '../consensus/index.ts';
import {graceMs} from './replica-process.ts';

/** The signal that makes a replica refuse new requests. Processes without a handler ignore SIGURG. */
export const refuseRequestsSignal = 'SIGURG';
/**
 * Sent by the `stop` command to the process that owns the replicas, once they have exited. Owners that should
 * keep running, such as the chat client, ignore it.
 */
export const stoppedSignal = 'SIGURG';
/**
 * How many polls in a row the logs must match. One match could be a coincidence while a decision is in
 * flight.
 */
const stablePolls = 3;
const pollMs = 25;

/**
 * Stops the replicas running from a data directory (by default all), regardless of which process started
 * them. They first get up to `quietMs` for their logs to converge. Resolves with their ids once their
 * processes have exited.
 */
export async function stopReplicas(
	data: string,
	quietMs: number,
	isWanted: (replica: LocalReplica) => boolean = () => true,
): Promise<readonly ReplicaId[]> {
	const find = async () => (await runningReplicas(data)).filter(isWanted);
	const running = await find();
	if (running.length > 1 && quietMs > 0) await untilLogsAreEqual(data, running, quietMs);
	const killsAt = performance.now() + graceMs;
	for (const replica of running) signal(replica, 'SIGTERM');
	for (let left = await find(); left.length > 0; left = await find()) {
		if (performance.now() > killsAt) for (const replica of left) signal(replica, 'SIGKILL');
		await sleep(pollMs);
	}

	return running.map(({id}) => id);
}

/**
 * Stops all replicas of a data directory with `stopReplicas`, and then signals their owner so that it can
 * exit too. Resolves with their ids; undefined if there are neither replicas nor an owner.
 */
export async function stopCluster(data: string, quietMs: number): Promise<readonly ReplicaId[] | undefined> {
	const owner = await ownerOf(data);
	if (owner === undefined) return undefined;
	const stopped = await stopReplicas(data, quietMs);
	// The owner may have already exited, or belong to another user.
	if (owner) attempt(() => process.kill(owner, stoppedSignal));
	return stopped;
}

/** Kills a replica running from a data directory. Resolves once its process has exited. */
export async function killReplica(data: string, id: ReplicaId): Promise<void> {
	const find = async () => (await runningReplicas(data)).find(each => each.id === id);
	for (let running = await find(); running; running = await find()) {
		signal(running, 'SIGKILL');
		await sleep(pollMs);
	}
}

async function untilLogsAreEqual(
	data: string,
	running: readonly LocalReplica[],
	timeoutMs: number,
): Promise<void> {
	for (const replica of running) signal(replica, refuseRequestsSignal);
	const end = performance.now() + timeoutMs;
	let before: number | undefined;
	for (let stable = 0; stable < stablePolls && performance.now() < end; await sleep(pollMs)) {
		const sizes = await Promise.all(running.map(({id}) => chatLogSize(data, id)));
		const [size] = sizes;
		const isSame = sizes.every(each => each === size);
		stable = isSame && size === before ? stable + 1 : 0;
		before = isSame ? size : undefined;
	}
}

/** Returns undefined if the log is missing or ambiguous, which must not keep a replica from being stopped. */
const chatLogSize = (data: string, id: ReplicaId): Promise<number | undefined> =>
	findChatLog(replicaPath(data, id))
		.then(path => statSync(path).size)
		.catch(() => undefined);

function signal({id, pid}: LocalReplica, name: NodeJS.Signals): void {
	try {
		process.kill(pid, name);
	} catch (error) {
		if (codeOf(error) === 'EPERM')
			throw new UserError(`r${id} belongs to another user: stop it as that user`, exitCodes.failure, {
				cause: error,
			});
		// ESRCH means that the process has already exited.
		if (codeOf(error) !== 'ESRCH') throw error;
	}
}
