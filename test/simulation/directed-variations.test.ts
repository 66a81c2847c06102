import {expect, test} from '@jest/globals';
import {directedRuns, failuresOf} from './directed-runs.ts';

test.each(directedRuns.filter(run => run.isVariation))(
	'$name, n=$n',
	async run => {
		expect(await failuresOf(run)).toEqual([]);
	},
	600_000,
);
