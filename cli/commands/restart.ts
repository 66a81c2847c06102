import type {Flags} from '../arguments/flags.ts';
import {loadContext} from '../cluster/context.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {parseReplicaIds} from '../cluster/replica-ids.ts';
import {printLine} from '../output.ts';

export async function restart(idTexts: readonly string[], flags: Flags): Promise<void> {
	const {cluster} = await loadContext(flags, {needsData: true});
	const ids = parseReplicaIds(cluster, idTexts);
	const replicas = new LocalReplicas(cluster, flags, {leaveRunning: true});
	await replicas.restartAll(ids, (id, pid) => printLine(`r${id} is running as process ${pid}`));
}
