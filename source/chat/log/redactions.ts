import {decodeChecksummed, encodeChecksummed} from '../../replication/disk/checksummed-json.ts';
import {realFiles, writeAtomically} from '../../replication/disk/file-system.ts';
import {readPrivate} from '../../replication/disk/private-files.ts';
import {decodeRedactedSlot, type RedactedSlots} from '../state/redaction.ts';

/**
 * Stores what the hash chain over chat.log needs where texts were removed. It is durable before they are overwritten, and before
 * the journal goes on behind lines without texts that came from a peer.
 */
export const writeRedactions = (path: string, slots: RedactedSlots, files = realFiles): Promise<void> =>
	writeAtomically(path, encodeChecksummed({slots: [...slots.values()]}), files);

/** Nothing if the file is missing, as it usually is, or damaged. Then chat.log looks damaged, too. */
export async function readRedactions(path: string, read = readPrivate): Promise<RedactedSlots> {
	const {slots = []} = decodeChecksummed((await read(path))?.text ?? '') ?? {};
	return new Map(
		(slots as readonly unknown[]).flatMap(data => {
			const slot = decodeRedactedSlot(data);
			return slot ? [[slot.slot, slot] as const] : [];
		}),
	);
}
