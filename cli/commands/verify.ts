import {makePrivate} from '../../source/chat/admin/backup/private-source.ts';
import {
	type ReplicaVerification,
	type Verification,
	verifyStorage as verifyData,
} from '../../source/chat/admin/backup/verify.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import {countOf} from '../../source/common/text/count-of.ts';
import type {Flags} from '../arguments/flags.ts';
import {loadContext} from '../cluster/context.ts';
import {log, printJson, printLines} from '../output.ts';
import {formatTable} from '../table.ts';

/** `paxos-chat verify`: checks the files in DATA without changing them. Works while replicas run. */
export async function verify(flags: Flags): Promise<number> {
	const {cluster} = await loadContext(flags, {acceptsAnyKey: true});
	const result = await verifyData(flags.data, cluster.sessions, flags.secretFile);
	makePrivate(flags.data, log);
	if (flags.json) printJson(result);
	else printLines(formatVerification(result));
	if (result.diverged) return exitCodes.diverged;
	return result.ok ? exitCodes.success : exitCodes.failure;
}

function formatVerification({replicas, problems, divergence, ok}: Verification): readonly string[] {
	const found = [...problems, ...replicas.flatMap(replica => replica.problems)];
	if (divergence) {
		const [first, second] = divergence.replicas;
		found.push(`the logs of r${first} and r${second} differ from position ${divergence.position} on`);
	}

	const verdict = ok ? 'ok: no damage, and each log is a prefix of the longest' : 'NOT ok';
	return [...formatTable([tableHeader, ...replicas.map(rowOf)]), ...found, verdict];
}

const tableHeader = ['replica', 'state', 'messages', 'bytes', 'log (SHA-256)', 'journal'];

function rowOf({id, ok, isRunning, log, journal}: ReplicaVerification): readonly string[] {
	const torn = journal?.tornAt ? ', torn tail' : '';
	return [
		`r${id}`,
		`${ok ? 'ok' : 'DAMAGED'}${isRunning ? ', running' : ''}`,
		String(log?.messages ?? '-'),
		String(log?.bytes ?? '-'),
		log?.sha256.slice(0, 16) ?? '-',
		journal ? `${countOf(journal.entries, 'entry', 'entries')} after slot ${journal.startSlot}${torn}` : '-',
	];
}
