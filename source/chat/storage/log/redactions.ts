/**
 * The `redactions` file, which holds the records needed to verify chat.jsonl's hash chain across erased
 * texts. Each checkpoint appends one checksummed line with its new records. A later record of a slot replaces
 * an earlier one.
 *
 * The file grows with every erased text, and is read into memory at startup.
 */
import {dirname} from 'node:path';
import {unlessMissing} from '../../../common/system-errors.ts';
import type {Slot} from '../../../consensus/index.ts';
import type {Disk} from '../../../replication/index.ts';
import {decodeChecksummed, encodeChecksummed, writeAt, writeAtomically} from '../../../replication/index.ts';
import {decodeRedactedSlot, type RedactedSlot, type RedactedSlots} from '../../model/state/redaction.ts';

const newline = 10;

/**
 * Appends records durably. That must happen before their texts are overwritten, and before the journal is
 * compacted past redacted lines fetched from a peer. Call `recoverRedactions` first.
 */
export async function appendRedactions(
	path: string,
	slots: readonly RedactedSlot[],
	disk: Disk,
): Promise<void> {
	const file = await disk.openLog(path);
	try {
		writeAt(file, Buffer.from(encodeChecksummed({slots})), await file.size());
		await file.datasync();
	} finally {
		await file.close();
	}

	await disk.syncDirectory(dirname(path));
}

/**
 * Reads the records. Returns none if the file is missing (the usual case), and skips a torn or damaged line;
 * if its texts have been erased, chat.jsonl then fails verification.
 */
export const readRedactions = async (path: string, disk: Disk): Promise<RedactedSlots> =>
	decodeRedactions((await unlessMissing(disk.read(path))) ?? Buffer.alloc(0));

/**
 * Like `readRedactions`, for the replica that owns the file. Removes a torn line, and makes the records
 * durable, so that their texts may be erased.
 */
export async function recoverRedactions(path: string, disk: Disk): Promise<RedactedSlots> {
	const content = await unlessMissing(disk.read(path));
	if (!content) return new Map();
	const lines = content.subarray(0, content.lastIndexOf(newline) + 1);
	// Write a new file: after a failed sync, the last line may be readable although no later sync would write
	// it.
	await writeAtomically(path, lines, disk);
	return decodeRedactions(lines);
}

function decodeRedactions(content: Buffer): RedactedSlots {
	const redacted = new Map<Slot, RedactedSlot>();
	let start = 0;
	for (let end = content.indexOf(newline) + 1; end > 0; end = content.indexOf(newline, start) + 1) {
		const {slots = []} = decodeChecksummed(content.toString('utf8', start, end)) ?? {};
		for (const slot of (slots as readonly unknown[]).map(decodeRedactedSlot))
			if (slot) redacted.set(slot.slot, slot);
		start = end;
	}

	return redacted;
}
