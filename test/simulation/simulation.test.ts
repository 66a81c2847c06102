import {describe, expect, test} from '@jest/globals';
import {campaign} from './campaign.ts';
import {coveragePoints} from './checkers/coverage.ts';
import {drawOptions, profileNames, type RunReport, simulate} from './run.ts';
import {simulateAll} from './worker-pool.ts';

/** The seed range of this test. `npm run simulate` runs other seeds. */
const seed = 1;
const runs = 440;

/**
 * The minimum number of runs in which each coverage point must occur. It is low, but detects lost coverage.
 */
const minRunsCovered = 2;

describe('simulate', () => {
	test(`keeps every invariant in ${runs} seeds, and a healed majority serves in bounded time`, async () => {
		const report = await campaign({seed, runs});
		expect(report.profiles.flatMap(({failures}) => failures)).toEqual([]);
		expect(report.profiles.map(({profile}) => profile)).toEqual(profileNames);
		// A single node has no peers, so its only events are calls and faults.
		for (const {profile, leastEvents} of report.profiles)
			expect(leastEvents).toBeGreaterThanOrEqual(profile === 'node' ? 200 : 1000);
		expect(report.missing).toEqual([]);
		const rare = [...coveragePoints].filter(name => report.coverage[name]! < minRunsCovered);
		expect(rare).toEqual([]);
		// A maximum needs three elements to be tested, so rule R4 must not depend on a few lucky seeds.
		const elections = report.profiles.find(({profile}) => profile === 'elections')!;
		expect(
			report.coverage['three views were reported for one slot, the highest two with different values'],
		).toBeGreaterThanOrEqual(elections.runs / 2);
		expect(report.ok).toBe(true);
	}, 2_400_000);

	test('combines every value of each option with every value of each other option', () => {
		const drawn = Array.from({length: 5000}, (_, index) => drawOptions(seed + index).options);
		const names = Object.keys(drawn[0]!) as Array<keyof (typeof drawn)[number]>;
		const countOf = (...chosen: typeof names) =>
			new Set(drawn.map(each => `${chosen.map(name => each[name])}`)).size;
		const pairs = names.flatMap((one, index) => names.slice(index + 1).map(other => [one, other] as const));
		const tied = pairs.filter(([one, other]) => countOf(one, other) < countOf(one) * countOf(other));
		// Election runs need five replicas or more.
		expect(tied).toEqual([['profile', 'replicas']]);
	});

	test('lists what a small campaign did not cover', async () => {
		const {ok, missing} = await campaign({seed, runs: 1});
		expect(ok).toBe(true);
		expect(missing).toContain('all replicas crashed at once');
	});

	test('gives the same run for the same seed', async () => {
		const configs = Array.from({length: profileNames.length}, (_, index) => ({
			seed: seed + index,
			isHashed: true,
		}));
		const reports: RunReport[] = [];
		for await (const report of simulateAll(configs, 2)) reports.push(report);
		expect(new Set(reports.map(({hash}) => hash)).size).toBe(configs.length);
		// The runs follow each other in a different order than in the workers, which exposes any shared state.
		for (const [index, config] of configs.entries()) expect(await simulate(config)).toEqual(reports[index]);
	}, 600_000);
});
