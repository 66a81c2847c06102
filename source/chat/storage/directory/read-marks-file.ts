import {ignoreUnlessSpecial} from '../../../common/regular-file.ts';
import {
	type Disk,
	decodeChecksummed,
	encodeChecksummed,
	writeAtomically,
} from '../../../replication/index.ts';
import {decodeDeviceReadMarks} from '../../model/protocol/client-codec.ts';
import type {DeviceReadMarks} from '../../model/protocol/events.ts';

/** Loads the saved read marks. They are not critical, so an unreadable file is treated as empty. */
export async function loadReadMarks(path: string, disk: Disk): Promise<DeviceReadMarks> {
	const file = await disk.readPrivateFile(path).catch(ignoreUnlessSpecial);
	return (file && decodeDeviceReadMarks(decodeChecksummed(file.text)?.readMarks)) ?? [];
}

/** Saves the read marks atomically. Errors are ignored, since the journal will detect a failing disk. */
export const saveReadMarks = (path: string, readMarks: DeviceReadMarks, disk: Disk): Promise<void> =>
	writeAtomically(path, encodeChecksummed({readMarks}), disk).catch(() => {});
