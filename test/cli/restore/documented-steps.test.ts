import {describe, expect, jest} from '@jest/globals';
import {documentedSteps, Machines, test} from './machines.ts';

jest.setTimeout(180_000);

describe('a restore on three machines', () => {
	test('is refused while a replica runs, and loses nothing if it is repeated', async () => {
		const machines = await new Machines().found();
		const withoutLastStop = documentedSteps.slice(0, 4).toSpliced(2, 1);
		expect(await machines.follow(withoutLastStop)).toEqual([
			expect.stringContaining('r2 is still running at cat:7100'),
		]);
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.succeed('cat', '--plain', 'july\n');
		expect(await machines.follow(documentedSteps)).toEqual([]);
		await machines.expectChat(['january', 'july']);
		expect(machines.hasFormer('june')).toBe(true);
	});
});
