import type {Logger} from '../../common/logger.ts';
import {type FileSystem, type ReadableFile, realFileSystem} from '../../replication/disk/file-system.ts';
import {Journal, type JournalOptions} from '../../replication/journal/journal.ts';
import {JournalLengths, type JournalLengthsOptions} from '../../replication/journal/journal-lengths.ts';
import type {ReplicaPaths} from '../directory/replica-directory.ts';
import {chatValues} from '../protocol/value-codec.ts';
import {type LogPoint, logStart} from '../state/log-walk.ts';
import type {RedactedSlots} from '../state/redaction.ts';
import {ReplicatedState} from '../state/replicated-state.ts';
import type {JournalEntry, Request} from '../state/types.ts';
import {addMark, ChatLog} from './chat-log.ts';
import {linesOf, logProgress, overwriteTexts, readSlots} from './log-file.ts';
import {readRedactions} from './redactions.ts';
import {readStateCache, type StateCache, writeStateCache} from './state-cache.ts';

export type OpenStorageOptions = {
	readonly paths: ReplicaPaths;
	readonly segmentBytes: number;
	/** See ReplicatedState. */
	readonly sessions: number;
	/** Called for the first error of the journal, and of the chat log. Neither writes after that. */
	readonly onError: (error: Error) => void;
	readonly log: Logger;
	readonly fileSystem?: FileSystem;
	readonly timing?: Pick<JournalOptions<Request>, 'idleMs' | 'startTimer'> &
		Pick<JournalLengthsOptions, 'saveMs'>;
};

/** The stored state of a replica. */
export type OpenStorage = {
	readonly journalLengths: JournalLengths;
	readonly journal: Journal<Request>;
	readonly chat: ReplicatedState;
	readonly chatLog: ChatLog;
};

/** `entries` contain what was decided after `chat`. They take much memory, so nobody should keep them. */
export type RecoveredStorage = OpenStorage & {readonly entries: readonly JournalEntry[]};

/** Opens and recovers the storage of a replica. Rejects with a UserError if it is damaged. */
export async function openStorage(options: OpenStorageOptions): Promise<RecoveredStorage> {
	const {paths, segmentBytes, onError, log, fileSystem = realFileSystem, timing} = options;
	const {files, reader} = fileSystem;
	const journalLengths = await JournalLengths.open({
		path: paths.journalLengths,
		onError,
		log,
		files,
		read: fileSystem.readPrivate,
		...timing,
	});
	const opened = await Journal.open({
		values: chatValues,
		directory: paths.journal,
		segmentBytes,
		onError,
		lengths: journalLengths,
		files,
		reader,
		...timing,
	});
	const {journal, start, entries, tornAt} = opened;
	try {
		if (tornAt)
			log(`the last write before this start was unfinished: it is discarded, ${tornAt.path}`, 'warn');
		const redacted = await readRedactions(paths.redactions, fileSystem.readPrivate);
		const {chat, marks} = await recoverChat(options, start, redacted);
		// What follows is written again: safe, as the journal is known to have it.
		const chatLog = await ChatLog.open(
			paths.chatLog,
			{marks, end: chat.end, redacted},
			onError,
			fileSystem.logs,
		);
		return {journalLengths, journal, entries, chat, chatLog};
	} catch (error) {
		await journal.close();
		throw error;
	}
}

type RecoveredChat = {readonly chat: ReplicatedState; readonly marks: readonly LogPoint[]};

/** The state at the start of the journal: from the cache if that leads there, or else from the chat log alone. */
async function recoverChat(
	options: OpenStorageOptions,
	start: LogPoint,
	redacted: RedactedSlots,
): Promise<RecoveredChat> {
	const {paths, log, fileSystem = realFileSystem} = options;
	let cache = await readStateCache(paths.snapshot, fileSystem.readPrivate);
	const file = await fileSystem.logs.openLog(paths.chatLog);
	try {
		// A crash may have come in the middle of it.
		await overwriteTexts(file, redacted, start.bytes);
		const {chat, marks} = await replayLog(options, file, start, redacted, cache).catch((error: Error) => {
			if (!cache) throw error;
			log(`${paths.snapshot} cannot be used (${error.message.split(';')[0]}): reads the whole log`, 'warn');
			cache = undefined;
			return replayLog(options, file, start, redacted);
		});
		// The next start need not read all this again.
		if (start.bytes > (cache?.state.end.bytes ?? 0))
			await writeStateCache(paths.snapshot, {state: chat.state(), marks}, fileSystem.files);
		return {chat, marks};
	} finally {
		await file.close();
	}
}

async function replayLog(
	{paths: {chatLog: path}, sessions, log}: OpenStorageOptions,
	file: ReadableFile,
	start: LogPoint,
	redacted: RedactedSlots,
	cache?: StateCache,
): Promise<RecoveredChat> {
	const chat = new ReplicatedState({sessions}, cache?.state);
	const marks = [...(cache?.marks ?? [logStart])];
	// So a log is noticed that is not the one of the cache.
	for await (const _ of readSlots(path, file, marks.at(-1)!, chat.end, redacted));
	const onProgress = logProgress(`reads ${path}`, log);
	for await (const slots of readSlots(path, file, chat.end, start, redacted)) {
		for (const slot of slots) {
			chat.replay(linesOf(path, slot), slot.end);
			addMark(marks, slot.end);
		}

		onProgress(chat.end.bytes / start.bytes);
	}

	return {chat, marks};
}
