import {randomBytes} from 'node:crypto';
import type {OutboxEntry, OutboxFile} from '../../source/chat/client/session/outbox.ts';
import {mainRoom, targetOf} from '../../source/chat/model/state/rooms.ts';
import type {KeptLines} from '../../source/screen/line-mode/held-lines.ts';
import type {LineScreenOptions} from '../../source/screen/line-mode/line-screen.ts';

/**
 * Stores the lines that are not messages yet in a file of the outbox's format, which gives them its locking
 * and its handover between windows. It is never a client's outbox. Each line is an entry, and a group shares
 * its `sinceMs`. An entry is `failed` if it may be for a private conversation that was never reached.
 */
export function keptLinesIn(file: OutboxFile | undefined): LineScreenOptions['kept'] {
	const groups = Map.groupBy(file?.entries ?? [], ({sinceMs, target}) => `${sinceMs} ${target?.room}`);
	return {
		lines: Array.from(groups.values(), entries => ({
			conversation: entries[0]!.target?.room ?? mainRoom,
			isUnsure: entries[0]!.delivery.state === 'failed',
			cluster: entries[0]!.cluster,
			texts: entries.map(({text}) => text),
		})),
		save(lines) {
			const nowMs = Date.now();
			file?.write(lines.flatMap((group, index) => toEntries(group, nowMs + index)));
		},
	};
}

const toEntries = (
	{conversation, isUnsure, cluster, texts}: KeptLines,
	sinceMs: number,
): readonly OutboxEntry[] =>
	texts.map(text => ({
		id: randomBytes(16).toString('hex'),
		nick: '',
		text,
		target: targetOf(conversation),
		sinceMs,
		cluster,
		delivery: isUnsure ? {state: 'failed', reason: 'may be private'} : {state: 'queued'},
	}));
