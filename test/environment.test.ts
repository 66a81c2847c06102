import {execFileSync} from 'node:child_process';
import {readdirSync} from 'node:fs';
import {homedir} from 'node:os';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {userDirectory} from '../source/common/user-directory.ts';
import {Random} from '../source/simulation/random.ts';
import {testSeed} from './support/seed.ts';

describe('the test environment', () => {
	test.each(['one test', 'the next test'])('draws the inputs of %s from the seed', () => {
		expect(fc.sample(fc.integer())).toEqual(fc.sample(fc.integer(), {seed: testSeed}));
		expect(Math.random()).toBe(new Random(testSeed).next());
	});

	test('has an empty home directory, which child processes inherit', () => {
		const home = homedir();
		expect(readdirSync(home)).toEqual([]);
		expect(userDirectory('DATA')).toContain(home);
		for (const env of [undefined, process.env])
			expect(execFileSync('printenv', ['HOME'], {env, encoding: 'utf8'})).toBe(`${home}\n`);
	});
});
