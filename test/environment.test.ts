import {execFileSync} from 'node:child_process';
import {readdirSync} from 'node:fs';
import {homedir} from 'node:os';
import {describe, expect, test} from '@jest/globals';
import fc from 'fast-check';
import {userDirectory} from '../source/common/files/user-directory.ts';
import {Random} from '../source/simulation/random.ts';
import {filesIn, textOf} from './source-files.ts';
import {testSeed} from './support/seed.ts';
import {fixedVariables, inheritedVariables} from './variables.ts';

const knownVariables = [...inheritedVariables, ...Object.keys(fixedVariables), 'HOME', 'NODE_ENV', 'TMPDIR'];
const isUnknown = (name: string) => !knownVariables.includes(name);

describe('the test environment', () => {
	test.each(['one test', 'the next test'])('draws the inputs of %s from the seed', () => {
		expect(fc.sample(fc.integer())).toEqual(fc.sample(fc.integer(), {seed: testSeed}));
		expect(Math.random()).toBe(new Random(testSeed).next());
	});

	test("drops the user's other variables, also for child processes", () => {
		for (const env of [undefined, process.env]) {
			const names = execFileSync('printenv', {env, encoding: 'utf8'}).match(/^\w+(?==)/gm)!;
			expect(names.filter(isUnknown)).toEqual([]);
		}
	});

	test('keeps every variable that a test reads', () => {
		const reads = /process\.env(?:\.|\[')\w+|\{[^{}]*\} = process\.env\b/g;
		const names = filesIn('test')
			.flatMap(path => textOf(path).match(reads) ?? [])
			.flatMap(read => read.match(/\b[A-Z][A-Z\d_]+\b/g) ?? []);
		expect(names).toContain('REQUIRE_TOOLS');
		// The tests that read these also set them.
		expect(new Set(names.filter(isUnknown))).toEqual(new Set(['EXIT_KIND', 'FORCE_COLOR', 'VISUAL']));
	});

	test('has an empty home directory, which child processes inherit', () => {
		const home = homedir();
		expect(readdirSync(home)).toEqual([]);
		expect(userDirectory('DATA')).toContain(home);
		for (const env of [undefined, process.env])
			expect(execFileSync('printenv', ['HOME'], {env, encoding: 'utf8'})).toBe(`${home}\n`);
	});
});
