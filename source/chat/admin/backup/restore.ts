import {constants} from 'node:fs';
import {copyFile, rename} from 'node:fs/promises';
import {resolve} from 'node:path';
import {UsageError, UserError} from '../../../common/errors.ts';
import {withRegularFile} from '../../../common/files/regular-file.ts';
import {formatAddress} from '../../../common/sockets/address.ts';
import {isLoopback} from '../../../common/sockets/local-address.ts';
import {detailsOf, isDiskError, toUserError} from '../../../common/system-errors.ts';
import {countOf} from '../../../common/text/count-of.ts';
import {localTime} from '../../../common/text/local-time.ts';
import {noVoters, type ReplicaId} from '../../../consensus/index.ts';
import {nextHash, systemDisk, systemHost, writeAtomically} from '../../../replication/index.ts';
import {addressOf, type ClusterConfig, withLowerCaseHost} from '../../model/configuration/cluster.ts';
import {
	encodeKnownReplicas,
	knownReplicasPath,
	requireKnownReplicas,
} from '../../model/configuration/known-replicas.ts';
import {encodeLogLine} from '../../model/state/log-lines.ts';
import {Members} from '../../model/state/members.ts';
import {
	cancelChange,
	isChangePending,
	noChange,
	type ReplicaListState,
	withLeaving,
} from '../../model/state/replica-list.ts';
import {endedSession, ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ReplicaPlace} from '../../model/state/types.ts';
import {createCluster} from '../../storage/directory/create-cluster.ts';
import {hasMarker, hasRun, hasStorage} from '../../storage/directory/local-storage.ts';
import {
	newChatLogPath,
	replicaIds,
	replicaPath,
	replicaPaths,
	unconfirmedMarkPath,
} from '../../storage/directory/paths.ts';
import {saveReadMarks} from '../../storage/directory/read-marks-file.ts';
import {refuseOtherVersion} from '../../storage/directory/replica-directory.ts';
import {type Extent, extentOf} from '../../storage/log/log-ends.ts';
import {addMark} from '../../storage/log/log-marks.ts';
import {type StateCache, writeStateCache} from '../../storage/log/state-cache.ts';
import {type CopiedChat, copyChat, refuseLinkedStorage} from './copy-chat.ts';
import {copyReadMarks} from './copy-read-marks.ts';
import {findGivenUp} from './given-up-names.ts';
import {keepRecent} from './keep-recent.ts';
import {fillNewDirectory} from './new-directory.ts';
import {encodeOrigin, originPath, readOrigin} from './origin.ts';

/** Log size above which progress is reported. Copying this much takes about a second. */
const longCopyBytes = 100_000_000;

export type RestoreOptions = {
	/** A chat.jsonl, a replica directory or a data directory. Its replicas may be running. */
	readonly source: string;
	/** The new cluster's data directory. Must be empty or not exist. */
	readonly dataDirectory: string;
	readonly cluster: Pick<ClusterConfig, 'replicas' | 'sessions'>;
	/** The TLS key that the new cluster inherits, in PEM format, so that members connect as before. */
	readonly privateKey?: string | undefined;
	/**
	 * Whether this is a backup, which stores the log once, and keeps the log's replica list regardless of
	 * `cluster`.
	 */
	readonly isBackup?: boolean;
	/** Whether to use the replicas in `cluster` even if the log names different ones. */
	readonly asConfigured?: boolean;
	/** Whether to leave out the unused invitations and links, including all read-only invitations. */
	readonly dropInvitations?: boolean;
	/**
	 * The replica that gets the log if the cluster spans several machines. Default: the one that is `replaced`,
	 * the one that has run in `source`, or else the first one.
	 */
	readonly id?: ReplicaId | undefined;
	/** Number of most recent messages to keep. Default: all. */
	readonly last?: number | undefined;
	/** The time in milliseconds before which messages are dropped. */
	readonly since?: number | undefined;
	/** Whether `since` may be later than every message. */
	readonly mayDropAll?: boolean;
	/**
	 * The data directory that the new cluster will take over, and whether it may get another replica than it
	 * has.
	 */
	readonly replaced?: {readonly data: string; readonly mayChangeId: boolean};
	readonly log: (line: string) => void;
	/** Called before the cluster is created in the directory `staging`. Throw to abort the restore. */
	readonly onCopied?: (found: FoundChat, staging: string) => void | Promise<void>;
	/**
	 * Returns whether a backup with this content may not be the current chat, which its restore will then
	 * report.
	 */
	readonly isUnconfirmed?: (found: FoundChat) => boolean;
};

export type FoundChat = Omit<CopiedChat, keyof StateCache | 'directories'> & {
	/** The position of the last message. */
	readonly messages: number;
	/** The hash of the whole log, which identifies the source by its content. */
	readonly hash: string;
	readonly extent: Extent;
	/** The replicas that the log names, if any. */
	readonly loggedReplicas: readonly ReplicaPlace[];
};

export type RestoredChat = FoundChat & {
	/** The messages that the new cluster has. */
	readonly kept: Extent;
	readonly replicas: readonly ReplicaPlace[];
	/** Whether `replicas` comes from the log rather than from cluster.json. */
	readonly areReplicasLogged: boolean;
	/** The replicas whose storage was created. The others receive the log and become voters when they start. */
	readonly founders: readonly ReplicaId[];
	readonly members: Members;
};

/**
 * Creates a new cluster from another cluster's chat, keeping everything but sessions. The new
 * cluster gets a new secret, so the replicas of the two clusters reject each other. It then behaves like a
 * freshly founded cluster: on one machine all replicas vote, and across machines one replica admits the
 * others.
 */
export async function restoreBackup(options: RestoreOptions): Promise<RestoredChat> {
	const {dataDirectory, source} = options;
	const inUse = () => directoryUsed(options);
	try {
		if (!options.isBackup) await refuseLinkedStorage(source);
		return await fillNewDirectory(dataDirectory, inUse, unfinished => restoreInto(unfinished, options));
	} catch (error) {
		throw await explainFailure(error, options);
	}
}

/**
 * Converts an error to a UserError that names its file. If the source is unreadable, it says how to do
 * without that.
 */
async function explainFailure(error: unknown, {source, dataDirectory}: RestoreOptions): Promise<UserError> {
	// A call on an open file may report no path. The source is only read.
	const {syscall = 'read', path = syscall === 'read' ? source : dataDirectory} = detailsOf(error);
	const failure = toUserError(path, error);
	const isIn = (directory: string) => `${resolve(path)}/`.startsWith(`${resolve(directory)}/`);
	if (!isDiskError(error) || !isIn(source) || isIn(dataDirectory)) return failure;

	const replicas = (await replicaIds(systemDisk, source).catch(() => [])).map(id => replicaPath(source, id));
	const damaged = replicas.find(isIn);
	const advice =
		damaged !== undefined && replicas.length > 1
			? `do without that replica: stop the replicas if they run, rename ${damaged} to ${damaged}.damaged, and try again`
			: "use another copy of the chat, such as a backup or another machine's replica";
	return new UserError(failure.problem, failure.exitCode, {
		cause: error,
		advice: `check the disk, or ${advice}`,
	});
}

async function restoreInto(data: string, options: RestoreOptions): Promise<RestoredChat> {
	const {source, cluster, last = Number.POSITIVE_INFINITY, since = 0, log} = options;
	const {sessions} = cluster;
	const to = newChatLogPath(data);
	if (options.isBackup) await refuseOtherVersion(source);
	const {state, marks, directories, ...rest} = await copyChat({source, to, sessions, log});
	const {end} = state;
	const [extent, loggedReplicas] = [await extentOf(to), state.replicas.places];
	const found = {...rest, messages: end.position, hash: end.hash, extent, loggedReplicas};
	if (extent.last && extent.last.at < since && !options.mayDropAll)
		throw new UsageError(
			`--since would drop all ${countOf(extent.count, 'message')} of ${source}, the last of which is from ${localTime(extent.last.at)}; nothing was changed: correct the date, or add --force`,
		);
	await options.onCopied?.(found, data);
	if (!options.isBackup) await writeOrigin(data, found, options);
	const known = state.members.names.givenUp;
	const givenUp = known || options.isBackup ? known : await findGivenUp(to, state, sessions);
	const list = chooseReplicaList(state, end.slot + 1, options);
	const stored = list.slot > 0 ? list : findSizedList(options);
	const replicas = stored?.places ?? cluster.replicas;
	const founders = chooseFounders(replicas, options);
	const invitations = state.members.invitations.filter(each => each.usedBy || !options.dropInvitations);
	const isShortened = last < end.position || since > 0;
	if (isShortened && end.bytes > longCopyBytes) log('dropping older messages');
	const kept = isShortened
		? await keepRecent({after: end.position - last, since}, to, state, sessions)
		: {end, marks, contacts: []};
	const dropped = kept.contacts.length > 0 && {droppedContacts: kept.contacts};
	const names = {...state.members.names, ...(givenUp && {givenUp}), ...dropped};
	const keptExtent = isShortened ? await extentOf(to) : extent;
	const members = {...state.members, invitations, names};
	const copy = {state: {...state, members, replicas: list, end: kept.end}, marks: kept.marks};
	await createReplicas(data, founders, to, await appendState(to, copy, sessions), options);
	const people = new Members(members);
	const first = keptExtent.first?.position ?? end.position + 1;
	const readMarks = await copyReadMarks(directories, {members: people, first, last: end.position}, log);
	if (readMarks.length > 0)
		for (const id of founders)
			await saveReadMarks(replicaPaths(replicaPath(data, id)).readMarks, readMarks, systemDisk);
	if (options.isUnconfirmed?.(found))
		await writeAtomically(unconfirmedMarkPath(replicaPath(data, founders[0]!)), '', systemDisk);
	if (stored) await writeAtomically(knownReplicasPath(data), encodeKnownReplicas(stored), systemDisk);
	const areReplicasLogged = list.slot > 0;
	return {...found, kept: keptExtent, replicas, areReplicasLogged, founders, members: people};
}

/** Returns the options that shape a restored chat, as on a command line, or undefined if there are none. */
export const optionsOf = ({last, since, asConfigured, dropInvitations}: RestoreOptions): string | undefined =>
	[
		last !== undefined && `--last ${last}`,
		since !== undefined && `--since ${new Date(since).toISOString()}`,
		asConfigured && '--as-configured',
		dropInvitations && '--drop-invitations',
	]
		.filter(Boolean)
		.join(' ') || undefined;

async function writeOrigin(data: string, found: FoundChat, options: RestoreOptions): Promise<void> {
	const {hash, messages, hasMajority, extent} = found;
	// The restore of a backup is meant to lose the later messages. That of a restored chat inherits its doubt.
	const isInDoubt = (await readOrigin(options.source)).lastPosition === messages;
	const mayLag = isInDoubt || (!hasMajority && (await hasRun(options.source)));
	const last = {position: messages, at: extent.last?.at ?? Date.now()};
	const origin = {hash, lastPosition: mayLag ? messages : undefined, last, options: optionsOf(options)};
	await writeAtomically(originPath(data), encodeOrigin(origin), systemDisk);
}

/**
 * Returns the replica list from the log, or an empty change if cluster.json should be used. That is the case
 * if the log names no replicas, if `asConfigured` is set, or if the chat is evidently moving to or from a
 * single machine: the lists share no address, and one of them has loopback addresses.
 */
function chooseReplicaList(
	{replicas: logged, configuration}: StateCache['state'],
	restoredAt: number,
	{cluster, isBackup, asConfigured}: RestoreOptions,
): ReplicaListState {
	const voters = configuration.voters.map(({id}) => id);
	// Discard an unfinished reconfiguration, because the machines that it adds may not exist.
	const cancelled = isChangePending(logged, voters) ? cancelChange(logged, voters, []) : undefined;
	const places = (cancelled ?? logged.places).filter(({isLeaving}) => !isLeaving).map(withLowerCaseHost);
	const configured = cluster.replicas.map(formatAddress);
	const isShared = places.some(place => configured.includes(formatAddress(place)));
	const isMoving = !isShared && [...places, ...cluster.replicas].some(({host}) => isLoopback(host));
	if (places.length === 0 || asConfigured || (isMoving && !isBackup)) return {...noChange, restoredAt};
	// Members follow this list after a restore, and only cluster.json knows of changed addresses. But if it
	// lists a replica's host under another id, it may have renumbered the others too.
	const isRenumbered = places.some(
		({id, host}) => !addressOf(cluster, id) && cluster.replicas.some(other => other.host === host),
	);
	const listed = places.map(place => withLeaving(addressOf(cluster, place.id) ?? place, false));
	const current = isRenumbered || isBackup ? places : listed;
	return {slot: restoredAt, places: current, nextId: logged.nextId, restoredAt};
}

/**
 * Returns the list that `--replicas N` stored in the source, if its first address is that of cluster.json.
 */
function findSizedList({source, cluster, asConfigured}: RestoreOptions): ReplicaListState | undefined {
	const list = asConfigured ? undefined : requireKnownReplicas(knownReplicasPath(source));
	const [first] = list?.slot === 0 ? list.places : [];
	return first && formatAddress(first) === formatAddress(cluster.replicas[0]!) ? list : undefined;
}

function chooseFounders(
	replicas: readonly ReplicaPlace[],
	{id, isBackup, asConfigured, source, replaced}: RestoreOptions,
): readonly ReplicaId[] {
	const ids = replicas.map(replica => replica.id);
	if (isBackup) return ids.slice(0, 1);
	if (replicas.every(({host}) => isLoopback(host))) return ids;
	const local = replaced && !asConfigured ? ids.filter(each => hasStorage(replaced.data, each)) : [];
	if (id === undefined) {
		// A data directory is restored on its own machine. A backup has no marker, since no replica has run in
		// it.
		const own = asConfigured ? undefined : ids.find(each => hasMarker(source, each));
		return [local[0] ?? own ?? ids[0]!];
	}

	if (!ids.includes(id))
		throw new UsageError(`--id: the restored cluster has no replica ${id}, only ${ids.join(', ')}`);
	if (replaced?.mayChangeId === false && local.length > 0 && !local.includes(id))
		throw new UsageError(
			`--id: ${replaced.data} has the storage of r${local[0]}, not of r${id}: leave out --id, or add --force if this is the machine of r${id}`,
		);
	return [id];
}

function directoryUsed({dataDirectory, isBackup}: RestoreOptions): UserError {
	if (isBackup) return new UsageError(`${dataDirectory} is not empty: choose a new name for the backup`);
	return new UsageError(
		`${dataDirectory} is in use: to set its chat aside, stop the replicas on every machine (this one last), and add --replace`,
	);
}

/**
 * Appends a state line to a copied chat.jsonl that ends all sessions, so that requests meant for the old
 * cluster are not applied by the new one. Resolves with the snapshot of the resulting log.
 */
async function appendState(path: string, {state, marks}: StateCache, sessions: number): Promise<StateCache> {
	const {end, ...content} = state;
	const next = {
		...content,
		sessions: content.sessions.map(({client, sequence}) => ({client, ...endedSession(sequence)})),
		// Treat all sessions as evicted: a client awaiting a result cannot know whether its message was copied.
		evictedThrough: end.slot,
		configuration: noVoters,
		// Rooms are rebuilt from the messages, so they are stored only if the log is empty.
		rooms: end.bytes > 0 ? [] : content.rooms,
	};
	const slot = end.slot + 1;
	const line = {position: end.position, slot, state: next};
	const text = encodeLogLine(line);
	await withRegularFile(path, 'append', async file => {
		await file.appendFile(text);
		await systemDisk.fsync(file.fd);
	});
	const chat = new ReplicatedState({sessions}, state);
	chat.replay([line], {
		...end,
		slot,
		bytes: end.bytes + Buffer.byteLength(text),
		hash: nextHash(end.hash, text),
	});
	const nextMarks = [...marks];
	addMark(nextMarks, Buffer.from(text), chat.end, end);
	return {state: chat.state(), marks: nextMarks};
}

/** Creates the secret and the replicas' storage. The last replica takes over the log file `copied`. */
async function createReplicas(
	data: string,
	ids: readonly ReplicaId[],
	copied: string,
	snapshot: StateCache,
	{privateKey, log}: RestoreOptions,
): Promise<void> {
	const start = snapshot.state.end;
	await createCluster(systemHost, data, ids, {start, privateKey});
	for (const id of ids) {
		const path = replicaPath(data, id);
		const chatLog = newChatLogPath(path);
		if (id === ids.at(-1)) await rename(copied, chatLog);
		else {
			if (start.bytes > longCopyBytes) log(`writing the log of r${id}`);
			await copyFile(copied, chatLog, constants.COPYFILE_FICLONE);
			await withRegularFile(chatLog, 'update', ({fd}) => systemDisk.fsync(fd));
		}

		// This also fsyncs the directory, which makes the log's directory entry durable.
		await writeStateCache(replicaPaths(path).snapshot, snapshot, systemDisk);
	}
}
