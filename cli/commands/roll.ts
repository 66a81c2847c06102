import type {Monitor} from '../../source/chat/client/monitor.ts';
import {UserError} from '../../source/common/errors.ts';
import type {LogVersion} from '../../source/replication/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {waitOut, withMonitor} from '../cluster/cluster-access.ts';
import {loadCluster, monitorAdvice} from '../cluster/cluster-flags.ts';
import {localReplicaIds} from '../cluster/local-cluster.ts';
import {LocalReplicas} from '../cluster/local-replicas.ts';
import {log, print} from '../output.ts';

/**
 * `paxos-chat roll`: restarts the replicas of this machine one after the other, the leader last, and waits until each votes
 * again. So the chat goes on while they get a new version or new settings.
 */
export async function roll(flags: Flags): Promise<number> {
	return withMonitor(loadCluster(flags), flags, async monitor => {
		const {replicas} = await monitor.once();
		const startSlot = Math.max(...replicas.map(({executed}) => executed ?? 0));
		const local = new LocalReplicas(monitor.cluster, {...flags, leaveRunning: true});
		const waiting = new Set(await localReplicaIds(monitor.cluster));
		if (waiting.size === 0) throw new UserError('no replica belongs to this machine', 2);
		while (waiting.size > 0) {
			await untilAllVote(monitor, flags);
			const leader = monitor.leader?.id;
			const id = [...waiting].find(each => each !== leader) ?? leader!;
			waiting.delete(id);
			log(`restarts r${id}`);
			await local.restart(id);
		}

		await untilAllVote(monitor, flags);
		print('all replicas of this machine were restarted, and vote\n');
		const raised = await raisedLogVersion(monitor, flags);
		if (raised && raised.slot > startSlot)
			print(
				`the log needs protocol ${raised.version} from slot ${raised.slot} on: earlier releases cannot take part any more\n`,
			);
		return 0;
	});
}

/** With one more down, the others must still be able to decide. */
async function untilAllVote(monitor: Monitor, flags: Flags): Promise<void> {
	const obstacle = await waitOut(flags, () => {
		const missing = monitor.store
			.getSnapshot()
			.replicas.filter(({state, status}) => state !== 'up' || status?.role === 'nonVoting')
			.map(({id, description}) => `r${id} (${description || 'does not vote'})`);
		return missing.join(', ') || (monitor.leader ? undefined : 'nobody leads');
	});
	if (obstacle !== undefined)
		throw new UserError(`${obstacle}: restarts no other replica meanwhile; ${monitorAdvice(flags)}`, 4);
}

/** Resolves with the version of the log, after the leader has raised it if all replicas know a later one. */
async function raisedLogVersion(monitor: Monitor, flags: Flags): Promise<LogVersion | undefined> {
	const versions = () => monitor.store.getSnapshot().replicas.map(({status}) => status?.logVersion);
	const raised = () => versions().find(log => log && log.version >= log.latest);
	await waitOut(flags, () => (raised() || versions().includes(undefined) ? undefined : 'an earlier version'));
	return raised();
}
