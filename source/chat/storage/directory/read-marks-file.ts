import {ignoreUnlessSpecial} from '../../../common/files/regular-file.ts';
import {
	type Disk,
	decodeChecksummed,
	encodeChecksummed,
	writeAtomically,
} from '../../../replication/index.ts';
import {decodeDeviceReadMarks} from '../../model/protocol/client-codec.ts';
import type {DeviceReadMarks} from '../../model/protocol/events.ts';

/** About twice the size of a file in which `maxReaders` devices have `maxReadMarks` marks each. */
const maxFileBytes = 16_000_000;

/**
 * Reads the saved read marks, of which a missing file has none. Rejects if the file is damaged or cannot be
 * read.
 */
export async function requireReadMarks(path: string, disk: Disk): Promise<DeviceReadMarks> {
	const file = await disk.readPrivateFile(path, maxFileBytes);
	const marks = file ? decodeDeviceReadMarks(decodeChecksummed(file.text)?.readMarks) : [];
	if (!marks) throw new Error(`${path} is damaged`);
	return marks;
}

/** Loads the saved read marks. They are not critical, so an unreadable file is treated as empty. */
export const loadReadMarks = async (path: string, disk: Disk): Promise<DeviceReadMarks> =>
	(await requireReadMarks(path, disk).catch(ignoreUnlessSpecial)) ?? [];

/** Saves the read marks atomically, in a file that only its owner can read. */
export const saveReadMarks = (path: string, readMarks: DeviceReadMarks, disk: Disk): Promise<void> =>
	writeAtomically(path, encodeChecksummed({readMarks}), disk);
