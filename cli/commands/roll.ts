import type {AdminClient} from '../../source/chat/admin/monitor/admin-client.ts';
import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {isVoter} from '../../source/chat/model/protocol/events.ts';
import {localReplicaIds} from '../../source/chat/storage/directory/local-storage.ts';
import {UsageError, UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {LogVersion} from '../../source/replication/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {openAdminClient} from '../cluster/administration.ts';
import {monitorAdvice} from '../cluster/advice.ts';
import {pollUntilClear, withMonitor} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {log, printLine} from '../output.ts';

/**
 * `paxos-chat roll`: performs a rolling restart of this machine's replicas, leader last, waiting for each to
 * vote again. The chat stays available while they pick up a new version or new settings.
 */
export async function roll(flags: Flags): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	return withMonitor(context, async monitor => {
		const {replicas} = await monitor.once();
		const startSlot = Math.max(...replicas.map(({executed}) => executed ?? 0));
		const local = new LocalReplicas(monitor.cluster, flags, {leaveRunning: true});
		const waiting = new Set(localReplicaIds(monitor.cluster, flags));
		if (waiting.size === 0)
			throw new UsageError(
				`no replica has storage in ${flags.data}; select the cluster with --config and --data`,
			);
		await local.checkRestart([...waiting]);
		const admin = await openAdminClient({...context, cluster: monitor.cluster}, 'roll');
		while (waiting.size > 0) {
			await untilAllVote(monitor, flags);
			const leader = monitor.leader?.id;
			const id = [...waiting].find(each => each !== leader) ?? leader!;
			await reserveRestart(id, admin, monitor, flags);
			waiting.delete(id);
			log(`restarting r${id}`);
			await local.restart(id);
		}

		await untilAllVote(monitor, flags);
		printLine('all replicas on this machine were restarted and are voting');
		const raised = await raisedLogVersion(monitor, flags);
		if (raised && raised.slot > startSlot)
			printLine(
				`the log requires protocol ${raised.version} as of slot ${raised.slot}: older releases can no longer participate`,
			);
	});
}

/** Waits until the leader permits the restart, which it does for one replica at a time. */
function reserveRestart(id: ReplicaId, admin: AdminClient, monitor: Monitor, flags: Flags): Promise<void> {
	return waitOrGiveUp(flags, async () => {
		if (!monitor.leader) return 'no leader';
		const outcome = await admin.execute(monitor.leader.id, {kind: 'reserveRestart', id});
		return outcome.ok ? undefined : outcome.reason;
	});
}

/** Waits until all voters are up. A newly added replica without a vote is not needed for a majority. */
function untilAllVote(monitor: Monitor, flags: Flags): Promise<void> {
	return waitOrGiveUp(flags, () => {
		const {leader} = monitor;
		const missing = monitor.store
			.getSnapshot()
			.replicas.filter(({id}) => !leader || leader.voters.includes(id))
			.filter(({state, status}) => state !== 'up' || !isVoter(status))
			.map(({id, description}) => `r${id} (${description || 'does not vote'})`);
		return missing.join(', ') || (leader ? undefined : 'no leader');
	});
}

async function waitOrGiveUp(flags: Flags, findObstacle: Parameters<typeof pollUntilClear>[1]): Promise<void> {
	const obstacle = await pollUntilClear(flags, findObstacle, {intervalMs: 100});
	if (obstacle !== undefined)
		throw new UserError(
			`${obstacle}: the rolling restart was aborted; ${monitorAdvice(flags)}`,
			exitCodes.unavailable,
		);
}

/**
 * Waits for the leader to raise the log version to the latest one that the replicas support, and resolves
 * with it. Resolves with undefined on timeout, or if a replica does not report its version.
 */
async function raisedLogVersion(monitor: Monitor, flags: Flags): Promise<LogVersion | undefined> {
	const versions = () => monitor.store.getSnapshot().replicas.map(({status}) => status?.logVersion);
	const raised = () => versions().find(log => log && log.version >= log.latest);
	await pollUntilClear(flags, () =>
		raised() || versions().includes(undefined) ? undefined : 'an earlier version',
	);
	return raised();
}
