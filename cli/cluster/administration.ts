/** Connects the operator's commands to the right replica with the cluster's secret. */
import {AdminClient, type AdminCommandResult} from '../../source/chat/admin/monitor/admin-client.ts';
import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import {clusterError} from './advice.ts';
import {pollUntilClear, requireAnswer} from './cluster-access.ts';
import {type Context, nickOf, timeoutMsOf} from './context.ts';
import {requireSecret} from './credentials.ts';

export async function openAdminClient(context: Context, what: string): Promise<AdminClient> {
	const {cluster, flags} = context;
	const secret = await requireSecret(context, what);
	return new AdminClient({
		cluster,
		secret,
		nick: () => nickOf(flags, cluster),
		timeoutMs: timeoutMsOf(flags),
	});
}

/**
 * Converts a failed admin command to a UserError: exit code 3 if the replica was unreachable, otherwise 1.
 */
export const errorFromOutcome = (outcome: AdminCommandResult): UserError =>
	new UserError(
		outcome.ok ? '' : outcome.reason,
		outcome.isReached ? exitCodes.failure : exitCodes.unreachable,
	);

/** Finds the leader of the newest view, and waits for an election if there is none. */
export async function requireLeader(monitor: Monitor, context: Context): Promise<ReplicaId> {
	const {flags} = context;
	let leader: ReplicaId | undefined;
	const findObstacle = () => {
		requireAnswer(monitor, context);
		leader = monitor.leader?.id;
		return leader === undefined ? `no leader was elected within ${timeoutMsOf(flags) / 1000} s` : undefined;
	};
	const obstacle = await pollUntilClear(flags, findObstacle, {intervalMs: 10});
	if (leader !== undefined) return leader;
	const wasReached = monitor.store.getSnapshot().replicas.some(({status}) => status !== null);
	throw clusterError(obstacle!, wasReached, context);
}
