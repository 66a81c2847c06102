import {headerBytes, recordAt} from '../../../source/replication/journal/record.ts';
import type {Random} from '../../../source/simulation/random.ts';
import type {Image} from '../../../source/simulation/simulated-disk.ts';

const sectorBytes = 512;

/** Changes the bytes of a journal in place. */
export type Corruption = (image: Image, random: Random) => void;

/** Flips one journal bit. Spares the payload of the last record, where corruption looks like a torn write. */
export const flippedBit: Corruption = (image, random) => {
	const files = filesOf(image, {sparesEmptyRecord: false});
	if (files.length === 0) return;
	const {content, end} = random.pick(files);
	content[random.below(end)]! ^= 1 << random.below(8);
};

/**
 * Overwrites a synced sector with zeros or with another sector's data. Spares the last record even if it is
 * empty, because a journal that has lost its whole tail looks as if the tail had never been written.
 */
export const misdirectedWrite: Corruption = (image, random) => {
	const files = filesOf(image, {sparesEmptyRecord: true});
	if (files.length === 0) return;
	const {content, end} = random.pick(files);
	const whole = Math.floor(end / sectorBytes);
	const at = random.below(Math.max(1, whole)) * sectorBytes;
	// Files shorter than a sector count as one.
	const to = Math.min(at + sectorBytes, end);
	const other = random.pick(files);
	const from = random.below(Math.ceil(other.end / sectorBytes)) * sectorBytes;
	const misplaced = Buffer.from(other.content.subarray(from, from + sectorBytes));
	content.fill(0, at, to);
	if (random.chance(0.5)) misplaced.copy(content, at, 0, to - at);
};

/**
 * Returns each journal segment with the end of its corruptible range. Segments without such a range are
 * omitted.
 */
function filesOf(
	image: Image,
	{sparesEmptyRecord}: {readonly sparesEmptyRecord: boolean},
): {readonly content: Buffer; readonly end: number}[] {
	const segments = [...image].filter(([path]) => path.endsWith('.segment')).sort();
	const files = segments.map(([, content]) => {
		let [last, end] = [0, 0];
		for (let group = recordAt(content, 0); group; group = recordAt(content, end))
			[last, end] = [end, end + group.bytes.length];
		return {content, last, end};
	});
	const newest = files.findLast(({end}) => end > 0);
	if (newest && (sparesEmptyRecord || newest.end > newest.last + headerBytes)) newest.end = newest.last;
	return files.filter(({end}) => end > 0);
}
