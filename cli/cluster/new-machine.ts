import {execFile} from 'node:child_process';
import {hostname} from 'node:os';
import {setTimeout as sleep} from 'node:timers/promises';
import {addressOf, type ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {knownReplicasPath, writeKnownReplicas} from '../../source/chat/model/configuration/known-replicas.ts';
import {isVoter} from '../../source/chat/model/protocol/events.ts';
import {UsageError} from '../../source/common/errors.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {programName} from '../../source/program/program-name.ts';
import {log} from '../output.ts';
import {shutdownSignal} from '../shutdown.ts';
import {withMonitor} from './cluster-access.ts';
import {clusterFlags} from './cluster-flags.ts';
import type {Context} from './context.ts';

const pollMs = 500;

/**
 * Waits until the log lists the given replicas, and resolves with the updated configuration. Rejects with a
 * UserError if one of them has already been removed.
 */
export function untilAdded(context: Context, ids: readonly ReplicaId[]): Promise<ClusterConfig> {
	return withMonitor(context, async monitor => {
		const findMissing = () => ids.find(id => !addressOf(monitor.cluster, id));
		const {replicas} = await monitor.once();
		if (findMissing() !== undefined)
			log(
				`waiting to be added; run this on a cluster machine: ${programName} add ${hostname()}:${context.cluster.replicas[0]!.port}`,
			);
		if (!monitor.refusal && replicas.every(({state}) => state === 'down'))
			log(
				`no replica answers; if the cluster has moved, get a ticket on one of its new machines, and run this instead: ${programName} enroll --id ${findMissing() ?? ids[0]}${clusterFlags(context.flags)}`,
			);
		for (let id = findMissing(); id !== undefined; id = findMissing()) {
			const {nextId} = monitor.known;
			if (id < nextId)
				throw new UsageError(
					`r${id} has left the cluster, and ids are not reused: the next new replica is r${nextId}`,
				);
			await sleep(pollMs);
		}

		writeKnownReplicas(knownReplicasPath(context.flags.data), monitor.known);
		return monitor.cluster;
	});
}

/**
 * Notifies systemd (`Type=notify`) once the given replicas are voting, so that running `systemctl restart` on
 * one machine after another is a safe rolling restart.
 */
export async function notifySystemd(context: Context, ids: readonly ReplicaId[]): Promise<void> {
	await withMonitor(context, async monitor => {
		const isVoting = (id: ReplicaId) => {
			const replica = monitor.store.replica(id);
			return replica?.state === 'up' && isVoter(replica.status);
		};
		while (!shutdownSignal.aborted && !ids.every(isVoting))
			await sleep(pollMs, undefined, {signal: shutdownSignal}).catch(() => {});
	});
	if (!shutdownSignal.aborted)
		execFile('systemd-notify', ['--ready'], error => error && log(`systemd-notify: ${error.message}`));
}
