import type {ClusterConfig} from '../../source/chat/model/configuration/cluster.ts';
import {createDataDirectory} from '../../source/chat/storage/directory/founding.ts';
import {refuseOtherUser} from '../../source/chat/storage/directory/local-storage.ts';
import {replicasLogPath} from '../../source/chat/storage/directory/paths.ts';
import {readProcessFile, runningReplicas} from '../../source/chat/storage/directory/process-file.ts';
import {refuseOtherVersion} from '../../source/chat/storage/directory/replica-directory.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {programName} from '../../source/program/program-name.ts';
import {stoppedSignal} from '../../source/supervisor/stop-replicas.ts';
import {Supervisor} from '../../source/supervisor/supervisor.ts';
import type {Flags} from '../arguments/flags.ts';
import {clusterFlags} from '../cluster/cluster-flags.ts';
import {loadContext} from '../cluster/context.ts';
import {startReplicas} from '../cluster/local-cluster.ts';
import {findOwnReplicas, refuseOtherCluster} from '../cluster/own-replicas.ts';
import {applyReplicaCount} from '../cluster/replica-count.ts';
import {isDebugLine, log, serviceLog} from '../output.ts';
import {onSignal, quiesceTimeoutMs, runAsService, shutdownSignal, untilShutdown} from '../shutdown.ts';

/**
 * `paxos-chat cluster [ID…]`: runs this machine's replicas, or only the given ones, until it receives a
 * signal or `paxos-chat stop` is run. It outlives killed replicas, because it remains their owner when they
 * are restarted.
 */
export async function cluster(idTexts: readonly string[], flags: Flags): Promise<number> {
	runAsService(serviceLog);
	await applyReplicaCount(flags);
	const context = await loadContext(flags, {needsData: true});
	const {cluster: config, ids} = await findOwnReplicas('cluster', idTexts, context);
	await refuseOtherVersion(flags.data);
	await refuseOtherUser(flags.data);
	if ((await runningReplicas(flags.data)).length > 0) return joinOthers(config, ids, flags);
	await refuseOtherCluster(config, ids, flags);
	const stopped = Promise.withResolvers<number>();
	onSignal(stoppedSignal, () => stopped.resolve(exitCodes.success));
	const supervisor = new Supervisor({
		configPath: flags.config,
		dataDirectory: flags.data,
		secretFile: flags.secretFile,
		extraArguments: flags.noFaults ? [] : ['--faults'],
		// Relay the lines, because a replica that shared this process's output could be blocked by it.
		output: (_id, line) => {
			if (ids.length === 1 || !isDebugLine(line)) log(line);
		},
		onExit: async (id, how, exitCode, pid) => {
			if (shutdownSignal.aborted) return;
			const file = how === 'SIGKILL' ? await readProcessFile(flags.data, id) : undefined;
			if (file?.isRestarting && file.pid === pid)
				return serviceLog(
					`r${id} is being restarted by another command; its output continues in ${replicasLogPath(flags.data)}`,
				);
			const code = exitCode ?? exitCodes.failure;
			// A replica that lost its storage has logged its own advice, and a restart would not help.
			const advice =
				code === exitCodes.storageLost
					? ''
					: `; to restart it: ${programName} restart ${id}${clusterFlags(flags)}`;
			if (code === exitCodes.success) serviceLog(`r${id} has stopped`);
			else serviceLog(`r${id} exited (${how})${advice}`, 'error');
			// Exit only when no child process is left, and only if the stop was clean or systemd will restart the
			// service.
			if (supervisor.isRunning || (code !== exitCodes.success && !process.env.NOTIFY_SOCKET)) return;
			// Replicas restarted by another command are still ours, but are not child processes.
			const running = await runningReplicas(flags.data).catch(() => []);
			if (!running.some(({owner}) => owner === process.pid)) stopped.resolve(code);
		},
	});
	// From here on, shutdown waits until the replicas have stopped.
	const shutdown = untilShutdown();
	await createDataDirectory(flags.data);
	const starting = startReplicas(supervisor, config, flags.data, ids, serviceLog);
	const started = await Promise.race([starting, shutdown.then(() => [])]);
	if (!shutdownSignal.aborted) serviceLog(`${namesOf(started)} running: Ctrl+C stops them`);
	if (process.env.NOTIFY_SOCKET !== undefined)
		void import('../cluster/new-machine.ts').then(({notifySystemd}) =>
			notifySystemd({...context, cluster: config}, ids),
		);
	// Keep the event loop alive: if other commands restart all replicas, no child process is left to do so.
	const waiting = setInterval(() => {}, 60_000);
	const code = await Promise.race([shutdown, stopped.promise]);
	clearInterval(waiting);
	await supervisor.stop(quiesceTimeoutMs);
	if (!shutdownSignal.aborted)
		serviceLog('all replicas have stopped: exiting', code === exitCodes.success ? 'info' : 'error');
	return code;
}

/** Starts the replicas that are down, and hands them to the process that owns the running ones. */
async function joinOthers(config: ClusterConfig, ids: readonly ReplicaId[], flags: Flags): Promise<number> {
	const running = (await runningReplicas(flags.data)).map(({id}) => id);
	const down = ids.filter(id => !running.includes(id));
	const stop = `to stop them: ${programName} stop${clusterFlags(flags)}`;
	if (down.length === 0) throw new UserError(`already running: ${namesOf(ids)}; ${stop}`);
	const {LocalReplicas} = await import('../cluster/local-replicas.ts');
	await new LocalReplicas(config, flags, {leaveRunning: true}).restartAll(down, () => {});
	log(`started ${namesOf(down)} (the others were already running); ${stop}`);
	return exitCodes.success;
}

const namesOf = (ids: readonly ReplicaId[]): string => ids.map(id => `r${id}`).join(' ');
