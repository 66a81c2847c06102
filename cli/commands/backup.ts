import {type FoundChat, restoreBackup} from '../../source/chat/backup/restore.ts';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {readSecret} from '../../source/chat/directory/cluster-secret.ts';
import {confirmedLength, type MonitorReport} from '../../source/chat/monitor/monitor-report.ts';
import {clusterIdOf} from '../../source/chat/protocol/authentication.ts';
import {countOf} from '../../source/common/count-of.ts';
import {storageLostCode, UserError} from '../../source/common/errors.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {withMonitor} from '../cluster/cluster-access.ts';
import {type Context, loadContext, restoreCommand} from '../cluster/cluster-flags.ts';
import {findRunningClusters} from '../cluster/cluster-probe.ts';
import {log, printLine} from '../output.ts';

/**
 * `paxos-chat backup DIRECTORY`: copies the chat in DATA into a new cluster directory with a single replica.
 * The replicas in DATA may be running. Creates nothing if DATA is known to be incomplete. If no majority can
 * confirm that the copy is complete, keeps the copy and fails with exit code 4.
 */
export async function backup([directory = '']: readonly string[], flags: Flags): Promise<number> {
	const context = await loadContext(flags);
	const {cluster} = context;
	const report = await askReplicas(context);
	const lengths = new Map(report?.replicas.map(({id, messages}) => [id, messages ?? 0]));
	const {messages, absentReplicas} = await restoreBackup({
		source: flags.data,
		dataDirectory: directory,
		cluster,
		secretFile: flags.secretFile,
		isBackup: true,
		log,
		check: found => requireWholeChat(found, lengths, cluster, flags),
	});
	printLine(`${directory} contains the chat from ${flags.data} up to message ${messages}`);
	printLine(`to start a new cluster from it: ${restoreCommand(directory, flags)}`);
	// The copy is known to be complete if DATA holds a majority of the journals, or if a majority confirmed the
	// end of the log.
	if (absentReplicas.length === 0 || (report && confirmedLength(report) !== null)) return 0;
	throw new UserError(
		`the newest messages may be missing from ${directory}: no majority confirmed the end of the log; repeat the backup when a majority of the replicas is up`,
		4,
	);
}

/**
 * Returns a monitor report, or undefined if this cluster is not running (another one may be using its
 * addresses).
 */
async function askReplicas(context: Context): Promise<MonitorReport | undefined> {
	const secret = await readSecret(context.flags);
	const running = await findRunningClusters(context.cluster);
	if (!secret || !running.has(clusterIdOf(secret))) return undefined;
	return withMonitor(context, async monitor => {
		const report = await monitor.once();
		// Wait for a second report, which gives the replicas in DATA time to catch up to the first one.
		await monitor.once();
		return report;
	});
}

/** Throws a UserError if the chat in DATA has gaps, or if a running replica has more messages. */
function requireWholeChat(
	{messages, gaps}: FoundChat,
	lengths: ReadonlyMap<ReplicaId, number>,
	{replicas}: ClusterConfig,
	flags: Flags,
): void {
	const longest = replicas.reduce((a, b) => ((lengths.get(b.id) ?? 0) > (lengths.get(a.id) ?? 0) ? b : a));
	const longestLength = lengths.get(longest.id) ?? 0;
	const {data} = flags;
	if (longestLength > messages)
		throw new UserError(
			`${data} has ${countOf(messages, 'message')}, and r${longest.id} on ${longest.host} has ${longestLength}: make the backup there, or wait until the replica here has caught up`,
			gaps.length > 0 ? storageLostCode : 1,
		);
	if (gaps.length > 0)
		throw new UserError(
			`${data} does not contain the whole chat: ${gaps.join('; ')}; to start a new cluster from what is left: ${restoreCommand(data, flags)}`,
			storageLostCode,
		);
}
