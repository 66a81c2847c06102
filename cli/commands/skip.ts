import type {Monitor} from '../../source/chat/admin/monitor/monitor.ts';
import {integer, parseValue} from '../../source/chat/model/argument-types.ts';
import {UserError} from '../../source/common/errors.ts';
import {exitCodes} from '../../source/common/exit-codes.ts';
import type {ReplicaId} from '../../source/consensus/index.ts';
import type {Flags} from '../arguments/flags.ts';
import {clusterError} from '../cluster/advice.ts';
import {pollUntilClear, requireAnswer, withMonitor} from '../cluster/cluster-access.ts';
import {type Context, loadContext, timeoutMsOf} from '../cluster/context.ts';
import {log, printLine} from '../output.ts';
import {errorFromOutcome, openAdminClient} from './faults.ts';

/** `paxos-chat skip [SLOT]`: makes the leader skip a slot, and prints the slot. */
export async function skip([slotText]: readonly string[], flags: Flags): Promise<number> {
	const context = await loadContext(flags, {needsData: true});
	const slot =
		slotText === undefined ? null : parseValue('SLOT', integer(1, Number.MAX_SAFE_INTEGER - 1), slotText);
	const client = await openAdminClient(context, 'skip');
	const leader = await withMonitor(context, monitor => requireLeader(monitor, context));
	const outcome = await client.execute(leader, {kind: 'skip', slot});
	if (outcome.ok) {
		printLine(String(outcome.slot));
		log(`r${leader} skips slot ${outcome.slot} if it is still the leader`);
		return exitCodes.success;
	}

	if (outcome.slot === undefined) throw errorFromOutcome(outcome);
	throw new UserError(`${outcome.reason}; the next free slot is ${outcome.slot}`);
}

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
