/** The chat log's sparse index. Reads and checks always cover whole sections, from one mark to the next. */
import type {LogPoint} from '../../../replication/index.ts';
import {type TimeSpan, timeSpanOf} from '../../model/state/period.ts';

/** The start of a section, with a span that covers the times in that section, if it is known. */
export type LogMark = LogPoint & {readonly times?: TimeSpan};

/** The distance between marks. */
const markBytes = 65_536;

/**
 * Indexes the `lines` of whole slots, whose `end` becomes a mark if it is at least `markBytes` past the last one. Given
 * its `start`, a long slot without messages, such as a state, gets a section of its own that readers can skip.
 */
export function addMark(marks: LogMark[], lines: Buffer, end: LogPoint, start = end): void {
	const isSkippable = end.position === start.position && end.bytes >= start.bytes + markBytes;
	if (isSkippable && start.bytes > marks.at(-1)!.bytes) marks.push({...start, times: []});
	const last = marks.at(-1)!;
	const times = last.bytes + lines.length === end.bytes ? ([] as const) : last.times;
	if (times && !isSkippable) marks[marks.length - 1] = {...last, times: timeSpanOf(lines, times)};
	if (end.bytes >= last.bytes + markBytes) marks.push({...end, times: []});
}
