import {rm} from 'node:fs/promises';
import {dirname} from 'node:path';
import {openRegular} from '../../../common/regular-file.ts';
import {logStart, nextHash, readReplicaIdentity, systemDisk} from '../../../replication/index.ts';
import {addMark} from '../../log/chat-log.ts';
import {walkPath} from '../../log/log-file.ts';
import {encodeLogLine, findLogVersion} from '../../state/log-lines.ts';
import {latestLogVersion} from '../../state/log-version.ts';
import {LogWalk} from '../../state/log-walk.ts';
import {type CopiedChat, type CopyOptions, copyChat, findChatLogs, readLog} from '../copy-chat.ts';
import type {SourceFormat} from '../source-format.ts';
import {decodeOldLine, type OldLine, type OldRequest, oldValues} from './codec.ts';
import {OldState} from './old-state.ts';

const splitLines = (text: string) => text.split('\n').slice(0, -1);

const format: SourceFormat<OldRequest, OldLine> = {
	storageFormat: 6,
	values: oldValues,
	decodeLines(text) {
		const lines = splitLines(text).map(decodeOldLine);
		return lines.every(line => line !== undefined) ? lines : undefined;
	},
	createState: sessions => new OldState(sessions),
};

/** Whether the source of a restore has log version 18. */
export async function isVersion18(source: string): Promise<boolean> {
	for (const chatLog of await findChatLogs(source)) {
		// After a crash, the log may be empty.
		if (await readReplicaIdentity(dirname(chatLog), systemDisk, format.storageFormat).catch(() => undefined))
			return true;
		for await (const slots of walkPath(new LogWalk(logStart), chatLog))
			for (const {lines} of slots) {
				const version = findLogVersion(lines.toString());
				if (version > 0) return version === 18;
			}
	}

	return false;
}

/**
 * Like `copyChat`, for a chat of log version 18. The new log has no lines about members, since the current
 * rules would give them other outcomes. The caller must therefore append the resulting state to it.
 */
export async function importChat(options: Omit<CopyOptions, 'format'>): Promise<CopiedChat> {
	const oldLog = `${options.to}.old`;
	const copy = await copyChat({...options, to: oldLog, format});
	let end = logStart;
	const marks = [end];
	const file = await openRegular(options.to, 'overwrite');
	try {
		for await (const slots of readLog(oldLog, new LogWalk(logStart), options.log)) {
			let texts = '';
			for (const each of slots) {
				const {position, slot} = each.end;
				const text =
					splitLines(each.lines.toString()).map(convertLine).join('') ||
					encodeLogLine({position, slot, noOp: true});
				end = {slot, position, bytes: end.bytes + Buffer.byteLength(text), hash: nextHash(end.hash, text)};
				addMark(marks, end);
				texts += text;
			}

			await file.appendFile(texts);
		}
	} finally {
		await file.close();
	}

	await rm(oldLog);
	return {...copy, state: {...copy.state, end}, marks};
}

/** Returns a valid line in the current format, or no text if the line is dropped. */
function convertLine(json: string): string {
	const line = decodeOldLine(json)!;
	const {position, slot} = line;
	if ('state' in line) return encodeLogLine({position, slot, state: line.state});
	if ('logVersion' in line) return encodeLogLine({position, slot, logVersion: latestLogVersion});
	// Topics are rebuilt from the lines, so a redaction has to stay among them.
	const isRedaction =
		'openSession' in line && 'change' in line.openSession && line.openSession.change.type === 'redact';
	return 'text' in line || 'voters' in line || isRedaction ? `${json}\n` : '';
}
