import {expect, test} from '@jest/globals';
import {testSeed} from '../../support/seed.ts';
import {temporaryDirectory} from '../../support/temporary-directory.ts';
import {noFaults} from '../faults/fault-kinds.ts';
import {Simulation} from '../simulation.ts';
import {CopyChecker} from './copy-checker.ts';
import {contestLastSlots} from './copy-run.ts';

const seeds = Array.from({length: Number(process.env.COPY_SEEDS ?? 8)}, (_, index) => testSeed + index);

test.each(seeds)('copies of the disks hold what was decided (seed %i)', async seed => {
	const replicas = seed % 4 === 0 ? 5 : 3;
	const simulation = new Simulation(seed, replicas, noFaults, {founders: seed % 3 === 0 ? 1 : replicas});
	const checker = new CopyChecker(simulation, temporaryDirectory());
	await contestLastSlots(simulation, () => checker.check());
	expect(checker.violations).toEqual([]);
});
