import {parseValue, probability} from '../../source/chat/model/argument-types.ts';
import type {FaultCommand} from '../../source/chat/model/protocol/events.ts';
import type {Flags} from '../arguments/flags.ts';
import {errorFromOutcome, openAdminClient} from '../cluster/administration.ts';
import {loadContext} from '../cluster/context.ts';
import {parseReplicaIds} from '../cluster/replica-ids.ts';
import {log, printLine} from '../output.ts';

/** `paxos-chat kill ID…`: tells each replica to send itself SIGKILL. */
export const kill = (ids: readonly string[], flags: Flags): Promise<void> =>
	execute(flags, {kind: 'kill'}, ids, 'was killed');

export const isolate = (ids: readonly string[], flags: Flags): Promise<void> =>
	execute(flags, {kind: 'isolate'}, ids, 'is isolated from its peers');

export const heal = (ids: readonly string[], flags: Flags): Promise<void> =>
	execute(flags, {kind: 'heal'}, ids, 'has no injected faults');

export async function loss([share = '', ...ids]: readonly string[], flags: Flags): Promise<void> {
	const command = {kind: 'loss', probability: parseValue('P', probability, share)} as const;
	const percent = Number((command.probability * 100).toPrecision(6));
	return execute(flags, command, ids, `drops ${percent}% of the messages from its peers`);
}

/**
 * Runs a fault command on the given replicas (all by default), prints `done` for each success and logs the
 * unreachable ones. Throws a UserError if none is reachable or if any refuses the command.
 */
async function execute(
	flags: Flags,
	command: FaultCommand,
	idTexts: readonly string[],
	done: string,
): Promise<void> {
	const context = await loadContext(flags, {needsData: true});
	const ids = parseReplicaIds(context.cluster, idTexts.length === 0 ? ['all'] : idTexts);
	const client = await openAdminClient(context, command.kind);
	const outcomes = await Promise.all(ids.map(id => client.execute(id, command)));
	const refused = outcomes.find(({ok, isReached}) => !ok && isReached);
	const failed = refused ?? (outcomes.some(({ok}) => ok) ? undefined : outcomes[0]);
	for (const [index, outcome] of outcomes.entries()) {
		if (outcome.ok) printLine(`r${ids[index]} ${done}`);
		else if (outcome !== failed) log(outcome.reason);
	}

	if (failed !== undefined) throw errorFromOutcome(failed);
}
