import {ignoreUnlessSpecial} from '../../common/regular-file.ts';
import {decodeChecksummed, encodeChecksummed, systemDisk, writeAtomically} from '../../replication/index.ts';
import type {PeopleReadMarks} from '../protocol/events.ts';
import {decodePeopleReadMarks} from '../protocol/read-marks-codec.ts';

/** What people had read before the last stop. Nothing depends on it: a file that cannot be read is like none. */
export async function loadReadMarks(path: string): Promise<PeopleReadMarks> {
	const file = await systemDisk.readPrivateFile(path).catch(ignoreUnlessSpecial);
	return (file && decodePeopleReadMarks(decodeChecksummed(file.text)?.readMarks)) ?? [];
}

/** If the disk fails, the journal notices that, too. */
export const saveReadMarks = (path: string, readMarks: PeopleReadMarks): Promise<void> =>
	writeAtomically(path, encodeChecksummed({readMarks}), systemDisk).catch(() => {});
