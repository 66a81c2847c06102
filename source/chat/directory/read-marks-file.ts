import {ignoreUnlessSpecial} from '../../common/regular-file.ts';
import {decodeChecksummed, encodeChecksummed, systemDisk, writeAtomically} from '../../replication/index.ts';
import type {PeopleReadMarks} from '../protocol/events.ts';
import {decodePeopleReadMarks} from '../protocol/read-marks-codec.ts';

/** Loads the saved read marks. They are not critical, so an unreadable file is treated as empty. */
export async function loadReadMarks(path: string): Promise<PeopleReadMarks> {
	const file = await systemDisk.readPrivateFile(path).catch(ignoreUnlessSpecial);
	return (file && decodePeopleReadMarks(decodeChecksummed(file.text)?.readMarks)) ?? [];
}

/** Saves the read marks atomically. Errors are ignored, since the journal will detect a failing disk. */
export const saveReadMarks = (path: string, readMarks: PeopleReadMarks): Promise<void> =>
	writeAtomically(path, encodeChecksummed({readMarks}), systemDisk).catch(() => {});
