import {existsSync, readFileSync} from 'node:fs';
import {readFile, readlink} from 'node:fs/promises';
import {join} from 'node:path';
import * as v from 'valibot';
import {ignoreUnlessSpecial, withRegularFile} from '../../common/regular-file.ts';
import {codeOf, toUserError} from '../../common/system-errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {bootId, isLocked, systemDisk, withLock} from '../../replication/index.ts';
import {replicaIds, replicaPath} from './paths.ts';

/** The process that uses a replica directory, or used it last. */
export type ReplicaProcessFile = v.InferOutput<typeof fileSchema>;

/** A replica that runs from a data directory, and its process. */
export type LocalReplica = ReplicaProcessFile & {readonly id: ReplicaId};

const fileName = 'process';
const fileSchema = v.object({
	pid: v.pipe(v.number(), v.integer(), v.minValue(2)),
	/** Process ids are those of a machine and a container. */
	place: v.string(),
	/** False if something else runs it, such as systemd or a shell. */
	isOurs: v.boolean(),
	/** The process with whose end it stops. */
	owner: v.nullable(v.number()),
	acceptsFaults: v.boolean(),
});

/** Set for a replica that does not belong to its parent: the id of the process with whose end it stops, or empty for none. */
export const ownerVariable = 'PAXOS_CHAT_OWNER';

/** The owner with which this process has started. Null also if that was its parent, and has ended already. */
export const firstOwner: number | null =
	Number(process.env[ownerVariable] ?? (process.connected && process.ppid)) || null;

/** Needs the lock of the directory. Disk errors are ignored, so that a replica starts on a full disk. */
export async function writeProcessFile(directory: string): Promise<void> {
	const file: ReplicaProcessFile = {
		pid: process.pid,
		place: await ownPlace(),
		isOurs: process.send !== undefined && process.env.NOTIFY_SOCKET === undefined,
		owner: firstOwner,
		acceptsFaults: process.argv.includes('--faults'),
	};
	await write(directory, file).catch(ignoreUnlessSpecial);
}

const write = (directory: string, file: ReplicaProcessFile): Promise<void> =>
	withRegularFile(join(directory, fileName), 'overwrite', handle => handle.writeFile(JSON.stringify(file)));

/** The replica runs on when its owner ends. Rejects with a UserError if its file cannot be written. */
export async function removeOwner(data: string, {id, ...file}: LocalReplica): Promise<void> {
	const directory = replicaPath(data, id);
	await write(directory, {...file, owner: null}).catch((error: unknown) => {
		throw toUserError(directory, error);
	});
}

/** Undefined if the replica has never run here. */
export async function readProcessFile(data: string, id: ReplicaId): Promise<ReplicaProcessFile | undefined> {
	const path = join(replicaPath(data, id), fileName);
	const text = await withRegularFile(path, 'read', handle => handle.readFile('utf8')).catch(() => '');
	const file = v.safeParse(v.pipe(v.string(), v.parseJson(), fileSchema), text);
	return file.success ? file.output : undefined;
}

/**
 * The process to which the replicas of a data directory belong: they stop when it ends. Null if they run on; undefined if none
 * runs, and nobody who has started them before.
 */
export async function ownerOf(data: string): Promise<number | null | undefined> {
	const running = await runningReplicas(data);
	if (running.length > 0) return running.find(({owner}) => owner !== null)?.owner ?? null;
	for (const id of await replicaIds(systemDisk, data)) {
		const file = await readProcessFile(data, id);
		if (file?.place !== (await ownPlace()) || file.owner === null || !isAlive(file.owner)) continue;
		// By now, the number may be that of another program.
		const command = await readFile(`/proc/${file.owner}/cmdline`, 'utf8').catch(() => 'node');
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

	// Until its parent asks for the exit code, a process that has ended is a zombie: for ever in many containers.
	try {
		return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'latin1'));
	} catch {
		return true;
	}
}

/** The replicas that run from a data directory in this container, whoever has started them, by id. */
export async function runningReplicas(data: string): Promise<readonly LocalReplica[]> {
	const ids = existsSync(data) ? await replicaIds(systemDisk, data) : [];
	if (ids.length === 0) return [];
	// Replicas that start have written the file before they release this lock.
	const found = await withLock(data, () => Promise.all(ids.map(id => runningReplica(data, id))));
	return found.filter(each => each !== undefined);
}

async function runningReplica(data: string, id: ReplicaId): Promise<LocalReplica | undefined> {
	if (!(await isLocked(replicaPath(data, id)))) return undefined;
	const file = await readProcessFile(data, id);
	return file?.place === (await ownPlace()) ? {...file, id} : undefined;
}

const ownPlace = async (): Promise<string> =>
	`${(await bootId()).trim()} ${await readlink('/proc/self/ns/pid').catch(() => '')}`;
