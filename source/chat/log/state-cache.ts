import type {Disk, LogPoint} from '../../replication/index.ts';
import {decodeChecksummed, encodeChecksummed, writeAtomically} from '../../replication/index.ts';
import type {StateSnapshot} from '../state/replicated-state.ts';
import {decodeState, encodeState} from '../state/state-codec.ts';

/** The state after a slot, with the chat log's index marks up to that slot (see `ChatLog`). */
export type StateCache = {readonly state: StateSnapshot; readonly marks: readonly LogPoint[]};

const format = 6;

/**
 * Caches a state, so that the next start does not have to replay the whole chat log. The file is optional:
 * the state can always be rebuilt from the log.
 */
export async function writeStateCache(
	path: string,
	{state: {end, ...content}, marks}: StateCache,
	disk: Disk,
): Promise<void> {
	const text = encodeChecksummed({format, end, marks: marks.map(toRow), state: encodeState(content)});
	await writeAtomically(path, text, disk);
}

/** Reads the state cache. Returns undefined if it is missing, damaged or in a different format. */
export async function readStateCache(path: string, disk: Disk): Promise<StateCache | undefined> {
	const {format: written, ...data} = decodeChecksummed((await disk.readPrivateFile(path))?.text ?? '') ?? {};
	if (written !== format) return undefined;
	// The checksum matched, so the data was written by a replica and can be trusted.
	const {end, marks, state: encoded} = data as {end: LogPoint; marks: readonly Row[]; state: unknown};
	const state = decodeState(encoded);
	return state && {state: {...state, end}, marks: marks.map(fromRow)};
}

type Row = readonly [slot: number, position: number, bytes: number, hash: string];
const toRow = ({slot, position, bytes, hash: chain}: LogPoint): Row => [slot, position, bytes, chain];
const fromRow = ([slot, position, bytes, chain]: Row): LogPoint => ({slot, position, bytes, hash: chain});
