import type {Disk, LogPoint} from '../../../replication/index.ts';
import {checksummedChunks, decodeChecksummed, writeAtomically} from '../../../replication/index.ts';
import type {TimeSpan} from '../../model/state/period.ts';
import {noReferences} from '../../model/state/references.ts';
import type {StateSnapshot} from '../../model/state/replicated-state.ts';
import {decodeState, encodeState} from '../../model/state/state-codec.ts';
import type {LogMark} from './log-marks.ts';
import {type PackedAudiences, packAudiences, unpackAudiences} from './packed-audiences.ts';

/** The state after a slot, with the chat log's index marks up to that slot (see `ChatLog`). */
export type StateCache = {readonly state: StateSnapshot; readonly marks: readonly LogMark[]};

const format = 7;

/**
 * Caches a state, so that the next start does not have to replay the whole chat log. The file is optional:
 * the state can always be rebuilt from the log.
 */
export async function writeStateCache(
	path: string,
	{state: {end, ...content}, marks}: StateCache,
	disk: Disk,
): Promise<void> {
	const known = marks.map(({summary}) => summary?.audiences);
	const audiences = known.some(Boolean) ? packAudiences(known) : undefined;
	const chunks = checksummedChunks({
		format,
		end,
		marks: marks.map(toRow),
		audiences,
		state: encodeState(content),
	});
	await writeAtomically(path, chunks, disk);
}

/** Reads the state cache. Returns undefined if it is missing, damaged or in a different format. */
export async function readStateCache(path: string, disk: Disk): Promise<StateCache | undefined> {
	const {format: written, ...data} = decodeChecksummed((await disk.readPrivateFile(path))?.text ?? '') ?? {};
	if (written !== format) return undefined;
	// The checksum matched, so the data was written by a replica and can be trusted.
	const {end, marks: rows, audiences: packed, state: encoded} = data as Content;
	// The references need no conversion, and the schema's copy of them can take 50 MB.
	const state = decodeState({...encoded, references: noReferences});
	const audiences = packed && unpackAudiences(packed);
	const marks = rows.map((row, index) => fromRow(row, audiences?.[index]));
	return state && {state: {...state, references: encoded.references, end}, marks};
}

type Content = {
	readonly end: LogPoint;
	readonly marks: readonly Row[];
	/** The audiences of the marks' sections. Releases up to fa553be6 neither write nor read them. */
	readonly audiences?: PackedAudiences | undefined;
	readonly state: ReturnType<typeof encodeState>;
};

type Row = readonly [
	slot: number,
	position: number,
	bytes: number,
	hash: string,
	times?: TimeSpan,
	checksum?: number,
];
const toRow = ({slot, position, bytes, hash, summary}: LogMark): Row =>
	summary ? [slot, position, bytes, hash, summary.times, summary.checksum] : [slot, position, bytes, hash];
const fromRow = (
	[slot, position, bytes, hash, times, checksum]: Row,
	audiences: readonly string[] | undefined,
): LogMark => ({
	slot,
	position,
	bytes,
	hash,
	...(times && checksum !== undefined && {summary: {times, audiences, checksum}}),
});
