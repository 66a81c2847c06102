import {crc32} from 'node:zlib';
import {UserError} from '../../../common/errors.ts';
import type {Logger} from '../../../common/logger.ts';
import {type Disk, type LogPoint, logStart, type ReadableFile, readAt} from '../../../replication/index.ts';
import {audiencesIn} from '../../model/state/audiences.ts';
import type {RedactedSlots} from '../../model/state/redaction.ts';
import {ReplicatedState} from '../../model/state/replicated-state.ts';
import type {ReplicaPaths} from '../directory/paths.ts';
import {ChatLog} from './chat-log.ts';
import {linesOf, logProgress, overwriteTexts, readSlots} from './log-file.ts';
import {addMark, type LogMark} from './log-marks.ts';
import {recoverRedactions} from './redactions.ts';
import {readStateCache, type StateCache, writeStateCache} from './state-cache.ts';

type RecoverOptions = {
	readonly disk: Disk;
	readonly paths: ReplicaPaths;
	/** The point at which the journal starts. */
	readonly start: LogPoint;
	/** The maximum number of sessions; see `ReplicatedState`. */
	readonly sessions: number;
	/** Called with the chat log's first I/O error, after which nothing more is written. */
	readonly onError: (error: Error) => void;
	readonly log: Logger;
};

/**
 * Recovers the chat's state at the start of the journal, and opens its log. `founding` is the hash chain
 * after the first slot, if the state has one. Rejects with a UserError on damage.
 */
export async function recoverChat(options: RecoverOptions) {
	const {disk, paths, onError} = options;
	const redacted = await recoverRedactions(paths.redactions, disk);
	const {chat, marks, founding} = await recoverState(options, redacted);
	const {erased} = chat.references;
	// Opening truncates the chat log, which is safe because the journal has everything after that point.
	const chatLog = await ChatLog.open(paths.chatLog, {marks, end: chat.end, redacted, erased}, onError, disk);
	return {state: chat, founding, chatLog};
}

/** Rebuilds the state from the cache if that is usable, and otherwise from the whole log. */
async function recoverState(options: RecoverOptions, redacted: RedactedSlots) {
	const {paths, start, log, disk} = options;
	let cache = await readStateCache(paths.snapshot, disk);
	const file = await disk.openLog(paths.chatLog);
	try {
		// Finish erasing redacted texts, in case a crash interrupted that.
		await overwriteTexts(file, redacted, start.bytes);
		const lacksAudiences = cache?.marks.some(({summary}) => summary && !summary.audiences);
		if (cache && lacksAudiences) cache = {...cache, marks: await withAudiences(options, file, cache)};
		const {chat, marks} = await replayLog(options, file, redacted, cache).catch((error: Error) => {
			if (!cache) throw error;
			const problem = error instanceof UserError ? error.problem : error.message;
			log(`${paths.snapshot} cannot be used (${problem}): reading the whole log`, 'warn');
			cache = undefined;
			return replayLog(options, file, redacted);
		});
		// Update the cache, so that the next start does not have to replay the same part again.
		if (lacksAudiences || start.bytes > (cache?.state.end.bytes ?? 0))
			await writeStateCache(paths.snapshot, {state: chat.state(), marks}, disk);
		// Read on to the next known hash, so that a damaged first slot is not mistaken for another cluster's.
		let founding: string | undefined;
		for await (const slots of readSlots(paths.chatLog, file, logStart, marks[1] ?? start, redacted))
			founding ??= slots[0]?.end.hash;
		return {chat, marks, founding};
	} finally {
		await file.close();
	}
}

/**
 * Adds the audiences to the summaries that lack them. A section that has changed since loses its summary, and
 * gets a new one when it is next read and verified.
 */
async function withAudiences(
	{paths, log}: RecoverOptions,
	file: ReadableFile,
	{marks, state: {end}}: StateCache,
): Promise<readonly LogMark[]> {
	const onProgress = logProgress(`is indexing ${paths.chatLog}`, log);
	const indexed: LogMark[] = [];
	for (const [index, {summary, ...start}] of marks.entries()) {
		const bytes = await readAt(file, start.bytes, (marks[index + 1] ?? end).bytes - start.bytes);
		const isUnchanged = summary?.checksum === crc32(bytes);
		indexed.push(
			isUnchanged
				? {...start, summary: {...summary, audiences: audiencesIn(bytes.toString('latin1'))}}
				: start,
		);
		onProgress(start.bytes / end.bytes);
	}

	return indexed;
}

async function replayLog(
	{paths: {chatLog: path}, start, sessions, log}: RecoverOptions,
	file: ReadableFile,
	redacted: RedactedSlots,
	cache?: StateCache,
): Promise<{readonly chat: ReplicatedState; readonly marks: readonly LogPoint[]}> {
	const chat = new ReplicatedState({sessions}, cache?.state);
	const marks = [...(cache?.marks ?? [logStart])];
	// Verify the last cached section, to detect a cache that belongs to a different log.
	for await (const _ of readSlots(path, file, marks.at(-1)!, chat.end, redacted));
	const onProgress = logProgress(`is reading ${path}`, log);
	for await (const slots of readSlots(path, file, chat.end, start, redacted)) {
		for (const slot of slots) {
			addMark(marks, slot.lines, slot.end, chat.end);
			chat.replay(linesOf(path, slot), slot.end);
		}

		onProgress(chat.end.bytes / start.bytes);
	}

	return {chat, marks};
}
