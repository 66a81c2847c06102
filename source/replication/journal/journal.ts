import {dirname} from 'node:path';
import {UserError} from '../../common/errors.ts';
import {toUserError} from '../../common/system-errors.ts';
import {assert, type JournalEntry} from '../../consensus/index.ts';
import type {FileOperations} from '../disk/disk.ts';
import type {Host} from '../environment.ts';
import {SyncTimer} from '../latency/sync-timer.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import type {DurableLog} from './durable-log.ts';
import {encodeEntry} from './entry-codec.ts';
import type {JournalLengths} from './journal-lengths.ts';
import {type LogPoint, logStart} from './log-point.ts';
import {headerBytes, type RecordId, writeHeader} from './record.ts';
import {RecordBuffer} from './record-buffer.ts';
import {encodeStart, type RecoveredJournal, recoverJournal} from './recovery.ts';
import {createSegment, listSegments, removeSegments, type Segment, trimSegments} from './segment.ts';

export type JournalOptions<Command> = {
	readonly host: Pick<Host, 'clock' | 'disk'>;
	readonly values: ValueCodec<Command>;
	/** A directory created by `createJournal`. A directory without records has lost data, and is refused. */
	readonly directory: string;
	readonly segmentBytes: number;
	/**
	 * Called once, with the first disk error, after which no `done` is called. The replica must stop: retrying
	 * a failed sync may succeed even though the data is lost.
	 */
	readonly onError: (error: UserError) => void;
	/** Detects the loss of the last records, which otherwise goes unnoticed. */
	readonly lengths?: JournalLengths;
	/** Called once the journal has been read. If it rejects, so does `open`, and no file has been changed. */
	readonly beforeWriting?: ((content: JournalContent<Command>) => Promise<void>) | undefined;
};

/** The content of a journal when it is opened, and the `run` that it will have. */
export type JournalContent<Command> = JournalStart<Command> & {readonly run: number};

export type OpenJournal<Command> = Pick<RecoveredJournal, 'start' | 'tornAt'> & {
	readonly entries: readonly JournalEntry<Command>[];
	readonly journal: Journal<Command>;
};

/**
 * Idle time after which an empty record is appended, so that recovery cannot mistake damage to the last
 * record for a torn write.
 */
const idleMs = 100;

/** The number of segments above which a journal is fragmented. Each run that writes leaves at least one. */
const maxSegments = 100;

type PendingRecord = {
	readonly buffer: RecordBuffer;
	readonly callbacks: (() => void)[];
	/**
	 * True if the record holds entries from `append`. A record with only deferred entries may safely be lost.
	 */
	isAwaited: boolean;
	/** True if the record starts a new segment and supersedes all older ones. */
	readonly isRotation: boolean;
	/** The number of the segment that holds the record, assigned when it is written. */
	segment: number;
};

/**
 * The write-ahead log of a replica: a chain of checksummed records, stored in segment files. Entries appended
 * while a record is being written go into the next one (group commit).
 *
 * A crash can tear only the last record, and recovery discards it. To tell damage to an acknowledged record
 * from a torn write, every such record is soon followed by another, which is empty if the journal is idle or
 * closing. `JournalLengths` also tracks, with some delay, which records were durable.
 *
 * A record collects entries in `#queue`, becomes `#writing` while it is written and synced, and is then
 * durable. Only then do its callbacks run. Between calls:
 *
 * - `#lastRecord` is one ahead of `#lastDurableRecord` while `#writing` is set, and equal to it otherwise. At
 *   most one record is therefore unsynced, and recovery can treat a bad record before it as damage.
 * - `#writing` is no longer in the queue, so no entry can join it after its checksum has been computed.
 * - Only a rotation adds a record to a queue that is not empty. Other entries join the last queued record,
 *   and share its sync.
 * - Once `#error` is set, no further record is started or counted as durable, because a retried sync can
 *   succeed although the data is lost.
 */
export class Journal<Command> implements DurableLog<Command> {
	/** A number that increases with every start of the replica. */
	readonly run: number;
	readonly syncs: SyncTimer;
	readonly #options: JournalOptions<Command>;
	readonly #files: FileOperations;
	#segment: Segment;
	/** The next segment, preallocated so that no append has to wait for it. */
	#nextSegment: Segment | undefined;
	#segmentPreparation: Promise<void> | undefined;
	/** The latest record, which may still be being written. */
	#lastRecord: RecordId;
	#lastDurableRecord: RecordId;
	/** True if the last record contains nothing that was acknowledged. */
	#isLastRecordExpendable: boolean;
	/** True once this run has queued a record. */
	#hasNewRecords = false;
	#bytesSinceRotation: number;
	#isFragmented: boolean;

	/** Records waiting to be written, oldest first. New entries go into the last one. */
	#queue: PendingRecord[] = [];
	#writing: PendingRecord | undefined;
	#spareBuffer: RecordBuffer | undefined;
	/** The monotonic time at which the journal becomes idle; undefined while no timer is running. */
	#idleAtMs: number | undefined;
	#isClosing = false;
	#error: UserError | undefined;
	readonly #failureCallbacks = new Set<(error: UserError) => void>();

	private constructor(options: JournalOptions<Command>, segment: Segment, recovered: RecoveredJournal) {
		const {number, checksum, bytes} = recovered.lastRecord;
		this.#options = options;
		this.#files = options.host.disk;
		this.syncs = new SyncTimer(options.host.clock.now);
		this.#segment = segment;
		// Every start creates a new segment.
		this.run = segment.number;
		this.#lastRecord = {number, checksum};
		this.#lastDurableRecord = this.#lastRecord;
		this.#isLastRecordExpendable = bytes.length === headerBytes;
		this.#bytesSinceRotation = recovered.bytesSinceRotation;
		this.#isFragmented = recovered.segmentCount > maxSegments;
		this.#restartIdleTimer();
		this.#prepareNextSegment();
	}

	/**
	 * Recovers the journal and discards a torn write. Rejects with a UserError if the journal is damaged.
	 * Copies the last record to a new segment, because after a failed sync it may be readable but not durable.
	 * Before that, it frees the space that earlier runs have preallocated, so a full disk regains it too.
	 */
	static async open<Command>(options: JournalOptions<Command>): Promise<OpenJournal<Command>> {
		const {values, directory, segmentBytes, lengths} = options;
		const {disk} = options.host;
		const fail = (error: unknown): never => {
			throw toUserError(directory, error);
		};
		const recovered = await recoverJournal(disk, values, directory, lengths?.own).catch(fail);
		const {start, entries, tornAt, lastRecord, highestSegment, obsoleteSegments} = recovered;
		const run = highestSegment + 1;
		await options.beforeWriting?.({start, entries, run});
		await trimSegments(disk, recovered.trimmableSegments).catch(fail);
		const segment = await createSegment(disk, directory, run, segmentBytes, lastRecord.bytes).catch(fail);
		await removeSegments(disk, directory, obsoleteSegments).catch(fail);
		return {journal: new Journal(options, segment, recovered), start, entries, tornAt};
	}

	get durableRecords(): number {
		return this.#lastDurableRecord.number;
	}

	/** The number of bytes written since the last rotation, which decides when a checkpoint is due. */
	get bytesSinceRotation(): number {
		return this.#bytesSinceRotation;
	}

	/** True if the journal was opened with more than `maxSegments` segments, and has not been rotated since. */
	get isFragmented(): boolean {
		return this.#isFragmented;
	}

	append(entries: readonly JournalEntry<Command>[], done: () => void): void {
		if (this.#isClosedOrFailed) return;
		if (entries.length > 0 || this.#queue.length > 0) {
			const record = this.#addToRecord(entries);
			record.isAwaited = true;
			record.callbacks.push(done);
			this.#writeIfAwaited();
		} else if (this.#writing) this.#writing.callbacks.push(done);
		else queueMicrotask(done);
	}

	defer(entries: readonly JournalEntry<Command>[]): void {
		if (this.#isClosedOrFailed || entries.length === 0) return;
		this.#addToRecord(entries);
		this.#restartIdleTimer();
	}

	/** Resolves once the next segment exists. A rotation that had to wait for it would delay later appends. */
	async readyToRotate(): Promise<void> {
		while (!this.#nextSegment && !this.#isClosedOrFailed) await this.#segmentPreparation;
	}

	/**
	 * Starts a new journal with these entries, after everything appended or deferred so far. The checkpoint at
	 * `start` must be durable. Resolves once the older segments are removed. Rejects with a UserError if the
	 * disk fails or the journal is closed.
	 */
	async rotate({start, entries}: JournalStart<Command>): Promise<void> {
		this.#assertOpen();
		const record = this.#beginRecord(true);
		record.buffer.append(encodeStart(start));
		for (const entry of entries) record.buffer.append(encodeEntry(this.#options.values, entry));
		await this.#whenDurable(record);
		const {directory, host} = this.#options;
		const segments = await listSegments(host.disk, directory);
		const older = segments.filter(({number}) => number < record.segment).map(({path}) => path);
		await removeSegments(this.#files, directory, older);
		this.#isFragmented = false;
	}

	/**
	 * Writes pending entries and a final empty record. Later appends are ignored. A run that has only copied an
	 * empty record adds none, so that the next start can remove its segment.
	 */
	async close(): Promise<void> {
		if (this.#isClosedOrFailed) return this.#options.lengths?.save();
		this.#isClosing = true;
		if (this.#hasNewRecords) await this.#whenDurable(this.#addToRecord([]));
		if (!this.#isLastRecordExpendable) await this.#whenDurable(this.#addToRecord([]));
		assert(!this.#writing && this.#queue.length === 0, 'a closed journal has no pending record');
		await this.#segmentPreparation;
		await this.#options.lengths?.save();
		await this.#files.close(this.#segment.fd);
		if (this.#nextSegment) await this.#files.close(this.#nextSegment.fd);
	}

	get #isClosedOrFailed(): boolean {
		return this.#isClosing || this.#error !== undefined;
	}

	#assertOpen(): void {
		if (this.#isClosedOrFailed)
			throw this.#error ?? new UserError(`${this.#options.directory}: the journal is closed`);
	}

	#addToRecord(entries: readonly JournalEntry<Command>[]): PendingRecord {
		const record = this.#queue.at(-1) ?? this.#beginRecord(false);
		for (const entry of entries) record.buffer.append(encodeEntry(this.#options.values, entry));
		return record;
	}

	#beginRecord(isRotation: boolean): PendingRecord {
		const buffer = this.#spareBuffer ?? new RecordBuffer();
		this.#spareBuffer = undefined;
		const record = {buffer, callbacks: [], isAwaited: isRotation, isRotation, segment: 0};
		this.#queue.push(record);
		this.#hasNewRecords = true;
		return record;
	}

	#whenDurable(record: PendingRecord): Promise<void> {
		return new Promise((resolve, reject) => {
			this.#failureCallbacks.add(reject);
			record.callbacks.push(() => {
				this.#failureCallbacks.delete(reject);
				resolve();
			});
			this.#writeIfAwaited();
		});
	}

	/** Starts the next write if a callback is waiting. Deferred entries wait until the journal is idle. */
	#writeIfAwaited(): void {
		if (this.#queue.length > 1 || this.#queue[0]?.callbacks.length) this.#write();
		else if (!this.#isClosedOrFailed) this.#restartIdleTimer();
	}

	/** Postpones the idle deadline. Reuses the timer, because this runs after every write. */
	#restartIdleTimer(): void {
		const {clock} = this.#options.host;
		const check = () => {
			const remainingMs = this.#idleAtMs! - clock.now();
			if (remainingMs > 0) return void clock.schedule(check, remainingMs);
			this.#idleAtMs = undefined;
			this.#onIdle();
		};
		if (this.#idleAtMs === undefined) clock.schedule(check, idleMs);
		this.#idleAtMs = clock.now() + idleMs;
	}

	#onIdle(): void {
		if (this.#writing || this.#isClosedOrFailed || (this.#queue.length === 0 && this.#isLastRecordExpendable))
			return;
		this.#addToRecord([]);
		this.#write();
	}

	#write(): void {
		const record = this.#queue[0];
		if (record === undefined || this.#writing || this.#error) return;
		const {bytes, length} = record.buffer;
		const isFull = this.#segment.position + length > this.#options.segmentBytes;
		if (record.isRotation || isFull) {
			if (this.#nextSegment) this.#switchSegment(this.#nextSegment);
			// Only a rotation waits for the next segment. Other records are appended to the full segment.
			else if (record.isRotation) return;
		}

		assert(this.#lastRecord === this.#lastDurableRecord, 'a record follows only a durable record');
		assert(!record.isRotation || this.#segment.position === 0, 'a rotation starts its own segment');
		this.#queue.shift();
		this.#writing = record;
		this.syncs.begin();
		const number = this.#lastRecord.number + 1;
		const checksum = writeHeader(bytes, length - headerBytes, number, this.#lastRecord.checksum);
		this.#lastRecord = {number, checksum};
		record.segment = this.#segment.number;
		this.#writeRest(record, 0, length);
	}

	#writeRest(record: PendingRecord, from: number, length: number): void {
		const {fd, position} = this.#segment;
		this.#files.write(fd, record.buffer.bytes, from, length - from, position + from, (error, written) => {
			if (error) this.#fail(error);
			// A full disk may report success after writing only part of the data, or none of it.
			else if (written === 0) this.#fail(new Error('a write to the disk made no progress'));
			else if (from + written < length) this.#writeRest(record, from + written, length);
			else this.#sync(fd, record, length);
		});
	}

	#sync(fd: number, record: PendingRecord, length: number): void {
		const done = (failed: Error | null) => (failed ? this.#fail(failed) : this.#onSynced(record, length));
		this.#files.fdatasync(fd, done);
	}

	#onSynced(record: PendingRecord, length: number): void {
		if (this.#error) return;
		assert(record === this.#writing, 'a sync completes the record that is being written');
		assert(record.buffer.length === length, 'a record does not grow while it is being written');
		this.#writing = undefined;
		this.syncs.end();
		this.#segment.position += length;
		this.#bytesSinceRotation = record.isRotation ? 0 : this.#bytesSinceRotation + length;
		this.#isLastRecordExpendable = !record.isAwaited;
		this.#spareBuffer = record.buffer.recycle();
		// Save the previous record's id, because recovery may still discard the last record as torn.
		this.#options.lengths?.updateOwn(this.#lastDurableRecord, this.#isLastRecordExpendable);
		this.#lastDurableRecord = this.#lastRecord;
		// Start the next write before running the callbacks, so they do not delay it further.
		this.#writeIfAwaited();
		for (const done of record.callbacks) done();
	}

	#switchSegment(segment: Segment): void {
		assert(segment.number === this.#segment.number + 1, 'segments are used in order');
		// The old segment is fully synced, so a failure to close it is harmless.
		this.#files.close(this.#segment.fd).catch(() => {});
		this.#segment = segment;
		this.#nextSegment = undefined;
		this.#prepareNextSegment();
	}

	#prepareNextSegment(): void {
		const {directory, segmentBytes} = this.#options;
		const number = this.#segment.number + 1;
		this.#segmentPreparation = createSegment(this.#files, directory, number, segmentBytes).then(
			segment => {
				this.#nextSegment = segment;
				if (this.#queue[0]?.isRotation) this.#write();
			},
			error => this.#fail(error),
		);
	}

	#fail(error: unknown): void {
		if (this.#error) return;
		this.#error = toUserError(this.#segment.path, error);
		this.#queue = [];
		for (const reject of this.#failureCallbacks) reject(this.#error);
		this.#options.onError(this.#error);
	}
}

/** The first record of a journal: its checkpoint, and the entries that the core needs in addition to it. */
export type JournalStart<Command> = {
	readonly start: LogPoint;
	readonly entries: readonly JournalEntry<Command>[];
};

/** Creates a journal with one record, so that an empty journal always means data loss. */
export async function createJournal<Command>(
	files: FileOperations,
	values: ValueCodec<Command>,
	directory: string,
	{start, entries}: JournalStart<Command> = {start: logStart, entries: []},
): Promise<void> {
	await files.makeDirectory(directory);
	const record = new RecordBuffer();
	record.append(encodeStart(start));
	for (const entry of entries) record.append(encodeEntry(values, entry));
	writeHeader(record.bytes, record.length - headerBytes, 1, 0);
	const {fd} = await createSegment(files, directory, 1, 0, record.bytes.subarray(0, record.length));
	await files.close(fd);
	await files.syncDirectory(dirname(directory));
}
