import type {Disk} from '../../replication/index.ts';
import {decodeChecksummed, encodeChecksummed, writeAtomically} from '../../replication/index.ts';
import {decodeRedactedSlot, type RedactedSlots} from '../state/redaction.ts';

/**
 * Stores what the hash chain over chat.log needs where texts were removed. It is durable before they are overwritten, and before
 * the journal goes on behind lines without texts that came from a peer.
 */
export const writeRedactions = (path: string, slots: RedactedSlots, disk: Disk): Promise<void> =>
	writeAtomically(path, encodeChecksummed({slots: [...slots.values()]}), disk);

/** Nothing if the file is missing, as it usually is, or damaged. Then chat.log looks damaged, too. */
export async function readRedactions(path: string, disk: Disk): Promise<RedactedSlots> {
	const {slots = []} = decodeChecksummed((await disk.readPrivateFile(path))?.text ?? '') ?? {};
	return new Map(
		(slots as readonly unknown[]).flatMap(data => {
			const slot = decodeRedactedSlot(data);
			return slot ? [[slot.slot, slot] as const] : [];
		}),
	);
}
