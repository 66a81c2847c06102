import {describe, expect, jest, test} from '@jest/globals';
import {directedRuns, runDirected} from './directed-runs.ts';
import {runInterruptedHandOver, runMissedHandOver} from './reconfiguration/directed-hand-overs.ts';

/** Set `RUN_SEEDS=10` to try more seeds, for example after a change to the core. */
const seeds = Array.from({length: Number(process.env.RUN_SEEDS ?? 1)}, (_, index) => index + 1);

// The runs with twenty clients need over half a minute of CPU time, which a busy machine multiplies.
jest.setTimeout(600_000);

describe('directed runs', () => {
	for (const run of directedRuns) {
		test(`${run.name}, n=${run.n}`, async () => {
			const failures: string[] = [];
			for (const seed of seeds) {
				const failure = await runDirected(run, seed);
				if (failure !== undefined) failures.push(`seed ${seed}: ${failure}`);
			}

			expect(failures).toEqual([]);
		});
	}

	for (const replicas of [1, 3, 5]) {
		test(`the chat recovers from a crash after its leavers have ended their epoch alone, n=${replicas}`, async () => {
			for (const seed of seeds) expect(await runInterruptedHandOver(replicas, seed)).toBeUndefined();
		});
	}

	test('a node that was cut off while all members were replaced learns that it is removed', async () => {
		for (const seed of seeds) expect(await runMissedHandOver(3, seed)).toBeUndefined();
	});
});
