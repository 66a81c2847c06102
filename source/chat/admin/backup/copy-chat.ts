import {type FileHandle, realpath, stat} from 'node:fs/promises';
import {dirname, resolve} from 'node:path';
import {messageOf, StorageError, UsageError} from '../../../common/errors.ts';
import {
	isPresent,
	isSymbolicLink,
	openRegular,
	pathExists,
	withRegularFile,
} from '../../../common/files/regular-file.ts';
import {isSystemError, unlessMissing} from '../../../common/system-errors.ts';
import {countOf} from '../../../common/text/count-of.ts';
import {type Configuration, majorityOf, type ReplicaId, type Slot} from '../../../consensus/index.ts';
import {programName} from '../../../program/program-name.ts';
import type {LogPoint, ReplicaIdentity} from '../../../replication/index.ts';
import {
	JournalLengths,
	logStart,
	nextHash,
	readAt,
	readReplicaIdentity,
	readRunningJournal,
	systemDisk,
	systemHost,
	verdictPath,
	withReusedBuffer,
	writeAll,
} from '../../../replication/index.ts';
import {chatValues} from '../../model/protocol/value-codec.ts';
import {decodeLogLines, findLogVersion} from '../../model/state/log-lines.ts';
import {oldestLogVersion} from '../../model/state/log-version.ts';
import {LogWalk, positionKey} from '../../model/state/log-walk.ts';
import {findText, withoutTexts} from '../../model/state/redaction.ts';
import type {StateSnapshot} from '../../model/state/replicated-state.ts';
import {
	findChatLog,
	replicaIds,
	replicaPath,
	replicaPaths,
	unconfirmedMarkPath,
} from '../../storage/directory/paths.ts';
import {refuseOtherFormat} from '../../storage/directory/replica-directory.ts';
import {logProgress, refuseNewerVersion, walkFile, walkPath} from '../../storage/log/log-file.ts';
import {addMark} from '../../storage/log/log-marks.ts';
import {readStateCache, type StateCache} from '../../storage/log/state-cache.ts';
import {JournalValues} from './journal-values.ts';
import {appendLastSlots, type LogTail} from './last-slots.ts';
import {type DecodedSlot, LogCopy} from './log-copy.ts';

type CopyOptions = {
	/** A chat.jsonl, a replica directory or a data directory. Its replicas may be running. */
	readonly source: string;
	/** Path of the chat.jsonl to write. */
	readonly to: string;
	readonly sessions: number;
	readonly log: (line: string) => void;
};

/** The result of `copyChat`, including the replicated state after the last copied slot. */
export type CopiedChat = StateCache & {
	/** The directories of the replicas that were read. */
	readonly directories: readonly string[];
	/** Reasons why the copy is incomplete, one sentence each; empty if it is complete. */
	readonly gaps: readonly string[];
	/**
	 * Whether the source has damage that could not be repaired from its other files. An unreadable directory
	 * counts if the others are no majority, although it adds nothing to `gaps`: a running cluster may yet
	 * confirm the copy.
	 */
	readonly isDamaged: boolean;
	/** Whether the source is a backup that may have been out of date when it was made. */
	readonly isUnconfirmedBackup: boolean;
	/** Whether the source has the journals of a majority of the voters, for every slot after `decidedSlot`. */
	readonly hasMajority: boolean;
	/**
	 * The voters missing from the source, which may have newer messages. Empty if the source holds a majority.
	 */
	readonly absentReplicas: readonly ReplicaId[];
	/**
	 * The last slot that is known to be decided. Without a majority, later ones may differ from the cluster's.
	 */
	readonly decidedSlot: Slot;
	/** Returns the log hash after one of the last slots, as a replica with the same slots would report it. */
	readonly hashAt: (slot: Slot) => string | undefined;
};

/** A replica's files in the source. The replica may be running. */
type StoredReplica = {
	readonly chatLog: string;
	readonly identity?: ReplicaIdentity;
	/** The log point at which the journal starts; undefined if the journal is missing or unreadable. */
	readonly start?: LogPoint;
	/** Whether the storage is stale: other replicas have seen records that are not in its journal. */
	readonly isOlderCopy?: boolean;
};

type Attempt = {
	readonly copy: LogCopy;
	readonly damage: string | undefined;
	/** The log version that has ended the copy, or 0. */
	readonly neededVersion: number;
};

/**
 * Copies a chat's log from the source's logs and journals. If the source holds a majority of the voters, the
 * copy includes every message acknowledged before the call. Rejects with a UserError if the source is
 * unusable.
 */
export async function copyChat(options: CopyOptions): Promise<CopiedChat> {
	const {source, to, log} = options;
	const {paths, hasUnreadable} = await findChatLogs(source, log);
	const {chatLogs, gaps} = withoutDiverged(paths, log);
	await refuseEarlierVersion(source, chatLogs);
	const values = new JournalValues();
	const replicas = await readReplicas(chatLogs, values, options);
	const identities = replicas.flatMap(({identity}) => identity ?? []);
	if (new Set(identities.map(({cluster}) => cluster)).size > 1)
		throw new UsageError(
			`${source} contains replicas of several clusters: specify the directory of one replica`,
		);
	const file = await openRegular(to, 'append');
	try {
		const starts = replicas.flatMap(({start}) => start ?? []);
		const known = starts.reduce((one, other) => (other.slot > one.slot ? other : one), logStart);
		const {copy, damage, neededVersion} = await copyBest(replicas, values, known, new Output(file), options);
		refuseNewerVersion(source, neededVersion);
		const state = copy.chat.state();
		const {position, slot} = state.end;
		if (damage !== undefined) gaps.push(damage);
		if (known.position > position)
			gaps.push(
				`at least ${countOf(known.position - position, 'message')} after message ${position} are lost`,
			);
		else if (known.slot > slot)
			gaps.push(`the slots after slot ${slot} are lost, and may have held revocations or redactions`);
		const minorities = copy.openConfigurations
			.map(({voters}) => findVoters(replicas, voters))
			.filter(({isMajority}) => !isMajority);
		if (minorities.some(({unreadable}) => unreadable.length > 0))
			gaps.push('journals are damaged, so the last messages may be missing or different');
		const isDamaged = gaps.length > 0 || (hasUnreadable && minorities.length > 0);
		// A running replica may have overwritten a text whose deletion follows the end of the copy.
		const hasBlanks =
			state.references.erased.length > 0 ||
			chatLogs.some(each => isPresent(replicaPaths(dirname(each)).redactions));
		const log = hasBlanks ? await redactCopy(to, state) : copy;
		return {
			state: {...state, end: log.end},
			marks: log.marks,
			directories: chatLogs.map(each => dirname(each)),
			gaps,
			isDamaged,
			isUnconfirmedBackup: chatLogs.some(each => isPresent(unconfirmedMarkPath(dirname(each)))),
			hasMajority: minorities.length === 0,
			absentReplicas: [...new Set(minorities.flatMap(({absent}) => absent))],
			decidedSlot: copy.decidedSlot,
			hashAt: each => copy.chat.hashAt(each),
		};
	} finally {
		await systemDisk.fsync(file.fd);
		await file.close();
	}
}

/** Erases the redacted texts that journals have brought into the copy, and recomputes the hash chain. */
async function redactCopy(path: string, {end: {bytes}, references}: StateSnapshot) {
	const erased = new Set(references.erased);
	return withRegularFile(path, 'update', async file => {
		let end = logStart;
		const marks = [end];
		for await (const slots of walkFile(new LogWalk(logStart), file, bytes)) {
			for (const slot of slots) {
				let {lines} = slot;
				for (let position = end.position + 1; position <= slot.end.position; position++) {
					const text = erased.has(position) && findText(lines, end.bytes, position);
					if (text) lines = withoutTexts(lines, end.bytes, {texts: [text]});
				}

				if (lines !== slot.lines) await writeAll(systemDisk, file.fd, lines, end.bytes);
				const start = end;
				end = {...slot.end, hash: nextHash(end.hash, lines)};
				addMark(marks, lines, end, start);
			}
		}

		return {end, marks};
	});
}

/**
 * Rejects with a UserError if a replica's directory or journal in the source is a symbolic link. `copyChat`
 * follows those, because a journal may lie on another disk, but in a foreign backup they may lead to any of
 * the user's chats.
 */
export async function refuseLinkedStorage(source: string): Promise<void> {
	const directories = (await findChatLogs(source)).paths.map(chatLog => dirname(chatLog));
	const paths = directories.flatMap(directory => [directory, replicaPaths(directory).journal]);
	const link = paths.find(path => resolve(path) !== resolve(source) && isSymbolicLink(path));
	if (link !== undefined)
		throw new UsageError(
			`${link} is a symbolic link, which could lead to another chat: if you made it yourself, run \`${programName} backup NAME\` with that chat's --data and --config, and restore NAME, or replace the link with a copy of its target; otherwise ask for a backup without links`,
		);
}

/**
 * Returns the path of each replica's chat.jsonl in the source. The file itself may be missing. A replica
 * whose directory cannot be examined counts as down: it is left out, and `log` is told so.
 */
async function findChatLogs(
	source: string,
	log: CopyOptions['log'] = () => {},
): Promise<{readonly paths: readonly string[]; readonly hasUnreadable: boolean}> {
	const status = await unlessMissing(stat(source));
	if (!status) throw new UsageError(`${source}: no such file or directory`);
	if (!status.isDirectory()) {
		// Follow a symlink that the user passed explicitly.
		const chatLog = await realpath(source);
		const start = await withRegularFile(chatLog, 'read', file => readAt(file, 0, positionKey.length));
		// A journal can make up for a damaged or empty log.
		if (!start.equals(positionKey) && !isPresent(replicaPaths(dirname(chatLog)).journal))
			throw new UsageError(
				`${source} does not begin like a chat.jsonl: specify a backup, the DATA directory of a cluster, or a chat.jsonl`,
			);
		return {paths: [chatLog], hasUnreadable: false};
	}

	const directories = [source, ...(await replicaIds(systemDisk, source)).map(id => replicaPath(source, id))];
	const paths: string[] = [];
	const failures = new Map<string, unknown>();
	for (const directory of directories) {
		try {
			const chatLog = await findChatLog(directory);
			if (pathExists(chatLog) || pathExists(replicaPaths(directory).journal)) paths.push(chatLog);
		} catch (error) {
			if (!isSystemError(error)) throw error;
			failures.set(directory, error);
		}
	}

	if (paths.length === 0 && failures.size > 0) throw failures.values().next().value;
	for (const [directory, error] of failures)
		log(`${directory} cannot be read (${messageOf(error)}), and is ignored`);
	if (paths.length === 0)
		throw new UsageError(
			`${source} has no chat.jsonl: specify the DATA directory of a cluster, or a chat.jsonl`,
		);
	return {paths, hasUnreadable: failures.size > 0};
}

/**
 * Rejects with a StorageError if the chat predates `oldestLogVersion`, since replaying it would change its
 * meaning.
 */
async function refuseEarlierVersion(source: string, chatLogs: readonly string[]): Promise<void> {
	const version = Math.max(...(await Promise.all(chatLogs.map(readFirstVersion))));
	// After a crash, the logs may be empty.
	if (version === 0) for (const chatLog of chatLogs) await refuseOtherFormat(dirname(chatLog));
	else if (version < oldestLogVersion)
		throw new StorageError('otherVersion', `${source} was written by an earlier version of this program`);
}

/** Returns the first log version that a chat.jsonl names, or 0 if it names none. */
async function readFirstVersion(chatLog: string): Promise<number> {
	for await (const slots of walkPath(new LogWalk(logStart), chatLog))
		for (const {lines} of slots) {
			const version = findLogVersion(lines.toString());
			if (version > 0) return version;
		}

	return 0;
}

/**
 * Leaves out the replicas that have diverged, whose logs, snapshots and journals may all be wrong. If there
 * are no others, one of them is better than nothing, but the copy counts as damaged.
 */
function withoutDiverged(all: readonly string[], log: CopyOptions['log']) {
	const sound = all.filter(each => !isPresent(verdictPath(dirname(each), 'diverged')));
	const chatLogs = sound.length > 0 ? sound : all.slice(0, 1);
	const describe = (chatLog: string) => `${dirname(chatLog)} has diverged from the other replicas`;
	for (const each of all) if (!chatLogs.includes(each)) log(`${describe(each)}, and is ignored`);
	const gaps = sound.length > 0 ? [] : [`${describe(all[0]!)}, so its messages may be wrong`];
	return {chatLogs, gaps};
}

async function readReplicas(
	chatLogs: readonly string[],
	values: JournalValues,
	{log}: CopyOptions,
): Promise<readonly StoredReplica[]> {
	const onProblem = {onError: () => {}, log: () => {}};
	const pathsOf = (chatLog: string) => replicaPaths(dirname(chatLog));
	// Read the recorded lengths before the journals, which keep growing while the replicas run.
	const lengths = await Promise.all(
		chatLogs.map(each =>
			JournalLengths.open({host: systemHost, path: pathsOf(each).journalLengths, ...onProblem}),
		),
	);
	const reader = withReusedBuffer(systemDisk);
	const replicas: StoredReplica[] = [];
	for (const [index, chatLog] of chatLogs.entries()) {
		const directory = dirname(chatLog);
		const {journal: path} = pathsOf(chatLog);
		let identity: ReplicaIdentity | undefined;
		try {
			if (!pathExists(path)) replicas.push({chatLog});
			else {
				identity = await readReplicaIdentity(directory, systemDisk);
				const known = lengths[index]!.own;
				const {start, lastRecord} = await readRunningJournal(reader, chatValues, path, values.add, known);
				const claim = {...identity, durableRecords: lastRecord.number};
				const isOlderCopy = !lengths.every(each => each.isCurrent(claim));
				replicas.push({chatLog, identity, start, isOlderCopy});
			}
		} catch (error) {
			if (!(error instanceof StorageError) || error.kind !== 'lost') throw error;
			log(`${directory}: its journal is damaged; run \`${programName} verify\` for details`);
			replicas.push({chatLog, ...(identity && {identity})});
		}
	}

	return replicas;
}

/**
 * Finds the voters whose storage is not in the source, those whose journals cannot be read, and whether the
 * others are a majority. An empty log names no voters, and so has no majority.
 */
function findVoters(replicas: readonly StoredReplica[], voters: Configuration['voters']) {
	const absent: ReplicaId[] = [];
	const unreadable: ReplicaId[] = [];
	for (const {id, storageId} of voters) {
		const replica = replicas.find(({identity}) => identity?.storageId === storageId);
		if (!replica || replica.isOlderCopy) absent.push(id);
		else if (!replica.start) unreadable.push(id);
	}

	const present = voters.length - absent.length - unreadable.length;
	return {absent, unreadable, isMajority: present >= majorityOf(voters.length)};
}

/**
 * Starts from each replica's log in turn. Returns the first complete, undamaged copy, or else the longest.
 */
async function copyBest(
	replicas: readonly StoredReplica[],
	values: JournalValues,
	known: LogPoint,
	output: Output,
	options: CopyOptions,
): Promise<Attempt> {
	const copyFrom = (index: number) =>
		copyLogs([...replicas.slice(index), ...replicas.slice(0, index)], values, output, options);
	let best = 0;
	let longest = -1;
	for (const index of replicas.keys()) {
		const attempt = await copyFrom(index);
		const {slot, position} = attempt.copy.end;
		if (attempt.damage === undefined && slot >= known.slot && position >= known.position) return attempt;
		if (position <= longest) continue;
		longest = position;
		best = index;
	}

	return copyFrom(best);
}

/**
 * Copies the first replica's log. All replicas have identical logs, so where one is damaged or ends, the copy
 * continues from the next log, and finally from the journals.
 */
async function copyLogs(
	replicas: readonly StoredReplica[],
	values: JournalValues,
	output: Output,
	options: CopyOptions,
): Promise<Attempt> {
	const {sessions, log} = options;
	const checkpoints = new Map(replicas.flatMap(({start}) => (start ? [[start.slot, start.hash]] : [])));
	await output.clear();
	const snapshot = await copyToSnapshot(replicas[0]!.chatLog, checkpoints, output, log);
	if (!snapshot) await output.clear();
	const copy = new LogCopy({sessions, checkpoints, output}, snapshot);

	const tails: LogTail[] = [];
	const damages: LogDamage[] = [];
	/** The log that was being read when the copy first contradicted a checkpoint. */
	let wrongLog: string | undefined;
	// Make two passes, since an earlier log may be intact where a later one is damaged.
	for (const replica of replicas.length > 1 ? [...replicas, ...replicas] : replicas) {
		const {tail, damage} = await copyWholeSlots(replica, copy, values, output, log);
		if (tail) tails.push(tail);
		if (copy.mismatch) wrongLog ??= replica.chatLog;
		if (!damage) continue;
		if (!damages.some(({problem}) => problem === damage.problem)) log(damage.problem);
		damages.push(damage);
	}

	const contestedSlot = appendLastSlots(copy, tails, values);
	await output.write();
	const wrongHash =
		copy.mismatch && `${wrongLog ?? 'the log'} is damaged before byte ${copy.mismatch.bytes}: hash mismatch`;
	if (wrongHash) log(wrongHash);
	const unrepaired = damages.filter(({afterSlot}) => afterSlot >= copy.end.slot);
	return {
		copy,
		damage:
			wrongHash ??
			findContradiction(contestedSlot, copy, replicas) ??
			unrepaired.find(({isInJournal}) => !isInJournal)?.problem,
		neededVersion: Math.max(0, ...unrepaired.map(({version}) => version ?? 0)),
	};
}

/**
 * Describes the damage if a log has overruled the highest vote of a majority that still has all its votes for
 * that slot, because that vote is the chosen value (rule R4).
 */
function findContradiction(
	slot: Slot | undefined,
	copy: LogCopy,
	replicas: readonly StoredReplica[],
): string | undefined {
	if (slot === undefined || slot <= copy.decidedSlot) return undefined;
	const witnesses = replicas.filter(({start}) => start && start.slot < slot);
	const {isMajority} = findVoters(witnesses, copy.openConfigurations[0]!.voters);
	return isMajority ? `slot ${slot} of the log contradicts the journals of a majority` : undefined;
}

/** A place beyond which a log cannot be read. */
type LogDamage = {
	readonly problem: string;
	readonly afterSlot: Slot;
	/**
	 * Whether it lies past the start of the replica's journal, where a crash can cause it and no vote is lost.
	 */
	readonly isInJournal: boolean;
	/** The log version that an unreadable slot names. */
	readonly version?: number;
};

/**
 * Continues the copy with the slots of a log that are followed by another, and therefore whole. Resolves with
 * its last slot and its damage, if any. The journals' decisions take precedence, and a log that contradicts
 * one ends there.
 */
async function copyWholeSlots(
	{chatLog, start}: StoredReplica,
	copy: LogCopy,
	values: JournalValues,
	output: Output,
	log: CopyOptions['log'],
): Promise<{readonly tail?: LogTail | undefined; readonly damage?: LogDamage}> {
	const isInJournal = (byte: number) => start !== undefined && byte >= start.bytes;
	const walk = new LogWalk(copy.end);
	let tail: DecodedSlot | undefined;
	let previous = copy.end;
	const endAt = (damagedAt: number | undefined) => {
		const found = {tail: tail && {...tail, redacted: walk.redacted}};
		if (damagedAt === undefined) return found;
		const problem = `${chatLog} is damaged at byte ${damagedAt}`;
		return {...found, damage: {problem, afterSlot: previous.slot, isInJournal: isInJournal(damagedAt)}};
	};
	for await (const slots of readLog(chatLog, walk, log)) {
		for (const {end, lines} of slots) {
			// Only `--last` omits slots, and no journal has those, so this slot number is damaged.
			if (end.slot > previous.slot + 1 && (values.latest(previous.slot) || values.latest(previous.slot + 1)))
				return endAt(previous.bytes);
			if (tail) copy.appendLines(tail, 'decided');
			tail = undefined;
			if (copy.end.hash !== previous.hash) return {};
			previous = end;
			copy.appendDecisions(values, end.slot);
			if (copy.end.slot === end.slot) continue;
			if (copy.end.bytes + lines.length !== end.bytes) return {};
			const decoded = decodeLogLines(lines.toString());
			if (!decoded) {
				const problem = `slot ${end.slot} has a line that this version cannot read`;
				const version = findLogVersion(lines.toString());
				return {
					damage: {problem, afterSlot: copy.end.slot, isInJournal: isInJournal(copy.end.bytes), version},
				};
			}

			tail = {end, lines, decoded};
		}

		await output.write();
		// The next read reuses the buffer.
		tail &&= {...tail, lines: Buffer.from(tail.lines)};
	}

	return endAt(walk.damagedAt);
}

/**
 * Copies a log up to its replica's snapshot, so that only the remainder needs replaying. Returns undefined if
 * there is no snapshot or the log does not match it.
 */
async function copyToSnapshot(
	chatLog: string,
	hashes: ReadonlyMap<Slot, string>,
	output: Output,
	log: CopyOptions['log'],
): Promise<StateCache | undefined> {
	const {snapshot} = replicaPaths(dirname(chatLog));
	const cache = await readStateCache(snapshot, systemDisk);
	if (!cache) return undefined;
	const {state} = cache;
	const walk = new LogWalk(logStart);
	for await (const slots of readLog(chatLog, walk, log, state.end.bytes)) {
		if (slots.some(({end: {slot, hash}}) => (hashes.get(slot) ?? hash) !== hash)) return undefined;
		for (const {lines} of slots) output.add(lines);
		await output.write();
	}

	return walk.end.hash === state.end.hash ? cache : undefined;
}

/** A buffered file writer that reuses a single buffer. */
class Output {
	readonly #file: FileHandle;
	#memory = Buffer.allocUnsafeSlow(1 << 20);
	#length = 0;

	constructor(file: FileHandle) {
		this.#file = file;
	}

	add(lines: Buffer): void {
		const length = this.#length + lines.length;
		if (length > this.#memory.length) this.#memory = Buffer.concat([this.#memory], 2 * length);
		this.#memory.set(lines, this.#length);
		this.#length = length;
	}

	async write(): Promise<void> {
		await this.#file.appendFile(this.#memory.subarray(0, this.#length));
		this.#length = 0;
	}

	async clear(): Promise<void> {
		await this.#file.truncate(0);
		this.#length = 0;
	}
}

/** Yields the slots of a chat.jsonl and logs progress. A missing file yields nothing. */
async function* readLog(path: string, walk: LogWalk, log: CopyOptions['log'], toByte?: number) {
	const size = (await unlessMissing(stat(path)))?.size ?? 0;
	const onProgress = logProgress(`copying ${path}`, log);
	for await (const slots of walkPath(walk, path, toByte ?? size)) {
		yield slots;
		onProgress(walk.end.bytes / size);
	}
}
