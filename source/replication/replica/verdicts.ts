/**
 * The files that keep a replica stopped once its peers have proved its storage unfit. Without them, a
 * restarted replica would vote and answer until the peers had proved it again, or forever if they are down.
 */
import {join} from 'node:path';
import {storageLostError} from '../../common/errors.ts';
import type {ReplicaId} from '../../consensus/index.ts';
import {decodeChecksummed, encodeChecksummed} from '../disk/checksummed-json.ts';
import {type Disk, writeAtomically} from '../disk/disk.ts';
import type {Divergence} from './divergence-detector.ts';

/** The evidence for each kind of verdict, by the name of its file. */
export type Verdicts = {
	readonly diverged: Divergence;
	/** The storage is an older copy: `peer` has seen it with a longer journal. */
	readonly outdated: {readonly peer: ReplicaId};
};

export const verdictPath = (directory: string, kind: keyof Verdicts): string => join(directory, kind);

/** Records a verdict durably. */
export const writeVerdict = <Kind extends keyof Verdicts>(
	disk: Disk,
	directory: string,
	kind: Kind,
	evidence: Verdicts[Kind],
): Promise<void> => writeAtomically(verdictPath(directory, kind), encodeChecksummed(evidence), disk);

/** Resolves with the evidence for a verdict; undefined if there is none. Rejects if its file is damaged. */
export async function readVerdict<Kind extends keyof Verdicts>(
	disk: Disk,
	directory: string,
	kind: Kind,
): Promise<Verdicts[Kind] | undefined> {
	const path = verdictPath(directory, kind);
	const file = await disk.readPrivateFile(path);
	if (!file) return undefined;
	const evidence = decodeChecksummed(file.text);
	if (!evidence) throw storageLostError(`${path} is damaged`);
	return evidence as Verdicts[Kind];
}
