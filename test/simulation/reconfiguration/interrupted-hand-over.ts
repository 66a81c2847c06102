import {defaultSettings} from '../simulation.ts';
import {ReconfigurationSimulation} from './reconfiguration-simulation.ts';

/**
 * Runs `ReconfigurationSimulation.runInterruptedHandOver` on a chat with this many replicas. Resolves with the
 * failure, or with undefined if the cluster recovers.
 */
export function runInterruptedHandOver(replicas: number, seed: number): Promise<string | undefined> {
	const options = {application: 'chat', settings: defaultSettings, replicas, moves: [replicas]} as const;
	return new ReconfigurationSimulation(seed, options).runInterruptedHandOver().then(
		() => undefined,
		(error: Error) => error.message,
	);
}
