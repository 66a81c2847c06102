import {readdir} from 'node:fs/promises';
import {join} from 'node:path';
import {listFormer} from '../../source/chat/admin/backup/set-aside.ts';
import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {integer, parseValue} from '../../source/chat/model/argument-types.ts';
import {addressOf} from '../../source/chat/model/configuration/cluster.ts';
import type {Flags} from '../arguments/flags.ts';
import {administer, withMonitor} from '../cluster/cluster-access.ts';
import {loadContext, nickOf} from '../cluster/context.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat redact POSITION`: erases a message's text from all replicas' logs. Accepts `123` or `#123`. */
export async function redact([text = '']: readonly string[], flags: Flags): Promise<void> {
	const position = parseValue('POSITION', integer(1, Number.MAX_SAFE_INTEGER), text.replace(/^#/, ''));
	const context = await loadContext(flags, {needsData: true});
	await requireSecret(context, 'redact');
	const leftovers = await withMonitor(context, async monitor => {
		await administer(context, nickOf(flags, context.cluster), {type: 'redact', position});
		await monitor.once();
		return findLeftovers(monitor, flags.data);
	});
	printLine(`the text of #${position} was erased from this chat`);
	if (leftovers.length > 0)
		log(`these unused directories may still contain it; delete them: ${leftovers.join(', ')}`);
	log('it may already have been read or copied: if it was a password, change it');
}

/**
 * Lists the directories that may still contain redacted text: those of removed replicas, and those set aside
 * by `replace`, `restore` or `enroll`.
 */
async function findLeftovers({cluster, known}: Monitor, data: string): Promise<readonly string[]> {
	const names = await readdir(data).catch((): string[] => []);
	const formerIds = Array.from({length: known.nextId}, (_, id) => id).filter(id => !addressOf(cluster, id));
	return [
		...formerIds.map(id =>
			names.includes(`replica-${id}`) ? join(data, `replica-${id}`) : `replica-${id} where r${id} ran`,
		),
		...names.filter(name => /^replica-\d+\.lost-\d+$/.test(name)).map(name => join(data, name)),
		...(await listFormer(data)),
	];
}
