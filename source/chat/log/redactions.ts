import type {Disk} from '../../replication/index.ts';
import {decodeChecksummed, encodeChecksummed, writeAtomically} from '../../replication/index.ts';
import {decodeRedactedSlot, type RedactedSlots} from '../state/redaction.ts';

/**
 * Stores the records needed to verify chat.log's hash chain across redacted texts. They must be durable
 * before the texts are overwritten, and before the journal is compacted past redacted lines fetched from a
 * peer.
 */
export const writeRedactions = (path: string, slots: RedactedSlots, disk: Disk): Promise<void> =>
	writeAtomically(path, encodeChecksummed({slots: [...slots.values()]}), disk);

/**
 * Reads the redaction records. Returns none if the file is missing (the usual case) or damaged; a chat.log
 * with erased texts then fails verification.
 */
export async function readRedactions(path: string, disk: Disk): Promise<RedactedSlots> {
	const {slots = []} = decodeChecksummed((await disk.readPrivateFile(path))?.text ?? '') ?? {};
	return new Map(
		(slots as readonly unknown[]).flatMap(data => {
			const slot = decodeRedactedSlot(data);
			return slot ? [[slot.slot, slot] as const] : [];
		}),
	);
}
