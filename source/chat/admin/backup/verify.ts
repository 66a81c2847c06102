import {join} from 'node:path';
import {TooNewError, UsageError} from '../../../common/errors.ts';
import {isLocked} from '../../../common/files/directory-lock.ts';
import {openRegular, pathExists} from '../../../common/files/regular-file.ts';
import {attempt, isMissing, toUserError} from '../../../common/system-errors.ts';
import type {ReplicaId, Slot} from '../../../consensus/index.ts';
import type {FileReader, LogPoint, RecoveredJournal} from '../../../replication/index.ts';
import {
	checkReplicaIdentity,
	JournalLengths,
	logStart,
	olderCopyError,
	readJournal,
	readJournalStart,
	readReplicaIdentity,
	readRunningJournal,
	readVerdict,
	systemDisk,
	systemHost,
	withReusedBuffer,
} from '../../../replication/index.ts';
import {explainError} from '../../model/advice.ts';
import {describeDamagedKey, intactKey} from '../../model/configuration/certificate.ts';
import {defaults} from '../../model/configuration/cluster.ts';
import {
	lostSecretAdvice,
	readSecretFile,
	type SecretLocation,
	secretPath,
} from '../../model/configuration/cluster-secret.ts';
import {clusterIdOf} from '../../model/protocol/authentication.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import type {Request} from '../../model/state/types.ts';
import {
	findChatLog,
	markerPath,
	replicaIds,
	replicaPath,
	replicaPaths,
} from '../../storage/directory/paths.ts';
import {refuseOtherVersion} from '../../storage/directory/replica-directory.ts';
import {readSlots, withRedactions} from '../../storage/log/log-file.ts';
import {firstDifference} from './first-difference.ts';
import {JournalValues} from './journal-values.ts';
import {LogReplay, type LogSummary, type ReplayedPrefix} from './log-replay.ts';
import {savedConfigPath} from './restore-config.ts';

export type Verification = {
	readonly ok: boolean;
	readonly diverged: boolean;
	readonly divergence: Divergence | null;
	/** Problems with the data directory that are not specific to one replica. */
	readonly problems: readonly string[];
	readonly replicas: readonly ReplicaVerification[];
};

/** The first position at which the chat logs of two replicas differ. */
type Divergence = {readonly position: number; readonly replicas: readonly [ReplicaId, ReplicaId]};

export type ReplicaVerification = {
	readonly id: ReplicaId;
	readonly ok: boolean;
	/** The problems found, one line each, naming the file and position. */
	readonly problems: readonly string[];
	/** Whether a process holds the directory's lock. Its writes in progress may look torn. */
	readonly isRunning: boolean;
	readonly journal: {
		/** The slot after which the journal starts. Earlier slots are in the chat log. */
		readonly startSlot: Slot;
		readonly entries: number;
		/** Number of journal records, each of which holds a group of entries. */
		readonly groups: number;
		readonly bytes: number;
		/** The location of a write torn by a crash. The next start discards it; nothing acknowledged is lost. */
		readonly tornAt: {readonly path: string; readonly offset: number} | null;
	} | null;
	readonly log: LogSummary | null;
};

/**
 * Checks all files in a data directory without modifying them. `sessions` is the limit from cluster.json.
 * Rejects with a UserError if no replica has ever run there, or if another version wrote the files.
 */
export async function verifyStorage(
	data: string,
	sessions: number = defaults.sessions,
	secretFile?: string,
): Promise<Verification> {
	// Include replicas whose directory is gone but whose `.used` marker remains.
	const ids = await replicaIds(systemDisk, data, '.used').catch((error: unknown) => {
		throw toUserError(data, error);
	});
	await refuseOtherVersion(data);
	const found = ids.filter(id => attempt(() => pathExists(replicaPath(data, id))));
	const {clusterId, problems} = await readClusterFiles({data, secretFile}, ids);
	for (const id of ids.filter(id => !found.includes(id)))
		problems.push(`${replicaPath(data, id)} is missing, so the storage of replica ${id} is lost`);
	if (found.length === 0 && problems.length === 0)
		throw new UsageError(`${data}: no replica has run here; specify the directory with --data`);

	const inspections: ReplicaInspection[] = [];
	const shared: SharedWork = {values: new JournalValues(), reader: withReusedBuffer(systemDisk)};
	for (const id of await byCheckpoint(data, found, shared.reader))
		inspections.push(await inspectReplica(data, id, clusterId, sessions, shared));
	inspections.sort((one, other) => one.verification.id - other.verification.id);
	const replicas = inspections.map(({verification}) => verification);
	problems.push(...findOlderCopies(data, inspections));
	const divergence = await findDivergence(data, inspections);
	const ok = problems.length === 0 && divergence === null && replicas.every(replica => replica.ok);
	return {ok, diverged: divergence !== null, divergence, problems, replicas};
}

/** The work that the inspections share: the buffers for a journal, and the latest replay of a log. */
type SharedWork = {readonly values: JournalValues; readonly reader: FileReader; replayed?: ReplayedPrefix};

/** Sorts replicas by their checkpoints, so that the replay of each log can resume from the previous one. */
async function byCheckpoint(
	data: string,
	ids: readonly ReplicaId[],
	reader: FileReader,
): Promise<ReplicaId[]> {
	const slots = new Map<ReplicaId, Slot>();
	for (const id of ids) {
		// The inspection reports a journal that cannot be read.
		const start = await readJournalStart(reader, join(replicaPath(data, id), 'journal')).catch(
			() => logStart,
		);
		slots.set(id, start.slot);
	}

	return ids.toSorted((one, other) => slots.get(one)! - slots.get(other)!);
}

async function readClusterFiles(location: SecretLocation, ids: readonly ReplicaId[]) {
	const problems: string[] = [];
	const clusterId = await collectProblem(problems, location.data, async () => {
		const file = await readSecretFile(location);
		if (!file && ids.length > 0)
			problems.push(
				`${secretPath(location)} is missing, and no replica starts without it: ${lostSecretAdvice}`,
			);
		if (file && !intactKey(file)) {
			const {data} = location;
			const isBackup = pathExists(savedConfigPath(data)) && !ids.some(id => pathExists(markerPath(data, id)));
			const advice = 'make a new backup; `restore` can still rescue the messages of this one';
			problems.push(describeDamagedKey(location, isBackup ? advice : undefined));
		}

		return file && clusterIdOf(file.secret);
	});
	return {clusterId, problems};
}

type ReplicaInspection = {
	readonly verification: ReplicaVerification;
	/**
	 * The storage's identity and length, to compare with the peers' records. Undefined if unreadable or in use.
	 */
	readonly storage: {readonly storageId: string; readonly durableRecords: number} | undefined;
	readonly journalLengths: JournalLengths | undefined;
	/** Points that the chat log is known to pass through, oldest first. */
	readonly checkpoints: readonly LogPoint[];
};

/**
 * Inspects a replica's files, and again if it has started or stopped meanwhile, since a long log takes
 * minutes.
 */
async function inspectReplica(
	data: string,
	id: ReplicaId,
	clusterId: string | undefined,
	sessions: number,
	shared: SharedWork,
): Promise<ReplicaInspection> {
	const {values, reader} = shared;
	const path = replicaPath(data, id);
	const problems: string[] = [];
	const isRunning = await isLocked(path).catch((error: unknown) => {
		// A planted lock is refused, whereas an unreadable one is only this replica's problem.
		if (error instanceof UsageError) throw error;
		problems.push(explainError(toUserError(path, error)));
		return false;
	});
	const identity = await collectProblem(problems, path, async () => {
		const found = await readReplicaIdentity(path, systemDisk);
		checkReplicaIdentity(path, found, {...found, id, cluster: clusterId ?? found.cluster});
		return found;
	});
	const divergence = await collectProblem(problems, path, () => readVerdict(systemDisk, path, 'diverged'));
	if (divergence)
		problems.push(
			`${path} diverged from the other replicas after slot ${divergence.slot}, and must be replaced`,
		);
	const onProblem = {onError: () => {}, log: (line: string) => problems.push(line)};
	const journalLengths = await collectProblem(problems, path, () =>
		JournalLengths.open({host: systemHost, path: replicaPaths(path).journalLengths, ...onProblem}),
	);
	const journal = await collectProblem(problems, path, async () => {
		values.clear();
		const read = isRunning ? readRunningJournal<Request> : readJournal<Request>;
		const found = await read(reader, chatValues, join(path, 'journal'), values.add, journalLengths?.own);
		return {...found, values};
	});
	const chatLog = await collectProblem(problems, path, async () =>
		readChatLog(await findChatLog(path), journal, sessions, shared, problems),
	);
	if ((await isLocked(path).catch(() => isRunning)) !== isRunning)
		return inspectReplica(data, id, clusterId, sessions, shared);
	const verification = {
		id,
		ok: problems.length === 0,
		problems,
		isRunning,
		journal: journal ? journalSummary(journal) : null,
		log: chatLog?.summary ?? null,
	};
	const durableRecords = journal?.lastRecord.number;
	const storage =
		identity && durableRecords !== undefined && !isRunning ? {...identity, durableRecords} : undefined;
	return {verification, storage, journalLengths, checkpoints: chatLog?.checkpoints ?? []};
}

/**
 * Finds storage that was rolled back to an older copy. It looks intact, so only the peers' records reveal it.
 */
const findOlderCopies = (data: string, inspections: readonly ReplicaInspection[]): string[] =>
	inspections.flatMap(({verification: {id}, storage}) =>
		inspections.flatMap(({verification: {id: peer}, journalLengths}) =>
			!storage || journalLengths?.isCurrent(storage) !== false
				? []
				: explainError(olderCopyError(replicaPath(data, id), id, peer), id),
		),
	);

const journalSummary = (journal: RecoveredJournal): ReplicaVerification['journal'] => ({
	startSlot: journal.start.slot,
	entries: journal.entryCount,
	groups: journal.recordCount,
	bytes: journal.bytesSinceRotation,
	tornAt: journal.tornAt ?? null,
});

/**
 * Replays a chat.jsonl as a replica without a snapshot would, and compares it with the journal's decisions.
 * Either may be ahead of the other: the chat log is not fsynced after every slot, and decisions are journaled
 * lazily.
 */
async function readChatLog(
	path: string,
	journal: (RecoveredJournal & {readonly values: JournalValues}) | undefined,
	sessions: number,
	shared: SharedWork,
	problems: string[],
): Promise<{readonly summary: LogSummary; readonly checkpoints: readonly LogPoint[]} | null> {
	const checkpoint = journal?.start ?? logStart;
	const file = await openRegular(path).catch((error: unknown) => {
		if (!isMissing(error) || checkpoint.bytes > 0) throw error;
	});
	if (!file) return null;
	const log = withRedactions(file, path);
	const readToCheckpoint = () => readSlots(path, log, logStart, checkpoint, log.redacted);
	const replay = new LogReplay(path, log, sessions);
	let checkpoints: readonly LogPoint[] = [];
	try {
		shared.replayed = await replay.replayTo(checkpoint, shared.replayed);
		checkpoints = shared.replayed.checkpoints;
		const {size} = await file.stat();
		const wrongAt = await replay.replayUntilDamage(checkpoint, size, journal?.values);
		if (wrongAt !== undefined)
			problems.push(
				`${path}: damaged after byte ${wrongAt}; it will be rebuilt from the journal at the next start`,
			);
	} catch (error) {
		// A flipped bit can raise a version too, but then the hash chain breaks.
		const cause = error instanceof TooNewError ? await findDamage(readToCheckpoint()) : error;
		if (cause === undefined) throw error;
		// The advice is meant for a starting replica.
		problems.push(toUserError(path, cause).problem);
	} finally {
		await file.close();
	}

	return {summary: replay.summarize(), checkpoints};
}

/** Reads all slots, and resolves with the error that this causes, if any. */
async function findDamage(slots: ReturnType<typeof readSlots>): Promise<unknown> {
	try {
		for await (const _ of slots);
		return undefined;
	} catch (error) {
		return error;
	}
}

/** Checks that every chat log is a prefix of the longest one. Returns the earliest divergence, or null. */
async function findDivergence(
	data: string,
	inspections: readonly ReplicaInspection[],
): Promise<Divergence | null> {
	const logs = inspections.flatMap(({verification: {id, log}, checkpoints}) =>
		log && log.bytes > 0 ? [{id, bytes: log.bytes, checkpoints}] : [],
	);
	if (logs.length === 0) return null;
	const longest = logs.reduce((a, b) => (b.bytes > a.bytes ? b : a));
	const extent = async (id: ReplicaId, bytes: number) => ({
		path: await findChatLog(replicaPath(data, id)),
		bytes,
	});
	let first: Divergence | null = null;
	for (const {id, bytes, checkpoints} of logs) {
		if (id === longest.id) continue;
		const common = checkpoints.findLast(({hash}) => longest.checkpoints.some(each => each.hash === hash));
		const position = await firstDifference(
			await extent(longest.id, longest.bytes),
			await extent(id, bytes),
			common,
		);
		if (position !== undefined && (first === null || position < first.position))
			first = {position, replicas: [longest.id, id]};
	}
	return first;
}

/** Adds a step's damage to `problems` instead of throwing it, so that later steps still run. */
async function collectProblem<Result>(
	problems: string[],
	path: string,
	step: () => Promise<Result>,
): Promise<Result | undefined> {
	try {
		return await step();
	} catch (error) {
		if (error instanceof TooNewError) throw error;
		problems.push(explainError(toUserError(path, error)));
		return undefined;
	}
}
