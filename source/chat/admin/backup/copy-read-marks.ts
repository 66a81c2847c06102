import {systemDisk} from '../../../replication/index.ts';
import {ReadMarkTable} from '../../model/people/read-mark-table.ts';
import type {DeviceReadMarks, ReadMarks} from '../../model/protocol/events.ts';
import {maxReaders} from '../../model/protocol/limits.ts';
import type {Members} from '../../model/state/members.ts';
import {replicaPaths} from '../../storage/directory/paths.ts';
import {requireReadMarks} from '../../storage/directory/read-marks-file.ts';

/**
 * The copy of a chat, with the positions of its first and last message. If it has none, `first` exceeds
 * `last`.
 */
type Copy = {readonly members: Members; readonly first: number; readonly last: number};

/**
 * Merges the read marks in the replicas' directories, which also hold people's rooms, and fits them to a copy
 * of the chat. A file that cannot be used is left out, and `log` is told so.
 */
export async function copyReadMarks(
	directories: readonly string[],
	copy: Copy,
	log: (line: string) => void,
): Promise<DeviceReadMarks> {
	const table = new ReadMarkTable(maxReaders, () => copy.members);
	for (const path of directories.map(directory => replicaPaths(directory).readMarks)) {
		const devices = await requireReadMarks(path, systemDisk).catch(() => undefined);
		if (devices) table.add(devices.map(([device, marks]) => [device, fitToCopy(marks, copy)]));
		else log(`${path} is damaged or unreadable, and is ignored: people may have to join their rooms again`);
	}

	return table.all;
}

/**
 * Lowers the marks beyond the last message, which would hide the messages that get those positions. The mark
 * of a private conversation that precedes the first message is dropped, because it only reveals who has
 * talked to whom.
 */
const fitToCopy = (marks: ReadMarks, {first, last}: Copy): ReadMarks =>
	marks
		.map(([name, position, changes = 0]) => [name, Math.min(position, last), changes] as const)
		.filter(([name, position]) => name.startsWith('#') || position >= first);
