import type {ReplicaId} from '../../../source/consensus/index.ts';
import {InvariantViolation} from '../checkers/invariant-checker.ts';
import type {Simulation} from '../simulation.ts';

/** Returns a request that a replica holds although it can no longer have any effect. */
export function obsoleteRequestOf({machines}: Simulation, id: ReplicaId) {
	const {state, core} = machines[id]!.currentRun!;
	return core.requests.commands.find(request => state.isObsolete(request));
}

/**
 * Requires replicas to drop their obsolete requests within a few heartbeats. They do so when they next
 * retransmit them, and a request may have become obsolete just now.
 */
export async function requireObsoleteDropped(
	simulation: Simulation,
	ids: readonly ReplicaId[],
): Promise<void> {
	const end = simulation.eventQueue.now + 200;
	const findHolder = () => ids.find(id => obsoleteRequestOf(simulation, id));
	while (findHolder() !== undefined && simulation.eventQueue.now < end) await simulation.advance(20);
	const id = findHolder();
	if (id === undefined) return;
	const held = JSON.stringify(obsoleteRequestOf(simulation, id));
	throw new InvariantViolation('liveness', `r${id} still holds ${held}, which is applied`);
}
