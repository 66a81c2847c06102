import {test} from '@jest/globals';
import {Random} from '../../../source/simulation/random.ts';
import {testSeed} from '../../support/seed.ts';
import {FaultRun, gatewayFaults} from './fault-run.ts';

const runs = Array.from({length: Number(process.env.FAULT_RUNS ?? 5)}, (_, index) => {
	const seed = testSeed + index;
	const random = new Random(seed);
	return [seed, Array.from({length: 6}, () => random.pick(gatewayFaults))] as const;
});

test.each(runs)('the gateway keeps its promises with seed %i: %j', FaultRun.run, 300_000);
