import {integer, parseValue} from '../../source/chat/model/argument-types.ts';
import {UserError} from '../../source/common/errors.ts';
import type {Flags} from '../arguments/flags.ts';
import {errorFromOutcome, openAdminClient, requireLeader} from '../cluster/administration.ts';
import {withMonitor} from '../cluster/cluster-access.ts';
import {loadContext} from '../cluster/context.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat skip [SLOT]`: makes the leader skip a slot, and prints the slot. */
export async function skip([slotText]: readonly string[], flags: Flags): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	const slot =
		slotText === undefined ? null : parseValue('SLOT', integer(1, Number.MAX_SAFE_INTEGER - 1), slotText);
	const client = await openAdminClient(context, 'skip');
	const leader = await withMonitor(context, monitor => requireLeader(monitor, context));
	const outcome = await client.execute(leader, {kind: 'skip', slot});
	if (!outcome.ok && outcome.slot === undefined) throw errorFromOutcome(outcome);
	if (!outcome.ok) throw new UserError(`${outcome.reason}; the next free slot is ${outcome.slot}`);
	printLine(String(outcome.slot));
	log(`r${leader} skips slot ${outcome.slot} if it is still the leader`);
}
