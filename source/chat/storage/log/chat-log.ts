import {dirname} from 'node:path';
import {crc32} from 'node:zlib';
import {toError, UserError} from '../../../common/errors.ts';
import {exitCodes} from '../../../common/exit-codes.ts';
import {adviceFor} from '../../../common/system-errors.ts';
import type {Slot} from '../../../consensus/index.ts';
import {
	type LogFile,
	type LogFileSystem,
	type LogPoint,
	nextHash,
	readAt,
	writeAt,
} from '../../../replication/index.ts';
import type {MessageRange, SlotReport} from '../../model/protocol/events.ts';
import {slotsAround} from '../../model/protocol/limits.ts';
import {kindOf} from '../../model/state/log-lines.ts';
import {type LogSlot, LogWalk} from '../../model/state/log-walk.ts';
import type {SectionTest} from '../../model/state/message-filter.ts';
import {
	findText,
	type RedactedSlot,
	type RedactedSlots,
	withoutBlanks,
	withoutTexts,
} from '../../model/state/redaction.ts';
import type {ChatMessage} from '../../model/state/types.ts';
import {DecodedSections} from './decoded-sections.ts';
import {chatLogDamaged, checkWalk, linesOf, overwriteTexts, readSlots} from './log-file.ts';
import {addMark, type LogMark, summarize} from './log-marks.ts';

/** Number of log sections verified per scrub step. Together they are about the size of one disk read. */
const marksPerCheck = 4;

/** How many sections on either side of a slot are searched for no-ops. */
const sectionsAround = 8;

/** A chunk of the chat log, read for a peer that is catching up. */
export type LogPart = {
	readonly bytes: Buffer;
	/** The log hash after `bytes`. Undefined unless they end at a mark or at the end of the log. */
	readonly hash: string | undefined;
	/** The total length of the log in bytes. */
	readonly logBytes: number;
	/** The slots with redacted texts in this chunk. */
	readonly redacted?: readonly RedactedSlot[];
};

/** The lines between two marks. They hold the messages at positions greater than `after`, up to `end`. */
export type LogSection = {readonly after: number; readonly end: number; readonly bytes: Buffer};

/**
 * A replica's chat.jsonl file; see `LogLine` for the format. Appends are not fsynced, because after a crash
 * the lines are rewritten from the journal.
 *
 * Appended lines wait in `#queue` until a microtask writes them. They can then be read, but are durable only
 * after `sync`. Between calls:
 *
 * - `#end` is the end of a written slot, and no mark lies beyond it. Reads stop there, so they never see a
 *   half-written slot, and every section ends at a known hash.
 * - A write is scheduled whenever the queue is not empty, so `written` and `sync` need no further append.
 * - Once `#finalError` is set, `#end` no longer moves, so nothing after a failed write is acknowledged.
 *
 * A text in the file is redacted in three stages:
 *
 * 1. `redact` adds a record to `#redacted`, which hides the text from verified reads and from peers although
 *    it is still in the file, and drops it from `#decoded`. The slot enters `#unrecorded` and
 *    `#pendingOverwrites`.
 * 2. The same call returns the record, and clears `#unrecorded`. The caller makes the record durable, because
 *    without it, recovery would mistake the blanks for damage.
 * 3. `overwriteTexts` erases the slot's redacted texts, syncs the file, and removes the slot from
 *    `#pendingOverwrites`.
 */
export class ChatLog {
	readonly #path: string;
	readonly #file: LogFile;
	readonly #onError: (error: Error) => void;
	/** A sparse index of slot ends, about `markBytes` apart. The first mark is the start of the file. */
	readonly #marks: LogMark[];
	readonly #redacted: Map<Slot, RedactedSlot>;
	readonly #decoded = new DecodedSections((from, to) => this.#decode(from, to));
	#queue: PendingWrite[] = [];
	#isWriteScheduled = false;
	/** The end of the data that has been written to the file and can be read. */
	#end: LogPoint;
	/** The positions whose texts are in `#redacted`, or were blank already. */
	readonly #redactedPositions: Set<number>;
	/** The slots in `#redacted` whose latest record `redact` has not returned yet. */
	readonly #unrecorded = new Set<Slot>();
	/** The slots in `#redacted` that may still have texts in the file. */
	readonly #pendingOverwrites = new Set<Slot>();
	/** The index of the mark at which the next scrub step starts. */
	#checked = 0;
	#finalError: Error | undefined;

	/**
	 * Opens the log and truncates it to `end`, where the journal starts; anything beyond may be torn, and is
	 * rewritten from the journal. Throws a UserError if the file is shorter. `onError` is called for the first
	 * failed write or sync, after which nothing more is written.
	 */
	static async open(
		path: string,
		contents: LogContents,
		onError: (error: Error) => void,
		files: LogFileSystem,
	): Promise<ChatLog> {
		const file = await files.openLog(path);
		try {
			const size = await file.size();
			if (size < contents.end.bytes) throw chatLogDamaged(path, `after byte ${size}, where it ends`);
			await file.truncate(contents.end.bytes);
			await files.syncDirectory(dirname(path));
			return new ChatLog(path, file, contents, onError);
		} catch (error) {
			await file.close();
			throw error;
		}
	}

	private constructor(
		path: string,
		file: LogFile,
		{marks, end, redacted, erased}: LogContents,
		onError: (error: Error) => void,
	) {
		this.#path = path;
		this.#file = file;
		this.#marks = [...marks];
		this.#redacted = new Map(redacted);
		this.#redactedPositions = new Set(erased);
		// Recovery has overwritten the texts up to `end`, and the journal is going to rewrite the later slots.
		for (const slot of this.#redacted.keys()) if (slot > end.slot) this.#pendingOverwrites.add(slot);
		this.#end = end;
		this.#onError = onError;
	}

	get marks(): readonly LogMark[] {
		return this.#marks;
	}

	/**
	 * Appends whole slots, the last of which ends at `end`. Calls `done` in order once they are written, but
	 * never after an error. `redacted` lists the slots that arrived with texts already erased.
	 */
	append(text: string, end: LogPoint, done: () => void, redacted: readonly RedactedSlot[] = []): void {
		for (const slot of redacted) this.#addRecord(slot);
		this.#enqueue(Buffer.from(text), end, error => {
			if (!error) done();
		});
	}

	/** Resolves when everything that was appended before can be read, or has failed to be written. */
	written(): Promise<void> {
		return new Promise(resolve => this.#enqueue(Buffer.alloc(0), undefined, () => resolve()));
	}

	/** Resolves when everything appended so far is durable. */
	sync(): Promise<void> {
		return new Promise((resolve, reject) => {
			this.#enqueue(Buffer.alloc(0), undefined, error => {
				if (error) return reject(error);
				// A failed fsync is fatal: a retry could succeed even though the data was lost.
				this.#file.datasync().then(resolve, failure => reject(this.#fail('sync', failure)));
			});
		});
	}

	/**
	 * Reads the written messages after position `after`: at most `limit`, stopping once `pageBytes` is reached,
	 * but at least one if any exists. Only the texts that are `isCounted` add to the size. The result's `after`
	 * is 0 if the log has no earlier messages. Rejects with a UserError if the data is damaged.
	 */
	async read(
		after: number,
		limit: number,
		pageBytes = 262_144,
		isCounted = (_: ChatMessage) => true,
	): Promise<MessageRange> {
		const messages: ChatMessage[] = [];
		// Messages can only be missing before the start of a trimmed log.
		const through = (end: number) => ({after: end - after > messages.length ? 0 : after, end, messages});
		if (limit < 1 || after >= this.#end.position) return through(after);
		let end = after;
		let size = 0;
		for (let mark = this.#lastMark(({position}) => position <= after); ; mark++) {
			const next = this.#marks[mark + 1];
			const hasNoMessages = next?.position === end;
			if (hasNoMessages) continue;
			const section = await this.#decoded.get(this.#marks[mark]!, next ?? this.#end);
			for (const message of section.messages) {
				if (message.position <= after) continue;
				messages.push(message);
				size += 100 + (isCounted(message) ? 2 * message.text.length : 0);
				if (messages.length >= limit || size >= pageBytes) return through(message.position);
			}

			end = Math.max(end, section.end.position);
			if (!next) return through(end);
		}
	}

	async #decode(from: LogPoint, to: LogPoint): Promise<readonly ChatMessage[]> {
		const messages: ChatMessage[] = [];
		let {position} = from;
		for (const slot of await this.#readBetween(from, to)) {
			// Skip slots without messages: the state that `restore` appends can take a second to decode.
			if (slot.end.position === position) continue;
			({position} = slot.end);
			for (const line of linesOf(this.#path, slot))
				if ('text' in line) messages.push(withoutBlanks(line, this.#redacted));
		}

		return messages;
	}

	/** Decodes the messages at these positions from a result of `readSection`, and no others. */
	decodeSome({after, end, bytes}: LogSection, positions: readonly number[]): MessageRange {
		const start = this.#marks[this.#lastMark(each => each.position <= after)]!;
		const missing = new Set(positions);
		const messages: ChatMessage[] = [];
		for (const match of bytes.toString('latin1').matchAll(/\{"position":(\d+),"slot":(\d+),.*\n/g)) {
			const [position, slot] = [Number(match[1]), Number(match[2])];
			// A message is the first line with its position.
			if (position <= after || !missing.delete(position)) continue;
			const [from, to] = [match.index, match.index + match[0].length];
			const lines = withoutTexts(
				bytes.subarray(from, to),
				start.bytes + from,
				this.#redacted.get(slot) ?? {texts: []},
			);
			const [line] = linesOf(this.#path, {lines, end: {bytes: start.bytes + to}});
			if ('text' in line!) messages.push(withoutBlanks(line, this.#redacted));
		}

		return {after, end, messages};
	}

	/**
	 * Reads the section that contains `position`, or the last section. Rejects with a UserError if it is
	 * damaged. Its hashes cost more than a search, so they are verified only if its checksum is unknown or has
	 * changed. `spare` is reused as the buffer if it is large enough, because a search reads thousands of
	 * sections.
	 */
	async readSection(position: number, spare?: Buffer): Promise<LogSection> {
		const mark = this.#lastMark(each => each.position < position);
		const [from, to = this.#end] = this.#marks.slice(mark, mark + 2);
		const bytes = await readAt(this.#file, from!.bytes, to.bytes - from!.bytes, spare);
		const isUnchanged = from!.summary?.checksum === crc32(bytes);
		if (!isUnchanged) {
			const walk = new LogWalk(from!, this.#redacted);
			walk.add(bytes);
			walk.finish();
			checkWalk(this.#path, walk, from!, to);
		}

		// The last section may have grown during the read.
		if (!(isUnchanged && from!.summary?.audiences) && to === (this.#marks[mark + 1] ?? this.#end))
			this.#marks[mark] = {...from!, summary: summarize(bytes)};
		return {after: from!.position, end: to.position, bytes};
	}

	/**
	 * Returns the nearest position, from `position` in the direction `by`, whose section the index cannot rule
	 * out.
	 */
	skipTo(isWanted: SectionTest, position: number, by: -1 | 1): number {
		for (let mark = this.#lastMark(each => each.position < position); ; mark += by) {
			const [from, to] = [this.#marks[mark], this.#marks[mark + 1]];
			if (!from) return 0;
			if (!to || (to.position > from.position && (!from.summary || isWanted(from.summary, to.position))))
				return Math.min(Math.max(position, from.position + 1), to?.position ?? Number.POSITIVE_INFINITY);
		}
	}

	/** Describes a slot. Its messages are at positions greater than `after`, up to `end`. */
	async readSlot(slot: Slot): Promise<SlotReport & {readonly after: number; readonly end: number}> {
		const mark = this.#lastMark(each => each.slot < slot);
		const first = Math.max(0, mark - sectionsAround);
		const slots: LogSlot[] = [];
		for (let at = first; at <= mark + sectionsAround && at < this.#marks.length; at++)
			slots.push(...(await this.#readFrom(at)));
		const index = slots.findIndex(({end}) => end.slot === slot);
		const found = slots[index];
		const {position} = found?.end ?? this.#marks[first]!;
		const lines = found ? linesOf(this.#path, found) : [];
		const near = found ? slots.slice(Math.max(0, index - slotsAround), index + slotsAround) : [];
		return {
			slot,
			kinds: [...new Set(lines.map(kindOf))],
			from: near[0]?.end.slot ?? 0,
			through: near.at(-1)?.end.slot ?? 0,
			// Message text cannot produce a false match, because its quotes are escaped.
			noOps: near.filter(each => each.lines.includes('"noOp":true}')).map(({end}) => end.slot),
			// Count backwards, because the first slot of a trimmed log has no predecessor.
			after: position - lines.filter(line => 'text' in line).length,
			end: position,
		};
	}

	/**
	 * Reads up to `maxBytes` from byte `from` for a peer, ending at a mark or the end of the log if possible.
	 * Rejects with a UserError if the file is too short, or if the section that the part completes is damaged.
	 */
	async readPart(from: number, maxBytes: number): Promise<LogPart> {
		const end = this.#end;
		const isNear = ({bytes}: LogPoint) => bytes >= from && bytes <= from + maxBytes;
		const known = isNear(end) ? end : this.#marks.findLast(mark => isNear(mark) && mark.bytes > from);
		const length = (known?.bytes ?? Math.min(from + maxBytes, end.bytes)) - from;
		const bytes = await readAt(this.#file, from, Math.max(0, length));
		if (length > 0 && (known || bytes.length < length)) {
			const start = this.#marks[this.#lastMark(mark => mark.bytes <= from)]!;
			for await (const _ of readSlots(this.#path, this.#file, start, known ?? end, this.#redacted));
		}

		// Look up redactions after the read, since texts may have been redacted while it was in progress.
		const redacted = this.#recordsBetween(from, from + length);
		const part = {hash: known?.hash, logBytes: end.bytes};
		if (redacted.length === 0) return {...part, bytes};
		return {...part, redacted, bytes: redacted.reduce((rest, slot) => withoutTexts(rest, from, slot), bytes)};
	}

	/** Returns the records with a text in this range of bytes. */
	#recordsBetween(from: number, to: number): readonly RedactedSlot[] {
		const first = this.#marks[this.#lastMark(({bytes}) => bytes <= from)]!;
		const last = this.#marks[this.#lastMark(({bytes}) => bytes < to) + 1] ?? this.#end;
		// Search the shorter of the two lists: a trimmed log may skip millions of slots.
		const length = last.slot - first.slot;
		const slots =
			length < this.#redacted.size
				? Array.from({length}, (_, index) => first.slot + 1 + index)
				: [...this.#redacted.keys()];
		return slots
			.flatMap(slot => this.#redacted.get(slot) ?? [])
			.filter(({texts}) => texts.some(([start, end]) => end > from && start < to));
	}

	#addRecord(record: RedactedSlot): void {
		this.#redacted.set(record.slot, record);
		this.#unrecorded.add(record.slot);
		this.#decoded.forget(record.slot);
	}

	/** Verifies the next part of the file. Rejects with a UserError if it is damaged. */
	async checkNext(): Promise<void> {
		const next = this.#checked + marksPerCheck;
		await this.#readFrom(this.#checked, next);
		this.#checked = next < this.#marks.length ? next : 0;
	}

	/** Binary-searches for the index of the last mark that satisfies `isBefore`. Returns 0 if none does. */
	#lastMark(isBefore: (mark: LogPoint) => boolean): number {
		let [from, to] = [0, this.#marks.length];
		while (to - from > 1) {
			const middle = (from + to) >>> 1;
			if (isBefore(this.#marks[middle]!)) from = middle;
			else to = middle;
		}

		return from;
	}

	/** Reads and verifies the slots from one mark to a later one, or to the end of the file. */
	#readFrom(mark: number, toMark = mark + 1): Promise<readonly LogSlot[]> {
		return this.#readBetween(this.#marks[mark]!, this.#marks[toMark] ?? this.#end);
	}

	async #readBetween(from: LogPoint, to: LogPoint): Promise<readonly LogSlot[]> {
		const slots: LogSlot[] = [];
		for await (const some of readSlots(this.#path, this.#file, from, to, this.#redacted))
			for (const {end, lines} of some) slots.push({end, lines: Buffer.from(lines)});
		return slots;
	}

	/**
	 * Hides the texts of the given messages from all future reads. The messages must already be in the file.
	 * Resolves with the records that are new since the last call, which must be made durable before
	 * `overwriteTexts`.
	 */
	async redact(positions: readonly number[]): Promise<readonly RedactedSlot[]> {
		const added = positions.filter(position => !this.#redactedPositions.has(position));
		let mark = 0;
		let slots: readonly LogSlot[] = [];
		for (const position of added.sort((one, other) => one - other)) {
			this.#redactedPositions.add(position);
			if (position > (slots.at(-1)?.end.position ?? 0)) {
				mark = this.#lastMark(each => each.position < position);
				slots = await this.#readFrom(mark);
			}

			const index = slots.findIndex(({end}) => end.position >= position);
			const {end, lines} = slots[index]!;
			const before = slots[index - 1]?.end ?? this.#marks[mark]!;
			const found = findText(lines, before.bytes, position);
			// The text is already blank, because it came from a peer or a backup that had erased it.
			if (!found) continue;
			const {slot, hash} = end;
			const texts = [...(this.#redacted.get(slot)?.texts ?? []), found];
			const redactedHash = nextHash(before.hash, withoutTexts(lines, before.bytes, {texts}));
			this.#addRecord({slot, texts, hash, redactedHash});
			this.#pendingOverwrites.add(slot);
		}

		const records = Array.from(this.#unrecorded, slot => this.#redacted.get(slot)!);
		this.#unrecorded.clear();
		return records;
	}

	/**
	 * Erases redacted texts from the file up to `toByte`. The journal must start at or after that offset, or
	 * recovery would restore the texts.
	 */
	async overwriteTexts(toByte: number): Promise<void> {
		const pending = new Map(Array.from(this.#pendingOverwrites, slot => [slot, this.#redacted.get(slot)!]));
		await overwriteTexts(this.#file, pending, toByte).catch(error => {
			throw this.#fail('write', error);
		});
		for (const {slot, texts} of pending.values())
			if (texts.every(([, end]) => end <= toByte)) this.#pendingOverwrites.delete(slot);
	}

	/** Writes pending appends and closes the file. Later appends are ignored. */
	async close(): Promise<void> {
		await this.written();
		this.#finalError ??= new UserError(`${this.#path} is closed`);
		await this.#file.close();
	}

	#enqueue(bytes: Buffer, end: LogPoint | undefined, done: PendingWrite['done']): void {
		if (this.#finalError) {
			const error = this.#finalError;
			queueMicrotask(() => done(error));
			return;
		}

		this.#queue.push({bytes, end, done});
		if (this.#isWriteScheduled) return;
		this.#isWriteScheduled = true;
		queueMicrotask(() => this.#writeAll());
	}

	/**
	 * Writes all appends of this event loop turn with one system call. The write is synchronous, because
	 * copying into the page cache is faster than a round trip to the thread pool, and every message
	 * would wait for that round trip.
	 */
	#writeAll(): void {
		this.#isWriteScheduled = false;
		const writes = this.#queue;
		this.#queue = [];
		const bytes = writes.length === 1 ? writes[0]!.bytes : Buffer.concat(writes.map(write => write.bytes));
		let error = this.#finalError ?? null;
		try {
			writeAt(this.#file, bytes, this.#end.bytes);
		} catch (failure) {
			error = this.#fail('write', failure);
		}

		if (!error)
			for (const {bytes: lines, end} of writes) {
				if (!end) continue;
				this.#end = end;
				addMark(this.#marks, lines, end);
			}

		for (const {done} of writes) done(error);
	}

	/** Reports the first error, and fails all pending and later operations with it. */
	#fail(operation: 'write' | 'sync', cause: unknown): Error {
		if (this.#finalError) return this.#finalError;
		const {message} = toError(cause);
		const advice = `${adviceFor(cause)}, then start again`;
		const error = new UserError(`cannot ${operation} ${this.#path}: ${message}`, exitCodes.failure, {
			cause,
			advice,
		});
		this.#finalError = error;
		const writes = this.#queue;
		this.#queue = [];
		this.#onError(error);
		for (const {done} of writes) done(error);
		return error;
	}
}

/** The index, end and redactions of a chat log file, as established by recovery. */
type LogContents = {
	readonly marks: readonly LogMark[];
	readonly end: LogPoint;
	readonly redacted?: RedactedSlots;
	/** The positions that were erased up to `end`. The checkpoint at `end` has recorded them in `redacted`. */
	readonly erased?: Iterable<number>;
};

type PendingWrite = {
	readonly bytes: Buffer;
	readonly end: LogPoint | undefined;
	readonly done: (error: Error | null) => void;
};
