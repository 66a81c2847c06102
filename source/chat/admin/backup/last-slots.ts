import type {Slot} from '../../../consensus/index.ts';
import {type RedactedSlots, withoutTexts} from '../../model/state/redaction.ts';
import type {ChatValue} from '../../model/state/types.ts';
import type {JournalValues} from './journal-values.ts';
import type {DecodedSlot, LogCopy} from './log-copy.ts';

/**
 * The last slot of a log, with that log's redactions. Its lines were decided, but further ones may be
 * missing.
 */
export type LogTail = DecodedSlot & {readonly redacted: RedactedSlots};

/**
 * Appends the slots that no log is known to hold in full. For each, it takes the first of these that exists:
 *
 * 1. A journal's decision.
 * 2. The longest tail, completed by the highest vote if the two agree. A vote never replaces a tail, because
 *    the votes that beat it may be on other machines, or may have been discarded by a checkpoint (rule R8).
 * 3. The highest vote of the slot's epoch (rules R4 and R12).
 *
 * Even a tail and a vote that agree remain unconfirmed, since a losing batch can begin like the chosen one.
 *
 * Returns the slot in which a tail has overruled a vote, if any.
 */
export function appendLastSlots(
	copy: LogCopy,
	tails: readonly LogTail[],
	values: JournalValues,
): Slot | undefined {
	let contestedSlot: Slot | undefined;
	for (;;) {
		copy.appendDecisions(values);
		const next = findNextTails(copy, tails);
		const [longest] = next;
		const vote = values.latest(copy.end.slot + 1, copy.chat.configuration.epoch);
		if (vote && (!longest || next.some(tail => completes(vote, tail, copy))))
			copy.appendValue(vote, 'unconfirmed');
		else if (longest) {
			copy.appendLines(longest, 'unconfirmed');
			if (vote) contestedSlot = copy.end.slot;
		} else return contestedSlot;
	}
}

/**
 * Among the tails that begin at the end of the copy, returns one that is known to be whole, or else all of
 * the greatest length. Those differ only if one is damaged.
 */
function findNextTails(copy: LogCopy, tails: readonly LogTail[]): readonly LogTail[] {
	const next = tails.filter(({end, lines}) => end.bytes - lines.length === copy.end.bytes);
	const whole = next.find(({end}) => copy.isCheckpoint(end));
	const length = Math.max(...next.map(({lines}) => lines.length));
	return whole ? [whole] : next.filter(({lines}) => lines.length === length);
}

/**
 * Whether a vote yields the lines of a tail, and possibly more. A checkpoint at their slot settles the
 * question.
 */
function completes(vote: ChatValue, tail: LogTail, copy: LogCopy): boolean {
	if (copy.isCheckpoint(tail.end)) return false;
	const {lines, end} = copy.preview(vote);
	const erased = withoutTexts(lines, copy.end.bytes, tail.redacted.get(end.slot) ?? {texts: []});
	return copy.isCheckpoint(end) || erased.subarray(0, tail.lines.length).equals(tail.lines);
}
