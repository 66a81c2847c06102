import {constants, existsSync} from 'node:fs';
import {copyFile, readdir, rename, rm, rmdir} from 'node:fs/promises';
import {basename, dirname, join, resolve} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {openRegular} from '../../common/regular-file.ts';
import {codeOf, toUserError} from '../../common/system-errors.ts';
import {noVoters} from '../../consensus/index.ts';
import {
	ensureDataDirectory,
	lockName,
	nextHash,
	systemDisk,
	systemHost,
	waitForLock,
} from '../../replication/index.ts';
import type {ClusterConfig} from '../cluster.ts';
import {keepServerKey} from '../directory/certificate.ts';
import {createCluster} from '../directory/create-cluster.ts';
import {replicaPath, replicaPaths} from '../directory/paths.ts';
import {addMark} from '../log/chat-log.ts';
import {type StateCache, writeStateCache} from '../log/state-cache.ts';
import {encodeLogLine} from '../state/log-lines.ts';
import {noChange} from '../state/replica-list.ts';
import {endedSession, ReplicatedState} from '../state/replicated-state.ts';
import {type CopiedChat, copyChat} from './copy-chat.ts';
import {keepLast} from './keep-last.ts';

/** Takes about a second. */
const longCopyBytes = 100_000_000;

export type RestoreOptions = {
	/** A chat.log, the directory of a replica, or DATA with several. Their replicas may be running. */
	readonly source: string;
	/** The DATA of the new cluster. Must not exist, or be empty. */
	readonly dataDirectory: string;
	readonly cluster: Pick<ClusterConfig, 'replicas' | 'sessions'>;
	/** How many messages to keep; undefined: all. */
	readonly last?: number | undefined;
	readonly log: (line: string) => void;
	/** Throws an error if the new cluster is not to be created with what was found. */
	readonly check?: (found: RestoredChat) => void;
};

/** `messages`: the position of the last one. */
export type RestoredChat = Omit<CopiedChat, keyof StateCache> & {readonly messages: number};

/**
 * Creates a new cluster from the chat of another one, keeping everything but sessions and read marks. All its
 * replicas have the same chat.log, which ends with the state, and no votes. It gets a new secret, so that
 * replicas of the two clusters refuse each other. The directory is renamed into place once everything is durable,
 * so a crash leaves either the whole cluster or nothing.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredChat> {
	const {dataDirectory, source, last = Number.POSITIVE_INFINITY, log, check} = options;
	const {sessions} = options.cluster;
	const target = resolve(dataDirectory);
	const unfinished = join(dirname(target), `.${basename(target)}.unfinished`);
	try {
		await refuseUsedDirectory(dataDirectory, source);
		await ensureDataDirectory(unfinished);
		const unlock = await waitForLock(unfinished);
		if (!unlock) throw new UserError(`${dataDirectory} is being restored by another process`);
		try {
			for (const name of await readdir(unfinished))
				if (name !== lockName) await rm(join(unfinished, name), {recursive: true});
			const to = join(unfinished, 'chat.log');
			const {state, marks, ...rest} = await copyChat({source, to, sessions, log});
			const restored = {...rest, messages: state.end.position};
			check?.(restored);
			if (last < state.end.position && state.end.bytes > longCopyBytes) log('leaves out older messages');
			const {end} = state;
			const kept = last < end.position ? await keepLast(last, to, end, sessions) : {end, marks};
			const copy = {state: {...state, end: kept.end}, marks: kept.marks};
			await createReplicas(unfinished, to, await appendState(to, copy, sessions), options);
			await systemDisk.syncDirectory(unfinished);
			await rename(unfinished, target);
			await systemDisk.syncDirectory(dirname(target));
			return restored;
		} catch (error) {
			await rm(unfinished, {recursive: true, force: true});
			throw error;
		} finally {
			await unlock();
		}
	} catch (error) {
		if (['ENOTEMPTY', 'EEXIST'].includes(codeOf(error) ?? '')) throw directoryUsed(dataDirectory, source);
		throw toUserError(source, error);
	}
}

async function refuseUsedDirectory(dataDirectory: string, source: string): Promise<void> {
	if (!existsSync(dataDirectory)) return;
	// Fails if it is not empty.
	await rmdir(dataDirectory).catch(() => {
		throw directoryUsed(dataDirectory, source);
	});
}

function directoryUsed(dataDirectory: string, source: string): UserError {
	const isSource = resolve(source) === resolve(dataDirectory);
	const next = isSource
		? 'stop its replicas, rename it, and restore from the new name'
		: 'choose another --data, or move it away';
	return new UserError(
		`${dataDirectory} is in use, and a new cluster needs a directory of its own: ${next}`,
		2,
	);
}

/**
 * Lets a copied chat.log end with its state, in which all sessions have ended: no request of the old cluster is meant for the
 * new one. Resolves with what a replica would read from the log.
 */
async function appendState(path: string, {state, marks}: StateCache, sessions: number): Promise<StateCache> {
	const {end, ...content} = state;
	const next = {
		...content,
		sessions: content.sessions.map(({client, sequence}) => ({client, ...endedSession(sequence)})),
		// A client that waits for a result cannot know whether its message is among those that were copied.
		evictedThrough: end.slot,
		configuration: noVoters,
		replicas: noChange,
		// They follow from the messages, if there are any.
		rooms: end.bytes > 0 ? [] : content.rooms,
	};
	const slot = end.slot + 1;
	const line = {position: end.position, slot, state: next};
	const text = encodeLogLine(line);
	const file = await openRegular(path, 'append');
	await file.appendFile(text);
	await systemDisk.fsync(file.fd);
	await file.close();
	const chat = new ReplicatedState({sessions}, state);
	chat.replay([line], {
		...end,
		slot,
		bytes: end.bytes + Buffer.byteLength(text),
		hash: nextHash(end.hash, text),
	});
	const nextMarks = [...marks];
	addMark(nextMarks, chat.end);
	return {state: chat.state(), marks: nextMarks};
}

/** Creates the secret and the storage of all replicas. The last one gets the log itself, and the others have copies of it. */
async function createReplicas(
	data: string,
	copied: string,
	snapshot: StateCache,
	{source, cluster, log}: RestoreOptions,
): Promise<void> {
	const ids = cluster.replicas.map(({id}) => id);
	const start = snapshot.state.end;
	await createCluster(systemHost, data, ids, start);
	await keepServerKey(cluster.replicas[0]!, source, data);
	for (const id of ids) {
		const path = replicaPath(data, id);
		const paths = replicaPaths(path);
		if (id === ids.at(-1)) await rename(copied, paths.chatLog);
		else {
			if (start.bytes > longCopyBytes) log(`writes the log of r${id}`);
			await copyFile(copied, paths.chatLog, constants.COPYFILE_FICLONE);
			const file = await openRegular(paths.chatLog, 'update');
			await systemDisk.fsync(file.fd);
			await file.close();
		}

		// Also makes the name of the log durable.
		await writeStateCache(paths.snapshot, snapshot, systemDisk);
	}
}
