import {stat} from 'node:fs/promises';
import {dirname} from 'node:path';
import {TooNewError, UserError} from '../../../common/errors.ts';
import {exitCodes} from '../../../common/exit-codes.ts';
import {openRegular} from '../../../common/files/regular-file.ts';
import {unlessMissing, withPath} from '../../../common/system-errors.ts';
import type {Slot} from '../../../consensus/index.ts';
import {
	type LogFile,
	type LogPoint,
	type ReadableFile,
	readAt,
	systemDisk,
	writeAt,
} from '../../../replication/index.ts';
import {decodeLogLines, findLogVersion} from '../../model/state/log-lines.ts';
import {latestLogVersion} from '../../model/state/log-version.ts';
import {type LogSlot, LogWalk} from '../../model/state/log-walk.ts';
import type {RedactedSlot, RedactedSlots} from '../../model/state/redaction.ts';
import {replicaPaths} from '../directory/paths.ts';
import {readRedactions} from './redactions.ts';

/** The size of one read, small enough to verify in a few milliseconds. */
const chunkBytes = 65_536;
const progressMs = 2000;

/** Overwrites the redacted texts in a chat.jsonl with spaces, up to `toByte`, and syncs the file. */
export async function overwriteTexts(file: LogFile, redacted: RedactedSlots, toByte: number): Promise<void> {
	const texts = [...redacted.values()].flatMap(slot => slot.texts).filter(([, end]) => end <= toByte);
	for (const [start, end] of texts) writeAt(file, Buffer.alloc(end - start, ' '), start);
	if (texts.length > 0) await file.datasync();
}

/**
 * Reads a chat.jsonl up to `toByte` in chunks, so that other work can run in between. Yields batches of slots
 * whose buffers are valid only until the next batch. `walk` tracks the progress and any damage.
 */
export async function* walkFile(
	walk: LogWalk,
	file: ReadableFile,
	toByte: number,
): AsyncGenerator<readonly LogSlot[], void, undefined> {
	const length = Math.min(chunkBytes, Math.max(0, toByte - walk.end.bytes));
	// Reuse the same buffers for all chunks, because off-heap memory is freed late.
	const [chunkMemory, slotMemory] = [Buffer.allocUnsafe(length), Buffer.allocUnsafe(2 * length)];
	for (let offset = walk.end.bytes; offset < toByte && walk.damagedAt === undefined; ) {
		// Each read copies the unfinished slot, so double the read size within a long slot.
		const wanted = Math.max(chunkBytes, offset - walk.end.bytes);
		const chunk = await readAt(file, offset, Math.min(wanted, toByte - offset), chunkMemory);
		if (chunk.length === 0) break;
		offset += chunk.length;
		yield walk.add(chunk, slotMemory);
	}

	yield walk.finish();
}

/**
 * Wraps the chat.jsonl at `path` for a reader outside its replica, which may be overwriting texts. The
 * replica records a redaction first, so `redacted`, which is refreshed after each read, covers all bytes read
 * so far.
 */
export function withRedactions(
	file: ReadableFile,
	path: string,
): ReadableFile & {readonly redacted: RedactedSlots} {
	const {redactions} = replicaPaths(dirname(path));
	const redacted = new Map<Slot, RedactedSlot>();
	let knownBytes = 0;
	return {
		redacted,
		async read(...range) {
			const result = await file.read(...range);
			// Every redaction makes the file longer.
			const bytes = (await unlessMissing(stat(redactions)))?.size ?? 0;
			if (bytes !== knownBytes)
				for (const [slot, each] of await readRedactions(redactions, systemDisk)) redacted.set(slot, each);
			knownBytes = bytes;
			return result;
		},
	};
}

/**
 * Like `walkFile`, for the file at `path` and the redactions next to it. Reads to its current end by default,
 * and yields nothing if it is missing.
 */
export async function* walkPath(walk: LogWalk, path: string, toByte?: number) {
	const file = await unlessMissing(openRegular(path));
	if (!file) return;
	try {
		const log = withRedactions(file, path);
		walk.redacted = log.redacted;
		yield* walkFile(walk, log, toByte ?? (await file.stat()).size);
	} catch (error) {
		throw withPath(error, path);
	} finally {
		await file.close();
	}
}

/** Returns a callback that logs a fraction from 0 to 1, at most once per `progressMs`. */
export function logProgress(task: string, log: (line: string) => void): (share: number) => void {
	let loggedAt = performance.now();
	return share => {
		if (performance.now() - loggedAt < progressMs) return;
		loggedAt = performance.now();
		log(`${task}: ${Math.floor(100 * share)}%`);
	};
}

/** Reads and verifies the slots between two log points. Throws a UserError that locates any damage. */
export async function* readSlots(
	path: string,
	file: ReadableFile,
	from: LogPoint,
	to: LogPoint,
	redacted: RedactedSlots,
): AsyncGenerator<readonly LogSlot[], void, undefined> {
	const walk = new LogWalk(from, redacted);
	yield* walkFile(walk, file, to.bytes);
	checkWalk(path, walk, from, to);
}

/**
 * Throws a UserError that locates the damage, unless a finished walk has led from one log point to the other.
 */
export function checkWalk(path: string, {damagedAt, end}: LogWalk, from: LogPoint, to: LogPoint): void {
	if (damagedAt !== undefined) throw chatLogDamaged(path, `at byte ${damagedAt}: malformed line`);
	if (end.bytes < to.bytes) throw chatLogDamaged(path, `after byte ${end.bytes}, where its last line ends`);
	if (end.hash !== to.hash)
		throw chatLogDamaged(path, `between bytes ${from.bytes} and ${to.bytes}: hash mismatch`);
}

/** Decodes lines read from a chat.jsonl. Throws a UserError if they are damaged or need a newer release. */
export function linesOf(
	path: string,
	{lines, end}: {readonly lines: Buffer; readonly end: Pick<LogPoint, 'bytes'>},
) {
	const text = lines.toString();
	const decoded = decodeLogLines(text);
	if (decoded) return decoded;
	refuseNewerVersion(path, findLogVersion(text));
	throw chatLogDamaged(path, `before byte ${end.bytes}: this version cannot read one of the lines`);
}

/** Throws a TooNewError if the data at `path` has a log version that this release does not know. */
export function refuseNewerVersion(path: string, version: number): void {
	if (version > latestLogVersion)
		throw new TooNewError(
			`${path} needs protocol ${version}, but this release speaks only ${latestLogVersion}`,
		);
}

export const chatLogDamaged = (path: string, where: string): UserError =>
	new UserError(`${path} is damaged ${where}`, exitCodes.storageLost, {
		advice:
			'this replica is stopping; overwrite the file with the chat log of another replica, copy its redactions file too if there is one, and start again',
	});
