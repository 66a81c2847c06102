import {rm} from 'node:fs/promises';
import {dirname} from 'node:path';
import {openRegular} from '../../common/regular-file.ts';
import {decodeChecksummed, type LogPoint, logStart, systemDisk} from '../../replication/index.ts';
import {replicaPaths} from '../directory/paths.ts';
import {walkPath} from '../log/log-file.ts';
import {findLogVersion} from '../state/log-lines.ts';
import {oldestLogVersion} from '../state/log-version.ts';
import {LogWalk} from '../state/log-walk.ts';
import {type CopiedChat, type CopyOptions, copyChat, findChatLogs, readLog} from './copy-chat.ts';
import {OlderLines} from './older-lines.ts';

/** Whether the first log version that the source's logs record is older than release 1.0. */
export async function isOlderChat(source: string): Promise<boolean> {
	for (const chatLog of await findChatLogs(source))
		for await (const slots of walkPath(new LogWalk(logStart), chatLog))
			for (const {lines} of slots) {
				const version = findLogVersion(lines.toString());
				if (version > 0) return version < oldestLogVersion;
			}

	return false;
}

/**
 * Like `copyChat`, for a chat of log version 17. It converts the longest log in the source, and reads no
 * journals: the log of a backup is complete, and so is that of a cluster that was stopped in an orderly way.
 */
export async function importChat(options: CopyOptions): Promise<CopiedChat> {
	const {source, to, log} = options;
	const logs = [];
	for (const chatLog of await findChatLogs(source)) logs.push(await inspectLog(chatLog, log));
	const {chatLog, damage} = logs.toSorted(
		(a, b) => b.messages - a.messages || a.damage.length - b.damage.length || b.bytes - a.bytes,
	)[0]!;
	const converted = `${to}.converted`;
	const gaps = [...damage, ...(await convertLog(chatLog, converted, log))];
	const copy = await copyChat({...options, source: converted});
	await rm(converted);
	// The log of a backup ends without voters.
	if (copy.absentReplicas.length > 0)
		log(
			`${source} has journals of an older version, which were not read: if its replicas were killed rather than stopped, the last messages may be missing`,
		);
	return {...copy, gaps, isDamaged: gaps.length > 0, absentReplicas: []};
}

/** Measures a log, and checks its hash chain against the snapshot next to it, if there is one. */
async function inspectLog(chatLog: string, log: CopyOptions['log']) {
	const snapshot = await systemDisk.readPrivateFile(replicaPaths(dirname(chatLog)).snapshot);
	const known = decodeChecksummed(snapshot?.text ?? '')?.end as LogPoint | undefined;
	let isVerified = known === undefined || known.bytes === 0;
	const walk = new LogWalk(logStart);
	for await (const slots of readLog(chatLog, walk, log))
		isVerified ||= slots.some(({end}) => end.hash === known?.hash);
	const damage: string[] = [];
	if (walk.damagedAt !== undefined) damage.push(`${chatLog} is damaged at byte ${walk.damagedAt}`);
	else if (!isVerified) damage.push(`${chatLog} is damaged before byte ${known?.bytes}: hash mismatch`);
	return {chatLog, messages: walk.end.position, bytes: walk.end.bytes, damage};
}

/** Writes a log in the current format, up to its first unreadable slot. Resolves with the resulting gaps. */
async function convertLog(chatLog: string, to: string, log: CopyOptions['log']): Promise<readonly string[]> {
	const older = new OlderLines();
	const file = await openRegular(to, 'overwrite');
	try {
		for await (const slots of readLog(chatLog, new LogWalk(logStart), log)) {
			const texts = slots.map(({lines}) => older.convert(lines.toString()));
			const invalid = texts.indexOf(undefined);
			await file.appendFile((invalid === -1 ? texts : texts.slice(0, invalid)).join(''));
			if (invalid !== -1)
				return [`slot ${slots[invalid]!.end.slot} has a line that this version cannot read`];
		}

		return [];
	} finally {
		await file.close();
	}
}
