import {storageLostCode, UserError} from '../../common/errors.ts';
import {openRegular} from '../../common/regular-file.ts';
import {unlessMissing} from '../../common/system-errors.ts';
import type {LogFile, LogPoint, ReadableFile} from '../../replication/index.ts';
import {decodeLogLines, findLogVersion} from '../state/log-lines.ts';
import {latestLogVersion} from '../state/log-version.ts';
import type {LogSlot} from '../state/log-walk.ts';
import {LogWalk} from '../state/log-walk.ts';
import type {RedactedSlots} from '../state/redaction.ts';

/** Takes some milliseconds to check. */
const chunkBytes = 65_536;
const progressMs = 2000;

/** Returns less than `length` at the end of the file. Uses the memory of `spare` if it is long enough. */
export async function readAt(
	file: ReadableFile,
	offset: number,
	length: number,
	spare?: Buffer,
): Promise<Buffer> {
	const buffer = spare && spare.length >= length ? spare : Buffer.allocUnsafe(length);
	const {bytesRead} = await file.read(buffer, 0, length, offset);
	return buffer.subarray(0, bytesRead);
}

/** Writes into the page cache. Continues after a partial write, as on a disk that is almost full. Throws the system's error. */
export function writeAt(file: LogFile, bytes: Buffer, position: number): void {
	for (let from = 0; from < bytes.length; ) {
		const count = file.write(bytes, from, bytes.length - from, position + from);
		if (count === 0) throw new Error('the system took no byte');
		from += count;
	}
}

/** Overwrites the texts that were removed from a chat.log, up to a byte. */
export async function overwriteTexts(file: LogFile, redacted: RedactedSlots, toByte: number): Promise<void> {
	const texts = [...redacted.values()].flatMap(slot => slot.texts).filter(([, end]) => end <= toByte);
	for (const [start, end] of texts) writeAt(file, Buffer.alloc(end - start, ' '), start);
	if (texts.length > 0) await file.datasync();
}

/**
 * Reads a chat.log up to a byte, in chunks that let other work run in between. Yields its slots, whose lines are valid until
 * the next ones are read; `walk` says how far they lead, and where the file is damaged.
 */
export async function* walkFile(
	walk: LogWalk,
	file: ReadableFile,
	toByte: number,
): AsyncGenerator<readonly LogSlot[], void, undefined> {
	const length = Math.min(chunkBytes, Math.max(0, toByte - walk.end.bytes));
	// All chunks use the same memory, because what is outside the JavaScript heap is freed late.
	const [chunkMemory, slotMemory] = [Buffer.allocUnsafe(length), Buffer.allocUnsafe(2 * length)];
	for (let offset = walk.end.bytes; offset < toByte && walk.damagedAt === undefined; ) {
		const chunk = await readAt(file, offset, Math.min(chunkBytes, toByte - offset), chunkMemory);
		if (chunk.length === 0) break;
		offset += chunk.length;
		yield walk.add(chunk, slotMemory);
	}

	yield walk.finish();
}

/** The same for the file at a path, which may be missing; by default up to its present end. */
export async function* walkPath(walk: LogWalk, path: string, toByte?: number) {
	const file = await unlessMissing(openRegular(path));
	if (!file) return;
	try {
		yield* walkFile(walk, file, toByte ?? (await file.stat()).size);
	} finally {
		await file.close();
	}
}

/** Returns a function that takes how far a long task is, from 0 to 1, and logs that every `progressMs`. */
export function logProgress(task: string, log: (line: string) => void): (share: number) => void {
	let loggedAt = performance.now();
	return share => {
		if (performance.now() - loggedAt < progressMs) return;
		loggedAt = performance.now();
		log(`${task}: ${Math.floor(100 * share)}%`);
	};
}

/** Reads the slots from one point to another. Throws a UserError that names the damage if they do not lead there. */
export async function* readSlots(
	path: string,
	file: ReadableFile,
	from: LogPoint,
	to: LogPoint,
	redacted: RedactedSlots,
): AsyncGenerator<readonly LogSlot[], void, undefined> {
	const walk = new LogWalk(from, redacted);
	yield* walkFile(walk, file, to.bytes);
	const {damagedAt, end} = walk;
	if (damagedAt !== undefined)
		throw chatLogDamaged(path, `at byte ${damagedAt}: there is no line as this program writes it`);
	if (end.bytes < to.bytes) throw chatLogDamaged(path, `after byte ${end.bytes}, where its last line ends`);
	if (end.hash !== to.hash)
		throw chatLogDamaged(path, `between bytes ${from.bytes} and ${to.bytes}: their hash is another one`);
}

/** Decodes a slot read from a chat.log. Throws a UserError if it is damaged or needs a newer release. */
export function linesOf(path: string, {lines, end}: LogSlot) {
	const text = lines.toString();
	const decoded = decodeLogLines(text);
	if (decoded) return decoded;
	const version = findLogVersion(text);
	if (version > latestLogVersion)
		throw new UserError(
			`${path} needs protocol ${version}, but this release speaks only ${latestLogVersion}; nothing is damaged: update paxos-chat and start it again`,
		);
	throw chatLogDamaged(path, `before byte ${end.bytes}: there is a line that this version does not know`);
}

/** The replica that finds this stops. */
export const chatLogDamaged = (path: string, where: string): UserError =>
	new UserError(
		`${path} is damaged ${where}; this replica stops; copy the file from another replica, where it is the same, with the file redactions if there is one, and start again`,
		storageLostCode,
	);
