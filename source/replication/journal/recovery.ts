import {type LogPoint, logStart} from '../../chat/state/log-walk.ts';
import {stateLost, UserError} from '../../common/errors.ts';
import type {JournalEntry} from '../../consensus/index.ts';
import {type FileReader, realReader, withSharedMemory} from '../disk/file-system.ts';
import type {ValueCodec} from '../wire/value-codec.ts';
import {decodeEntry} from './entry-codec.ts';
import {type JournalRecord, magic, payloadOf, type RecordId, recordAt} from './record.ts';
import {listSegments} from './segment.ts';

export type RecoveredJournal = {
	/** Where the chat log was durable when the journal began. It has what was decided after that. */
	readonly start: LogPoint;
	readonly entryCount: number;
	readonly recordCount: number;
	/** The last intact record. It may be readable although it never became durable. */
	readonly lastRecord: JournalRecord;
	/** Where the journal ends with an unfinished write. */
	readonly tornAt: {readonly path: string; readonly offset: number} | undefined;
	readonly bytesSinceRotation: number;
	readonly highestSegment: number;
	/** Segments that are not needed once the last record has been copied to a new one. */
	readonly obsoleteSegments: readonly string[];
};

/** What a segment has. Its records follow each other, so the first and the last one say which they are. */
type SegmentScan = {
	readonly number: number;
	readonly path: string;
	readonly first: JournalRecord | undefined;
	readonly last: JournalRecord | undefined;
	/** Checksum of the record that the journal is known to have had; undefined if it is in another segment. */
	readonly knownChecksum: number | undefined;
	readonly intactBytes: number;
	/** Whether anything but zeros follows them. */
	readonly isTorn: boolean;
	readonly laterRecord: number | undefined;
};

/**
 * `r SLOT POSITION BYTES HASH`: a journal begins here. The record has everything that the core still needs, and the chat log
 * has the rest up to this point. So records before it are obsolete.
 */
const startPattern = /^r (\d+) (\d+) (\d+) ([0-9a-f]{64})$/;
export const encodeStart = ({slot, position, bytes, hash}: LogPoint): string =>
	`r ${slot} ${position} ${bytes} ${hash}\n`;

function startIn(record: JournalRecord): LogPoint | undefined {
	const payload = payloadOf(record);
	const [, slot, position, bytes, hash] = startPattern.exec(payload.slice(0, payload.indexOf('\n'))) ?? [];
	return hash === undefined
		? undefined
		: {slot: Number(slot), position: Number(position), bytes: Number(bytes), hash};
}

/** Reads a journal with all its entries; see `readJournal`. */
export async function recoverJournal<Command>(
	values: ValueCodec<Command>,
	directory: string,
	known?: RecordId,
	reader?: FileReader,
): Promise<RecoveredJournal & {readonly entries: readonly JournalEntry<Command>[]}> {
	const entries: JournalEntry<Command>[] = [];
	return {...(await readJournal(values, directory, entry => entries.push(entry), known, reader)), entries};
}

/**
 * Reads a journal of which nothing is lost, and hands over its entries in order. Tries again, because a running replica may
 * change it meanwhile: then entries come again.
 */
export async function readRunningJournal<Command>(
	...journal: Parameters<typeof readJournal<Command>>
): Promise<RecoveredJournal> {
	for (let tries = 5; ; tries--) {
		try {
			return await readJournal(...journal);
		} catch (error) {
			if (tries <= 1) throw error;
		}
	}
}

/**
 * Reads a journal, and hands over its entries in order. Rejects with a UserError if records are damaged or missing; see
 * `recoverSegments`. `known` must have been read before, so that it is not newer than the journal if another process is writing.
 *
 * Reads the segments twice, in the same memory: journals are long, and their entries take several times as much in memory.
 */
export async function readJournal<Command>(
	values: ValueCodec<Command>,
	directory: string,
	onEntry: (entry: JournalEntry<Command>, line: string) => void,
	known?: RecordId,
	files: FileReader = realReader,
): Promise<RecoveredJournal> {
	const reader = withSharedMemory(files);
	const segmentFiles = await listSegments(reader, directory);
	const scans: SegmentScan[] = [];
	// The newest first, so that the older ones are complete even if another process is writing.
	for (const file of segmentFiles.toReversed())
		scans.unshift({...file, ...scanSegment(await reader.read(file.path), known)});
	const {segments, journal} = recoverSegments(directory, scans, known);
	let entryCount = 0;
	for (const {path, intactBytes, repeatedBytes} of segments) {
		const content = await reader.read(path);
		for (let at = repeatedBytes; at < intactBytes; ) {
			const record = recordAt(content, at);
			if (!record) throw journalDamaged(`${path}: damaged at byte ${at}`, 'where it was intact before');
			for (const line of linesOf(record)) {
				onEntry(decodeLine(values, line, record, path), line);
				entryCount++;
			}

			at += record.bytes.length;
		}
	}

	return {...journal, entryCount};
}

/** The entries of a record, without where the journal begins. */
function linesOf(record: JournalRecord): readonly string[] {
	const lines = payloadOf(record).split('\n').slice(0, -1);
	return startIn(record) ? lines.slice(1) : lines;
}

function decodeLine<Command>(
	values: ValueCodec<Command>,
	line: string,
	{number}: JournalRecord,
	path: string,
): JournalEntry<Command> {
	const entry = decodeEntry(values, line);
	if (entry) return entry;
	throw new UserError(
		`${path}: record ${number} holds something that this version does not know; was it written by another release of paxos-chat?`,
	);
}

/**
 * Distinguishes an unfinished write from damage. A record is written only when the previous one is durable,
 * so a crash can leave only the last one unfinished: it is ignored. If an intact record follows damaged
 * bytes, or if the journal ends before a record that it is known to have had, then an acknowledged record is
 * lost. This throws a UserError with the position.
 */
function recoverSegments(directory: string, scans: readonly SegmentScan[], known?: RecordId) {
	// It begins a segment, and may be repeated by the next one.
	const first = scans.findLast(scan => scan.first && startIn(scan.first))?.first;
	const segments = chainSegments(scans, first?.number ?? 1);
	// It was created with a record.
	const lastRecord = segments.at(-1)?.last;
	if (!lastRecord) throw stateLost(`${directory}: the journal is empty`);
	if (known) checkKnown(known, segments);
	const bytes = segments.reduce((sum, {intactBytes, repeatedBytes}) => sum + intactBytes - repeatedBytes, 0);
	const isKept = ({path}: SegmentScan) => segments.some(segment => segment.path === path);
	const torn = scans.slice(scans.findLastIndex(isKept)).find(({isTorn}) => isTorn);
	const isObsolete = (scan: SegmentScan) => !isKept(scan) || scan.first?.number === lastRecord.number;
	const journal = {
		start: (first && startIn(first)) ?? logStart,
		recordCount: lastRecord.number - segments[0]!.first!.number + 1,
		lastRecord,
		tornAt: torn && {path: torn.path, offset: torn.intactBytes},
		bytesSinceRotation: bytes - (first?.bytes.length ?? 0),
		highestSegment: scans.at(-1)?.number ?? 0,
		obsoleteSegments: scans.filter(isObsolete).map(({path}) => path),
	};
	return {segments, journal};
}

/** `repeatedBytes`: the length of a first record that the segment before has, too. */
type ChainedSegment = SegmentScan & {readonly repeatedBytes: number};

/** Throws if the journal ends before this record, or has another one in its place. */
function checkKnown({number, checksum}: RecordId, segments: readonly ChainedSegment[]): void {
	const {last, path, intactBytes} = segments.at(-1)!;
	if (last!.number < number)
		throw journalDamaged(
			`${path}: damaged at byte ${intactBytes}`,
			`record ${number} was on disk once and is gone`,
		);
	const found = segments.findLast(({knownChecksum}) => knownChecksum !== undefined);
	if (found && found.knownChecksum !== checksum)
		throw journalDamaged(found.path, `its record ${number} is another one than was once on disk`);
}

/** Returns the segments that have the records from `firstNumber` on. */
function chainSegments(scans: readonly SegmentScan[], firstNumber: number): readonly ChainedSegment[] {
	const chain: ChainedSegment[] = [];
	for (const scan of scans) {
		const {first, path, intactBytes, laterRecord} = scan;
		// The first record that is needed begins a segment, so older ones are skipped as a whole.
		if ((first?.number ?? laterRecord ?? firstNumber) < firstNumber) continue;
		if (laterRecord !== undefined) throw damagedBefore(laterRecord, path, intactBytes);
		if (first === undefined) continue;
		const last = chain.at(-1)?.last;
		if (last && isRepeated(first, last)) {
			chain.push({...scan, repeatedBytes: first.bytes.length});
			continue;
		}

		if (last ? !isSuccessor(first, last) : first.number !== firstNumber)
			throw damagedAfter(last?.number ?? firstNumber - 1, path, first);
		chain.push({...scan, repeatedBytes: 0});
	}
	return chain;
}

/** Each start copies the last record to the beginning of a new segment. */
const isRepeated = (first: JournalRecord, last: RecordId) =>
	first.number === last.number && first.checksum === last.checksum;
const isSuccessor = (first: JournalRecord, last: RecordId) =>
	first.number === last.number + 1 && first.previousChecksum === last.checksum;

const damagedBefore = (laterRecord: number, path: string, offset: number) =>
	journalDamaged(`${path}: damaged at byte ${offset}`, `record ${laterRecord} after it is intact`);
const damagedAfter = (last: number, path: string, first: JournalRecord) =>
	journalDamaged(path, `it begins with record ${first.number}, but record ${last + 1} is damaged or missing`);
const journalDamaged = (location: string, reason: string) => stateLost(`${location}, ${reason}`);

function scanSegment(content: Buffer, known?: RecordId): Omit<SegmentScan, 'number' | 'path'> {
	let [first, last, knownChecksum, laterRecord]: [JournalRecord?, JournalRecord?, number?, number?] = [];
	let intactBytes = 0;
	for (;;) {
		const record = recordAt(content, intactBytes);
		if (!record) break;
		if (last && !isSuccessor(record, last)) {
			laterRecord = record.number;
			break;
		}
		first ??= copyOf(record);
		last = record;
		if (record.number === known?.number) knownChecksum = record.checksum;
		intactBytes += record.bytes.length;
	}
	for (let at = intactBytes; laterRecord === undefined; at++) {
		at = content.indexOf(magic, at);
		if (at === -1) break;
		laterRecord = recordAt(content, at)?.number;
	}
	const isTorn = !isAllZeros(content.subarray(intactBytes));
	return {first, last: last && copyOf(last), knownChecksum, intactBytes, isTorn, laterRecord};
}

/** The memory of the segment is used again. */
const copyOf = (record: JournalRecord): JournalRecord => ({...record, bytes: Buffer.from(record.bytes)});

const zeros = Buffer.alloc(1 << 16);

function isAllZeros(buffer: Buffer): boolean {
	for (let at = 0; at < buffer.length; at += zeros.length) {
		const part = buffer.subarray(at, at + zeros.length);
		if (!part.equals(zeros.subarray(0, part.length))) return false;
	}
	return true;
}
