import {LogWalk} from '../../source/chat/model/state/log-walk.ts';
import {findText, type RedactedSlot, withoutTexts} from '../../source/chat/model/state/redaction.ts';
import type {Slot} from '../../source/consensus/index.ts';
import {logStart} from '../../source/replication/journal/log-point.ts';
import {nextHash} from '../../source/replication/replica/hash-chain.ts';

/**
 * Redacts the messages at `positions` as a replica would. Returns the new log and the metadata of the
 * redacted slots.
 */
export function redactLog(log: Buffer, positions: readonly number[]) {
	const slots = new Map<Slot, RedactedSlot>();
	const parts: Buffer[] = [];
	const walk = new LogWalk(logStart);
	let before = logStart;
	for (const {end, lines} of [...walk.add(log), ...walk.finish()]) {
		const own = positions.filter(position => position > before.position && position <= end.position);
		const texts = own.flatMap(position => {
			const text = findText(lines, before.bytes, position);
			return text ? [text] : [];
		});
		const redacted = withoutTexts(lines, before.bytes, {texts});
		parts.push(redacted);
		const {slot, hash} = end;
		if (texts.length > 0) slots.set(slot, {slot, texts, hash, redactedHash: nextHash(before.hash, redacted)});
		before = end;
	}

	return {log: Buffer.concat(parts), slots};
}
