import {execFile} from 'node:child_process';
import {hostname} from 'node:os';
import {setTimeout as sleep} from 'node:timers/promises';
import type {ClusterConfig} from '../../source/chat/cluster.ts';
import {readSecret, secretPath} from '../../source/chat/directory/cluster-secret.ts';
import {knownReplicasPath, writeKnownReplicas} from '../../source/chat/directory/known-replicas.ts';
import {UserError} from '../../source/common/errors.ts';
import {programName} from '../../source/common/program-name.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {log} from '../output.ts';
import {shutdownSignal} from '../shutdown.ts';
import {withMonitor} from './cluster-access.ts';
import {localReplicaIds} from './local-cluster.ts';

const pollMs = 500;

/** On a new machine of a cluster: waits until the log names a replica here. */
export async function untilAdded(config: ClusterConfig, flags: Flags): Promise<ClusterConfig> {
	if (config.invitation || !(await readSecret(flags.data)))
		throw new UserError(
			`${flags.config}: no replica belongs to this machine; run this on the machine of a replica, select another file with --config, or, on a new machine of the cluster, put a copy of its secret into ${secretPath(flags.data)} first`,
			2,
		);
	const {port = 7100} = config.replicas[0] ?? {};
	log(`waits to be added; type on a machine of the cluster: ${programName} add ${hostname()}:${port}`);
	return withMonitor(config, flags, async monitor => {
		while (!shutdownSignal.aborted && (await localReplicaIds(monitor.cluster)).length === 0)
			await sleep(pollMs, undefined, {signal: shutdownSignal}).catch(() => {});
		writeKnownReplicas(knownReplicasPath(flags.data), monitor.known);
		return monitor.cluster;
	});
}

/** With `Type=notify`, the start of a service ends when its replicas vote. So `systemctl restart` can go from machine to machine. */
export async function tellSystemd(
	config: ClusterConfig,
	ids: readonly ReplicaId[],
	flags: Flags,
): Promise<void> {
	await withMonitor(config, flags, async monitor => {
		const isVoting = (id: ReplicaId) => {
			const replica = monitor.store.replica(id);
			return replica?.state === 'up' && replica.status?.role !== 'nonVoting';
		};
		while (!shutdownSignal.aborted && !ids.every(isVoting))
			await sleep(pollMs, undefined, {signal: shutdownSignal}).catch(() => {});
	});
	if (!shutdownSignal.aborted)
		execFile('systemd-notify', ['--ready'], error => error && log(`systemd-notify: ${error.message}`));
}
