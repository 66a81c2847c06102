import {join} from 'node:path';
import * as v from 'valibot';
import {UsageError} from '../../../common/errors.ts';
import {isLocked, withLock} from '../../../common/files/directory-lock.ts';
import {
	ignoreUnlessSpecial,
	isPresent,
	readToEnd,
	withRegularFile,
} from '../../../common/files/regular-file.ts';
import {rewriteJsonFile} from '../../../common/files/rewrite-file.ts';
import {bootId, commandLineOf, isZombie, pidNamespace} from '../../../common/platform.ts';
import {codeOf, toUserError} from '../../../common/system-errors.ts';
import type {ReplicaId} from '../../../consensus/index.ts';
import {isLeased, systemDisk} from '../../../replication/index.ts';
import {replicaIds, replicaPath} from './paths.ts';

/**
 * Describes the process that is using a replica directory, or that last used it. Commands signal that
 * process, so whoever can write to the directory can direct their signals.
 */
export type ReplicaProcessFile = v.InferOutput<typeof fileSchema>;

/** A replica running from a data directory, with its process details. */
export type LocalReplica = ReplicaProcessFile & {readonly id: ReplicaId};

const fileName = 'process';
const fileSchema = v.object({
	pid: v.pipe(v.number(), v.integer(), v.minValue(2)),
	/** The boot id and PID namespace within which `pid` is valid. */
	place: v.string(),
	/** Whether paxos-chat spawned the process, as opposed to systemd or a shell. */
	isOurs: v.boolean(),
	/** PID of the process whose exit stops this replica; null if the replica outlives its parent. */
	owner: v.nullable(v.number()),
	acceptsFaults: v.boolean(),
	/** Set by a command that is about to kill the process in order to restart it. */
	isRestarting: v.exactOptional(v.literal(true)),
});

/** The environment variable in which paxos-chat tells a replica its owner: a PID, or empty for none. */
export const ownerVariable = 'PAXOS_CHAT_OWNER';

/** PID of this process's owner at startup, which `writeProcessFile` records; null if it has none. */
export const firstOwner: number | null = Number(process.env[ownerVariable]) || null;

/**
 * Records this process in a replica directory, whose lock the caller must hold. Disk errors are ignored, so
 * that a replica can start on a full disk.
 */
export async function writeProcessFile(directory: string, {acceptsFaults = false} = {}): Promise<void> {
	const file: ReplicaProcessFile = {
		pid: process.pid,
		place: ownPidScope(),
		isOurs: process.env[ownerVariable] !== undefined && process.env.NOTIFY_SOCKET === undefined,
		owner: firstOwner,
		acceptsFaults,
	};
	await withRegularFile(join(directory, fileName), 'overwrite', handle =>
		handle.writeFile(JSON.stringify(file)),
	).catch(ignoreUnlessSpecial);
}

/** Lets a replica outlive its owner. Rejects with a UserError if the file cannot be written. */
export async function removeOwner(data: string, {id, ...file}: LocalReplica): Promise<void> {
	const directory = replicaPath(data, id);
	try {
		rewriteJsonFile(join(directory, fileName), JSON.stringify({...file, owner: null}));
	} catch (error) {
		throw toUserError(directory, error);
	}
}

/**
 * Tells a running replica's parent that its exit is intended. Errors are ignored, as only a log line differs.
 */
export const announceRestart = (data: string, id: ReplicaId): Promise<void> =>
	betweenStarts(data, async () => {
		if (!(await runningReplica(data, id))) return;
		const text = JSON.stringify({...(await readProcessFile(data, id)), isRestarting: true});
		rewriteJsonFile(join(replicaPath(data, id), fileName), text);
	}).catch(() => {});

/** Reads a replica's process file. Resolves with undefined if it is missing or invalid. */
export async function readProcessFile(data: string, id: ReplicaId): Promise<ReplicaProcessFile | undefined> {
	const path = join(replicaPath(data, id), fileName);
	const text = await withRegularFile(path, 'read', readToEnd).then(String, () => '');
	const file = v.safeParse(v.pipe(v.string(), v.parseJson(), fileSchema), text);
	return file.success ? file.output : undefined;
}

/**
 * Returns the PID of the process whose exit stops a data directory's replicas, or null if they are detached.
 * Returns undefined if no replica is running and no previous owner process is alive.
 */
export async function ownerOf(data: string): Promise<number | null | undefined> {
	const running = await runningReplicas(data);
	if (running.length > 0) return running.find(({owner}) => owner !== null)?.owner ?? null;
	for (const id of await replicaIds(systemDisk, data)) {
		const file = await readProcessFile(data, id);
		if (file?.place !== ownPidScope() || file.owner === null || !isAlive(file.owner)) continue;
		// Check the command line, since the PID may have been reused.
		const command = commandLineOf(file.owner) ?? 'node';
		if (/node|paxos-chat/.test(command)) return file.owner;
	}

	return undefined;
}

export function isAlive(pid: number): boolean {
	try {
		process.kill(pid, 0);
	} catch (error) {
		return codeOf(error) === 'EPERM';
	}

	return !isZombie(pid);
}

/**
 * Lists the replicas running from a data directory in this PID namespace, ordered by id.
 *
 * A replica whose lock cannot be examined counts as stopped; `replicasInUse` also checks its lease.
 */
export async function runningReplicas(data: string): Promise<readonly LocalReplica[]> {
	const ids = isPresent(data) ? await replicaIds(systemDisk, data) : [];
	if (ids.length === 0) return [];
	const found = await betweenStarts(data, () => Promise.all(ids.map(id => runningReplica(data, id))));
	return found.filter(each => each !== undefined);
}

/**
 * Lists the replicas whose directories are in use, even from another container or machine. The lease covers
 * the cases in which the lock cannot be seen, such as a read-only mount. Takes a few seconds after a crash.
 */
export async function replicasInUse(data: string): Promise<readonly ReplicaId[]> {
	const ids = await replicaIds(systemDisk, data);
	const isInUse = async (path: string) =>
		(await betweenStarts(data, () => seemsLocked(path))) || (await isLeased(path));
	const found = await Promise.all(ids.map(id => isInUse(replicaPath(data, id))));
	return ids.filter((_, index) => found[index]);
}

/** Runs `read` while no replica is starting, so that each holder of a lock has written its process file. */
const betweenStarts = <Result>(data: string, read: () => Promise<Result>): Promise<Result> =>
	withLock(data, read, {isReader: true});

/**
 * A lock that cannot be examined counts as free, so that the other replicas can still be started and stopped.
 */
const seemsLocked = (directory: string): Promise<boolean> =>
	isLocked(directory).catch((error: unknown) => {
		if (error instanceof UsageError) throw error;
		return false;
	});

async function runningReplica(data: string, id: ReplicaId): Promise<LocalReplica | undefined> {
	if (!(await seemsLocked(replicaPath(data, id)))) return undefined;
	const file = await readProcessFile(data, id);
	return file?.place === ownPidScope() ? {...file, id} : undefined;
}

/** Names the boot and the namespace in which a process id has its meaning. */
const ownPidScope = (): string => `${bootId() ?? ''} ${pidNamespace()}`;
