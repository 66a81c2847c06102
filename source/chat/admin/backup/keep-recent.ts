import {rename} from 'node:fs/promises';
import {openRegular} from '../../../common/files/regular-file.ts';
import {logStart} from '../../../replication/index.ts';
import {type Contact, contactsIn, maxContacts} from '../../model/state/contacts.ts';
import {encodeLogLine} from '../../model/state/log-lines.ts';
import {type LogSlot, LogWalk} from '../../model/state/log-walk.ts';
import {ReplicatedState, type StateSnapshot} from '../../model/state/replicated-state.ts';
import {linesOf, readSlots} from '../../storage/log/log-file.ts';
import {addMark} from '../../storage/log/log-marks.ts';

/**
 * Where the messages to keep begin: at the first one that is after a position, and not before a time in
 * milliseconds.
 */
type Cutoff = {readonly after: number; readonly since: number};

/**
 * Rewrites a chat.jsonl to hold only its recent messages, preceded by a line with the state before them.
 * Resolves with the log's new end and marks, and the contacts in all messages dropped so far. The file is not
 * fsynced.
 */
export async function keepRecent(
	{after, since}: Cutoff,
	path: string,
	{end, members}: StateSnapshot,
	sessions: number,
) {
	const contacts = new Map<string, Contact>();
	const remember = (contact: Contact): void => {
		const [user, name, , rank] = contact;
		const known = contacts.get(`${user} ${name}`);
		if (known ? rank > known[3] : contacts.size < maxContacts) contacts.set(`${user} ${name}`, contact);
	};
	members.names.droppedContacts?.forEach(remember);
	const chat = new ReplicatedState({sessions});
	let hasBegun = false;
	const keep = (slot: LogSlot): Buffer => {
		if (hasBegun) return slot.lines;
		const lines = linesOf(path, slot);
		const first = lines.findIndex(line => 'text' in line && line.position > after && line.at >= since);
		hasBegun = first >= 0;
		const dropped = chat.replay(hasBegun ? lines.slice(0, first) : lines, slot.end);
		dropped.flatMap(contactsIn).forEach(remember);
		if (!hasBegun) return Buffer.alloc(0);
		const {end: _, ...state} = chat.state();
		const begin = {position: chat.position, slot: slot.end.slot, state};
		return Buffer.from([begin, ...lines.slice(first)].map(encodeLogLine).join(''));
	};
	const walk = new LogWalk(logStart);
	const marks = [logStart];
	const shorter = `${path}.shorter`;
	const [file, target] = [await openRegular(path), await openRegular(shorter, 'overwrite')];
	try {
		for await (const slots of readSlots(path, file, logStart, end, new Map())) {
			const bytes = Buffer.concat(slots.map(keep));
			for (const slot of walk.add(bytes)) addMark(marks, slot.lines, slot.end);
			await target.appendFile(bytes);
		}
	} finally {
		await Promise.all([file.close(), target.close()]);
	}

	await rename(shorter, path);
	for (const slot of walk.finish()) addMark(marks, slot.lines, slot.end);
	// If no message was kept, the file is empty, and the log starts with the next line appended.
	return {
		end: hasBegun ? walk.end : {...end, bytes: 0, hash: logStart.hash},
		marks,
		contacts: [...contacts.values()],
	};
}
