/** The chat log's sparse index. Reads and checks always cover whole sections, from one mark to the next. */
import {crc32} from 'node:zlib';
import type {LogPoint} from '../../../replication/index.ts';
import {audiencesIn} from '../../model/state/audiences.ts';
import type {SectionContents} from '../../model/state/message-filter.ts';
import {timeSpanOf} from '../../model/state/period.ts';

/** The facts about a section's lines that let a reader skip them, or trust them without hashing. */
type SectionSummary = SectionContents & {
	/** Their CRC-32 when they were last known to be intact. Erasing a text changes it. */
	readonly checksum: number;
};

/** The start of a section. It has no summary while the section is empty, or if a stored index lacks one. */
export type LogMark = LogPoint & {readonly summary?: SectionSummary};

const noLines: SectionSummary = {times: [], audiences: [], checksum: 0};

/** Returns the summary of the lines that `before` summarizes, followed by `lines`. */
export function summarize(lines: Buffer, before = noLines): SectionSummary {
	const text = lines.toString('latin1');
	return {
		times: timeSpanOf(text, before.times),
		audiences: before.audiences && audiencesIn(text, before.audiences),
		checksum: crc32(lines, before.checksum),
	};
}

/** The distance between marks. */
const markBytes = 65_536;

/**
 * Indexes the `lines` of whole slots, whose `end` becomes a mark if it is at least `markBytes` past the last
 * one. Given its `start`, a long slot without messages, such as a state, gets a section of its own that
 * readers can skip.
 */
export function addMark(marks: LogMark[], lines: Buffer, end: LogPoint, start = end): void {
	const isSkippable = end.position === start.position && end.bytes >= start.bytes + markBytes;
	if (isSkippable && start.bytes > marks.at(-1)!.bytes) marks.push(start);
	const last = marks.at(-1)!;
	const before = last.bytes + lines.length === end.bytes ? noLines : last.summary;
	const summary = isSkippable ? {...noLines, checksum: crc32(lines)} : before && summarize(lines, before);
	if (summary) marks[marks.length - 1] = {...last, summary};
	if (end.bytes >= last.bytes + markBytes) marks.push(end);
}
