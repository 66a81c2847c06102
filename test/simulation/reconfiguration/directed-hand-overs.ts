import {defaultSettings} from '../simulation.ts';
import {ReconfigurationSimulation} from './reconfiguration-simulation.ts';

const failureOf = (run: Promise<void>): Promise<string | undefined> =>
	run.then(
		() => undefined,
		(error: Error) => error.message,
	);

/**
 * Runs `ReconfigurationSimulation.runInterruptedHandOver` on a chat with this many replicas. Resolves with
 * the failure, or with undefined if the cluster recovers.
 */
export function runInterruptedHandOver(replicas: number, seed: number): Promise<string | undefined> {
	const options = {application: 'chat', settings: defaultSettings, replicas, moves: [replicas]} as const;
	return failureOf(new ReconfigurationSimulation(seed, options).runInterruptedHandOver());
}

/**
 * Runs `ReconfigurationSimulation.runMissedHandOver` on this many nodes. Resolves with the failure, or with
 * undefined if every old node stops.
 */
export function runMissedHandOver(replicas: number, seed: number): Promise<string | undefined> {
	const options = {application: 'node', settings: defaultSettings, replicas, moves: [replicas]} as const;
	return failureOf(new ReconfigurationSimulation(seed, options).runMissedHandOver());
}

/**
 * Runs `ReconfigurationSimulation.runLateRequestOfLeaver` on this many nodes. Resolves with the failure, or
 * with undefined if the request is applied once.
 */
export function runLateRequestOfLeaver(replicas: number, seed: number): Promise<string | undefined> {
	const options = {application: 'node', settings: defaultSettings, replicas, moves: [1]} as const;
	return failureOf(new ReconfigurationSimulation(seed, options).runLateRequestOfLeaver());
}
