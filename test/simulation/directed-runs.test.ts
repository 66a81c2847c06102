import {describe, expect, jest, test} from '@jest/globals';
import {directedRuns, failuresOf, seeds} from './directed-runs.ts';
import {
	runInterruptedHandOver,
	runLateRequestOfLeaver,
	runMissedHandOver,
} from './reconfiguration/directed-hand-overs.ts';
import {ReconfigurationSimulation} from './reconfiguration/reconfiguration-simulation.ts';
import {defaultSettings} from './simulation.ts';

// The runs with twenty clients need over half a minute of CPU time, which a busy machine multiplies.
jest.setTimeout(600_000);

describe('directed runs', () => {
	test.each(directedRuns.filter(run => !run.isVariation))('$name, n=$n', async run => {
		expect(await failuresOf(run)).toEqual([]);
	});

	for (const replicas of [1, 3, 5]) {
		test(`the chat recovers from a crash after its leavers have ended their epoch alone, n=${replicas}`, async () => {
			for (const seed of seeds) expect(await runInterruptedHandOver(replicas, seed)).toBeUndefined();
		});
	}

	test("a request that is repeated between its node's removal and release is applied once", async () => {
		for (const seed of seeds) expect(await runLateRequestOfLeaver(3, seed)).toBeUndefined();
	});

	test('a node that is far behind sends its large command at most twice while it catches up', async () => {
		const options = {application: 'node', settings: defaultSettings, replicas: 3, moves: []} as const;
		for (const seed of seeds)
			expect([1, 2]).toContain(await new ReconfigurationSimulation(seed, options).runLaggingWriter());
	});

	test('a node that was cut off while all members were replaced learns that it is removed', async () => {
		for (const seed of seeds) expect(await runMissedHandOver(3, seed)).toBeUndefined();
	});
});
