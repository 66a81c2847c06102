import {integer, parseValue} from '../arguments/argument-types.ts';
import type {Flags} from '../arguments/flags.ts';
import {changeMembers} from '../cluster/cluster-access.ts';
import {loadCluster, nickOf} from '../cluster/cluster-flags.ts';
import {requireSecret} from '../cluster/credentials.ts';
import {log, print} from '../output.ts';

/** `paxos-chat redact POSITION`: removes the text of a message from the logs of all replicas. The screens write `#123`. */
export async function redact([text = '']: readonly string[], flags: Flags): Promise<number> {
	const position = parseValue('POSITION', integer(1, Number.MAX_SAFE_INTEGER), text.replace(/^#/, ''));
	const cluster = loadCluster(flags);
	await requireSecret(flags, 'redact');
	await changeMembers(cluster, flags, nickOf(flags, cluster), {type: 'redact', position});
	print(`the text of #${position} is not in this chat any more\n`);
	log('somebody may have read or copied it: change a password in any case');
	return 0;
}
