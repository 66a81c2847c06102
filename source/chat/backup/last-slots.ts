import {type RedactedSlots, withoutTexts} from '../state/redaction.ts';
import type {ChatValue} from '../state/types.ts';
import type {JournalValues} from './journal-values.ts';
import type {DecodedSlot, LogCopy} from './log-copy.ts';

/** The last slot of a log, with that log's redactions. Its lines were decided, but further ones may be missing. */
export type LogTail = DecodedSlot & {readonly redacted: RedactedSlots};

/**
 * Appends the slots that no log is known to hold in full. For each, it takes the first of these that exists:
 *
 * 1. A journal's decision.
 * 2. The longest tail, completed by the highest vote if the two agree. A vote never replaces a tail, because the votes
 *    that beat it may be on other machines, or may have been discarded by a checkpoint (rule R8).
 * 3. The highest vote of the slot's epoch (rules R4 and R12).
 *
 * Even a tail and a vote that agree remain unconfirmed, since a losing batch can begin like the chosen one.
 */
export function appendLastSlots(copy: LogCopy, tails: readonly LogTail[], values: JournalValues): void {
	for (;;) {
		copy.appendDecisions(values);
		const tail = findNextTail(copy, tails);
		const vote = values.latest(copy.end.slot + 1, copy.chat.configuration.epoch);
		if (vote && (!tail || completes(vote, tail, copy))) copy.appendValue(vote, 'unconfirmed');
		else if (tail) copy.appendLines(tail, 'unconfirmed');
		else return;
	}
}

/** Among the tails that begin at the end of the copy, returns one that is known to be whole, or else the longest. */
function findNextTail(copy: LogCopy, tails: readonly LogTail[]): LogTail | undefined {
	const next = tails
		.filter(({end, lines}) => end.bytes - lines.length === copy.end.bytes)
		.sort((one, other) => other.lines.length - one.lines.length);
	return next.find(({end}) => copy.isCheckpoint(end)) ?? next[0];
}

/** Whether a vote yields the lines of a tail, and possibly more. A checkpoint at their slot settles the question. */
function completes(vote: ChatValue, tail: LogTail, copy: LogCopy): boolean {
	if (copy.isCheckpoint(tail.end)) return false;
	const {lines, end} = copy.preview(vote);
	const erased = withoutTexts(lines, copy.end.bytes, tail.redacted.get(end.slot) ?? {texts: []});
	return copy.isCheckpoint(end) || erased.subarray(0, tail.lines.length).equals(tail.lines);
}
