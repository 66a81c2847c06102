import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {addressOf, type ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {outageLabels} from '../../source/chat/model/protocol/diagnosis-text.ts';
import {
	localReplicaIds,
	refuseForeignData,
	refuseOtherUser,
} from '../../source/chat/storage/directory/local-storage.ts';
import {replaceStorage} from '../../source/chat/storage/directory/replica-directory.ts';
import {messageOf, UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {programName} from '../../source/program/program-name.ts';
import type {Flags} from '../arguments/flags.ts';
import {openAdminClient, requireLeader} from '../cluster/administration.ts';
import {isOutage, salvageAdvice} from '../cluster/advice.ts';
import {pollUntilClear, withMonitor} from '../cluster/cluster-access.ts';
import {remoteClusterFlags} from '../cluster/cluster-flags.ts';
import {loadContext, patientAtTerminal} from '../cluster/context.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {parseReplicaId} from '../cluster/replica-ids.ts';
import {log, printLine} from '../output.ts';

const pollMs = 500;

/**
 * `paxos-chat replace ID…`: transfers the given replicas' votes to their current storage (rule R12). For a
 * local replica that is not running, creates new storage first.
 */
export async function replace(idTexts: readonly string[], flags: Flags): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	const {cluster} = context;
	const ids = [...new Set(idTexts.map(text => parseReplicaId(cluster, 'ID', text)))];
	const names = ids.map(id => `r${id}`).join(' ');
	const client = await openAdminClient(context, 'replace');
	let hadVote = true;
	let isRenewed = false;
	const obstacle = await withMonitor(context, monitor => {
		const ask = async () => {
			// Look up the leader on every attempt, because each voter change ends the current view.
			const outcome = await client.execute(await requireLeader(monitor, context), {kind: 'replace', ids});
			if (outcome.ok) return undefined;
			hadVote = false;
			const {absent} = outcome;
			if (absent !== undefined && !isRenewed) {
				// Only once, because a replica that exits later must keep its new storage.
				isRenewed = true;
				await renewStorage(
					cluster,
					ids.filter(id => absent.includes(id)),
					flags,
				);
			}

			return `${outcome.reason}${describeProgress(monitor, ids)}`;
		};
		const waiting = patientAtTerminal(flags);
		// A command that never gives up cannot keep its advice for the end.
		const needsAdvice = (line: string) =>
			waiting.timeout !== flags.timeout && line.startsWith(outageLabels.noQuorum);
		const report = (line: string) => log(needsAdvice(line) ? withLastResort(line, flags) : line);
		return pollUntilClear(waiting, ask, {report, intervalMs: pollMs});
	}).catch((error: unknown) => {
		throw isOutage(error) ? new UserError(withLastResort(error.message, flags), error.exitCode) : error;
	});
	if (obstacle !== undefined) throw new UserError(withLastResort(obstacle, flags), exitCodes.unavailable);
	const subject = ids.length === 1 ? names : `each of ${names}`;
	printLine(`${subject} ${hadVote ? 'is already running and voting' : 'now votes with its new storage'}`);
}

const withLastResort = (obstacle: string, flags: Flags): string =>
	`${obstacle}. If a majority has lost its storage, start a new cluster from the messages in this one: ${salvageAdvice(flags)}`;

/** Starts the replicas with new storage, except those that are remote or still running. */
async function renewStorage(cluster: ClusterConfig, ids: readonly ReplicaId[], flags: Flags): Promise<void> {
	const {data: dataDirectory, secretFile} = flags;
	const localIds = localReplicaIds(cluster, flags);
	for (const id of ids) {
		if (!localIds.includes(id)) {
			const {host} = addressOf(cluster, id)!;
			log(
				`if r${id} is not running, run this on ${host}: ${programName} replace ${id} --id ${id}${remoteClusterFlags(flags)}`,
			);
			continue;
		}

		refuseForeignData(cluster, {data: dataDirectory, secretFile: flags.secretFile}, id);
		await refuseOtherUser(dataDirectory);
		const storage = await replaceStorage({dataDirectory, secretFile, id});
		if (storage === 'inUse') continue;
		const kept = storage.setAside === undefined ? '' : `; the old files are in ${storage.setAside}`;
		log(`r${id} has new storage${kept}`);
		const replicas = new LocalReplicas(cluster, flags, {leaveRunning: true});
		await replicas.restartAll([id], () => {}).catch((error: unknown) => log(messageOf(error)));
	}
}

/** Describes how far the given replicas have caught up, or returns '' if they are up to date. */
function describeProgress(monitor: Monitor, ids: readonly ReplicaId[]): string {
	const statuses = monitor.store.getSnapshot().replicas.flatMap(({status}) => status ?? []);
	const all = Math.max(...statuses.map(({messages}) => messages));
	const own = Math.min(...statuses.filter(({id}) => ids.includes(id)).map(({messages}) => messages));
	return own < all ? `: ${Math.floor((100 * own) / all)}% of ${all} messages` : '';
}
