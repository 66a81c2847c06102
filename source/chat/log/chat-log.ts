import {dirname} from 'node:path';
import {UserError} from '../../common/errors.ts';
import type {Slot} from '../../consensus/index.ts';
import type {LogFile, LogFileSystem, LogPoint} from '../../replication/index.ts';
import {nextHash} from '../../replication/index.ts';
import {type MessageRange, type SlotReport, slotsAround} from '../protocol/events.ts';
import {kindOf} from '../state/log-lines.ts';
import type {LogSlot} from '../state/log-walk.ts';
import {findText, type RedactedSlot, type RedactedSlots, withoutTexts} from '../state/redaction.ts';
import type {ChatMessage} from '../state/types.ts';
import {chatLogDamaged, linesOf, overwriteTexts, readAt, readSlots, writeAt} from './log-file.ts';

/** Distance between two marks. Messages are found, and checked, from one mark to the next. */
const markBytes = 65_536;
/** How far a check goes: as far as one read does. */
const marksPerCheck = 4;

/** Adds the end of a slot to the marks of a log, if it is far enough from the last one. */
export function addMark(marks: LogPoint[], end: LogPoint): void {
	if (end.bytes >= marks.at(-1)!.bytes + markBytes) marks.push(end);
}

/** How many sections before and after that of a slot are searched for no-ops, at most. */
const sectionsAround = 8;

/** What a peer gets of the log. */
export type LogPart = {
	readonly bytes: Buffer;
	/** The hash chain after them; undefined if they end within a slot, or where the chain is not known. */
	readonly hash: string | undefined;
	/** The length of the log. */
	readonly logBytes: number;
	/** The slots that have lost texts there. */
	readonly redacted?: readonly RedactedSlot[];
};

/** The lines from one mark to the next, and the positions of the messages in them: those after `after`, up to `end`. */
export type LogSection = {readonly after: number; readonly end: number; readonly bytes: Buffer};

/**
 * The file chat.log of one replica: see LogLine. Appends do not wait for the disk, because after a crash the lines are
 * written again from the journal.
 */
export class ChatLog {
	readonly #path: string;
	readonly #file: LogFile;
	readonly #onError: (error: Error) => void;
	/** Ends of slots, about every `markBytes`. The first is the start of the file. */
	readonly #marks: LogPoint[];
	readonly #redacted: Map<Slot, RedactedSlot>;
	#queue: PendingWrite[] = [];
	#isWriteScheduled = false;
	/** The end of what was written to the file, and can be read. */
	#end: LogPoint;
	/** Those that `redact` has found in this run. */
	readonly #redactedPositions = new Set<number>();
	/** The mark from which the next check begins. */
	#checked = 0;
	#finalError: Error | undefined;

	/**
	 * Truncates the file to `end`, where the journal goes on: the rest may be incomplete, and is written again from there.
	 * Throws a UserError if the file is shorter. `onError` is called for the first write or sync that fails; nothing is
	 * written after it.
	 */
	static async open(
		path: string,
		{
			marks,
			end,
			redacted,
		}: {readonly marks: readonly LogPoint[]; readonly end: LogPoint; readonly redacted?: RedactedSlots},
		onError: (error: Error) => void,
		files: LogFileSystem,
	): Promise<ChatLog> {
		const file = await files.openLog(path);
		try {
			const size = await file.size();
			if (size < end.bytes) throw chatLogDamaged(path, `after byte ${size}, where it ends`);
			await file.truncate(end.bytes);
			await files.syncDirectory(dirname(path));
			return new ChatLog(path, file, [...marks], new Map(redacted), end, onError);
		} catch (error) {
			await file.close();
			throw error;
		}
	}

	private constructor(
		path: string,
		file: LogFile,
		marks: LogPoint[],
		redacted: Map<Slot, RedactedSlot>,
		end: LogPoint,
		onError: (error: Error) => void,
	) {
		this.#path = path;
		this.#file = file;
		this.#marks = marks;
		this.#redacted = redacted;
		this.#end = end;
		this.#onError = onError;
	}

	get marks(): readonly LogPoint[] {
		return this.#marks;
	}

	/**
	 * Appends whole slots, of which the last ends at `end`. Calls `done` in order, when they are in the file; never after an
	 * error. `redacted`: those that have come without their texts.
	 */
	append(text: string, end: LogPoint, done: () => void, redacted: readonly RedactedSlot[] = []): void {
		for (const slot of redacted) this.#redacted.set(slot.slot, slot);
		this.#enqueue(Buffer.from(text), end, error => {
			if (!error) done();
		});
	}

	/** Resolves when everything that was appended before can be read, or has failed to be written. */
	written(): Promise<void> {
		return new Promise(resolve => this.#enqueue(Buffer.alloc(0), undefined, () => resolve()));
	}

	/** Resolves when everything that was appended before is durable. */
	sync(): Promise<void> {
		return new Promise((resolve, reject) => {
			this.#enqueue(Buffer.alloc(0), undefined, error => {
				if (error) return reject(error);
				// The first failure is final: a second sync could succeed although the data is lost.
				this.#file.datasync().then(resolve, failure => reject(this.#fail('sync', failure)));
			});
		});
	}

	/**
	 * Returns the messages after this position: at most `limit`, and no more after `pageBytes`, but at least one if
	 * there is one. Only messages that are in the file. The range is after 0 if the log begins with them. Rejects with a
	 * UserError if they are damaged.
	 */
	async read(after: number, limit: number, pageBytes = 262_144): Promise<MessageRange> {
		const messages: ChatMessage[] = [];
		// Messages are missing only before the first one of the log.
		const through = (end: number) => ({after: end - after > messages.length ? 0 : after, end, messages});
		if (limit < 1 || after >= this.#end.position) return through(after);
		let end = after;
		let size = 0;
		for (let mark = this.#lastMark(({position}) => position <= after); ; mark++) {
			for (const slot of await this.#readFrom(mark)) {
				if (slot.end.position <= after) continue;
				for (const line of linesOf(this.#path, slot)) {
					if (!('text' in line) || line.position <= after) continue;
					messages.push(line);
					size += 2 * line.text.length + 100;
					if (messages.length >= limit || size >= pageBytes) return through(line.position);
				}

				end = slot.end.position;
			}

			if (mark >= this.#marks.length - 1) return through(end);
		}
	}

	/**
	 * The section with this position, or the last one. Hashes are not computed, as that would take longer than to search the
	 * section: `checkNext` checks all of them in turn, and `read` what somebody gets. `spare`: its memory is used if it is long
	 * enough, because a search reads thousands of sections.
	 */
	async readSection(position: number, spare?: Buffer): Promise<LogSection> {
		const mark = this.#lastMark(each => each.position < position);
		const [from, to = this.#end] = this.#marks.slice(mark, mark + 2);
		const bytes = await readAt(this.#file, from!.bytes, to.bytes - from!.bytes, spare);
		return {after: from!.position, end: to.position, bytes};
	}

	/** What a slot has, with the positions of its messages: those after `after`, up to `end`. */
	async readSlot(slot: Slot): Promise<SlotReport & {readonly after: number; readonly end: number}> {
		const mark = this.#lastMark(each => each.slot < slot);
		const first = Math.max(0, mark - sectionsAround);
		const slots: LogSlot[] = [];
		for (let at = first; at <= mark + sectionsAround && at < this.#marks.length; at++)
			slots.push(...(await this.#readFrom(at)));
		const index = slots.findIndex(({end}) => end.slot === slot);
		const found = slots[index];
		const {position} = slots[index - 1]?.end ?? this.#marks[first]!;
		const near = found ? slots.slice(Math.max(0, index - slotsAround), index + slotsAround) : [];
		return {
			slot,
			kinds: found ? [...new Set(linesOf(this.#path, found).map(kindOf))] : [],
			from: near[0]?.end.slot ?? 0,
			through: near.at(-1)?.end.slot ?? 0,
			// Within a text, its quotes would be escaped.
			noOps: near.filter(({lines}) => lines.includes('"noOp":true}')).map(({end}) => end.slot),
			after: position,
			end: found?.end.position ?? position,
		};
	}

	/** For a peer that has the log up to this byte: what follows, as far as possible up to the end of a slot. */
	async readPart(from: number, maxBytes: number): Promise<LogPart> {
		const end = this.#end;
		const isNear = ({bytes}: LogPoint) => bytes >= from && bytes <= from + maxBytes;
		const known = isNear(end) ? end : this.#marks.findLast(mark => isNear(mark) && mark.bytes > from);
		const length = (known?.bytes ?? Math.min(from + maxBytes, end.bytes)) - from;
		const bytes = await readAt(this.#file, from, Math.max(0, length));
		// Texts may have disappeared meanwhile.
		const redacted = [...this.#redacted.values()].filter(({texts}) =>
			texts.some(([start, to]) => to > from && start < from + length),
		);
		const part = {hash: known?.hash, logBytes: end.bytes};
		if (redacted.length === 0) return {...part, bytes};
		return {...part, redacted, bytes: redacted.reduce((rest, slot) => withoutTexts(rest, from, slot), bytes)};
	}

	/** Checks the next part of the file. Rejects with a UserError if it is damaged. */
	async checkNext(): Promise<void> {
		const next = this.#checked + marksPerCheck;
		await this.#readFrom(this.#checked, next);
		this.#checked = next < this.#marks.length ? next : 0;
	}

	/** The last mark that is before something, or else the first one. Long logs have ten thousand marks. */
	#lastMark(isBefore: (mark: LogPoint) => boolean): number {
		let [from, to] = [0, this.#marks.length];
		while (to - from > 1) {
			const middle = (from + to) >>> 1;
			if (isBefore(this.#marks[middle]!)) from = middle;
			else to = middle;
		}

		return from;
	}

	/** The slots from a mark to a later one, or to the end of the file. */
	async #readFrom(mark: number, toMark = mark + 1): Promise<readonly LogSlot[]> {
		const slots: LogSlot[] = [];
		const to = this.#marks[toMark] ?? this.#end;
		for await (const some of readSlots(this.#path, this.#file, this.#marks[mark]!, to, this.#redacted))
			for (const {end, lines} of some) slots.push({end, lines: Buffer.from(lines)});
		return slots;
	}

	/**
	 * From now on, nobody who reads these messages gets their texts. They must be in the file. Resolves with what has to be
	 * durable before `overwriteTexts`.
	 */
	async redact(positions: readonly number[]): Promise<RedactedSlots> {
		for (const position of positions) {
			if (this.#redactedPositions.has(position)) continue;
			this.#redactedPositions.add(position);
			const mark = this.#lastMark(each => each.position < position);
			const slots = await this.#readFrom(mark);
			const index = slots.findIndex(({end}) => end.position >= position);
			const {end, lines} = slots[index]!;
			const before = slots[index - 1]?.end ?? this.#marks[mark]!;
			const found = findText(lines, before.bytes, position);
			// It was blank before, in the log of a peer or of another cluster.
			if (!found) continue;
			const {slot, hash} = end;
			const texts = [...(this.#redacted.get(slot)?.texts ?? []), found];
			const redactedHash = nextHash(before.hash, withoutTexts(lines, before.bytes, {texts}));
			this.#redacted.set(slot, {slot, texts, hash, redactedHash});
		}

		return this.#redacted;
	}

	/** Removes these texts from the file, up to a byte before which nothing will be written again from the journal. */
	async overwriteTexts(toByte: number): Promise<void> {
		await overwriteTexts(this.#file, this.#redacted, toByte).catch(error => {
			throw this.#fail('write', error);
		});
	}

	/** Writes what was appended, and closes the file. Later appends are ignored. */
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
	 * Writes everything that was appended in this turn of the event loop with one system call. It is
	 * synchronous, because copying into the page cache takes less time than a round trip to a thread. With
	 * threads here and in the journal, a client waited 1.7 ms per message instead of 1.1 ms.
	 */
	#writeAll(): void {
		this.#isWriteScheduled = false;
		const writes = this.#queue;
		this.#queue = [];
		const bytes = writes.length === 1 ? writes[0]!.bytes : Buffer.concat(writes.map(write => write.bytes));
		const failure = this.#write(bytes);
		const error = failure === undefined ? (this.#finalError ?? null) : this.#fail('write', failure);
		if (!error)
			for (const {end} of writes) {
				if (!end) continue;
				this.#end = end;
				addMark(this.#marks, end);
			}

		for (const {done} of writes) done(error);
	}

	/** Returns the error, if any. */
	#write(bytes: Buffer): unknown {
		try {
			writeAt(this.#file, bytes, this.#end.bytes);
			return undefined;
		} catch (error) {
			return error;
		}
	}

	/** Reports the first error, and fails all pending and later operations with it. */
	#fail(operation: 'write' | 'sync', cause: unknown): Error {
		if (this.#finalError) return this.#finalError;
		const {message} = cause as Error;
		const advice = /^(?:ENOSPC|EDQUOT)/.test(message) ? 'free some space on the disk' : 'check the disk';
		const text = `cannot ${operation} ${this.#path}: ${message}; ${advice}, then start again`;
		const error = new UserError(text, 1, {cause});
		this.#finalError = error;
		const writes = this.#queue;
		this.#queue = [];
		this.#onError(error);
		for (const {done} of writes) done(error);
		return error;
	}
}

type PendingWrite = {
	readonly bytes: Buffer;
	readonly end: LogPoint | undefined;
	readonly done: (error: Error | null) => void;
};
