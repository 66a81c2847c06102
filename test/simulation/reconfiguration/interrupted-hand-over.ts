import {defaultSettings} from '../simulation.ts';
import {MembershipSimulation} from './reconfiguration-simulation.ts';

/**
 * Runs `MembershipSimulation.runInterruptedHandOver` on a chat with this many members. Resolves with the
 * failure, or with undefined if the cluster recovers.
 */
export function runInterruptedHandOver(members: number, seed: number): Promise<string | undefined> {
	const options = {application: 'chat', settings: defaultSettings, members, moves: [members]} as const;
	return new MembershipSimulation(seed, options).runInterruptedHandOver().then(
		() => undefined,
		(error: Error) => error.message,
	);
}
