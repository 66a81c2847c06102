import type {Disk, LogPoint} from '../../replication/index.ts';
import {decodeChecksummed, encodeChecksummed, writeAtomically} from '../../replication/index.ts';
import type {StateSnapshot} from '../state/replicated-state.ts';
import {decodeState, encodeState} from '../state/state-codec.ts';

/** The state after a slot, and where the log up to there has marks: see ChatLog. */
export type StateCache = {readonly state: StateSnapshot; readonly marks: readonly LogPoint[]};

const format = 5;

/**
 * Stores a state, so that the next start need not read the whole chat log. Nothing depends on this file: without it, the
 * state follows from the log.
 */
export async function writeStateCache(
	path: string,
	{state: {end, ...content}, marks}: StateCache,
	disk: Disk,
): Promise<void> {
	const text = encodeChecksummed({format, end, marks: marks.map(toRow), state: encodeState(content)});
	await writeAtomically(path, text, disk);
}

/** Undefined if the file is missing, damaged, or of another version. */
export async function readStateCache(path: string, disk: Disk): Promise<StateCache | undefined> {
	const {format: written, ...data} = decodeChecksummed((await disk.readPrivateFile(path))?.text ?? '') ?? {};
	if (written !== format) return undefined;
	// Its checksum is right, so a replica has written it.
	const {end, marks, state: encoded} = data as {end: LogPoint; marks: readonly Row[]; state: unknown};
	const state = decodeState(encoded);
	return state && {state: {...state, end}, marks: marks.map(fromRow)};
}

type Row = readonly [slot: number, position: number, bytes: number, hash: string];
const toRow = ({slot, position, bytes, hash: chain}: LogPoint): Row => [slot, position, bytes, chain];
const fromRow = ([slot, position, bytes, chain]: Row): LogPoint => ({slot, position, bytes, hash: chain});
