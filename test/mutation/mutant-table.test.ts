import {execFileSync} from 'node:child_process';
import {basename, join} from 'node:path';
import {describe, expect, test} from '@jest/globals';
import {scopes} from '../model-checking/scopes.ts';
import {directedRuns} from '../simulation/directed-runs.ts';
import {profileNames, variantNames} from '../simulation/run.ts';
import {filesIn, textOf} from '../source-files.ts';
import {mutants} from './mutants.ts';

/**
 * Keeps the table of mutants in sync with the code and the tests that it refers to. Unlike mutants.test.ts,
 * this covers every mutant on every run, because it runs none of them.
 */
const checks = [...new Set(mutants.flatMap(({caughtBy}) => caughtBy))];
const isTest = (check: string) => check.startsWith('test ');

describe('the table of mutants', () => {
	test('has at least 80 mutants with unique names, each with a check', () => {
		expect(mutants.length).toBeGreaterThanOrEqual(80);
		expect(new Set(mutants.map(({name}) => name)).size).toBe(mutants.length);
		expect(mutants.filter(({caughtBy}) => caughtBy.length === 0)).toEqual([]);
	});

	test('has only edits that match exactly once', () => {
		for (const {name, edits} of mutants)
			for (const [file, from] of edits) expect([name, textOf(file).split(from).length]).toEqual([name, 2]);
	});

	test('has only selectors that match at least one test', () => {
		const selectors = checks.filter(isTest).map(check => {
			const [, file, ...words] = check.split(' ');
			return {file: file!, part: words.join(' ')};
		});
		const args = [join(import.meta.dirname, 'list-tests.ts'), ...new Set(selectors.map(({file}) => file))];
		const output = execFileSync(process.execPath, args, {encoding: 'utf8', timeout: 60_000});
		const names: Record<string, readonly string[]> = JSON.parse(output);
		expect(selectors.filter(({file, part}) => !names[file]!.some(name => name.includes(part)))).toEqual([]);
	});

	test('names only scripts, simulations, directed runs and scopes that exist', () => {
		const known = new Set([
			...filesIn('test/consensus/scripts').map(path => `script ${basename(path, '.txt')}`),
			'simulation',
			...profileNames.map(name => `simulation ${name}`),
			...profileNames.flatMap(name => variantNames.map(variant => `simulation ${name} ${variant}`)),
			...directedRuns.map(({name, n}) => `directed ${name}, n=${n}`),
			...Object.keys(scopes).map(name => `scope ${name}`),
		]);
		const isKnown = (check: string) => known.has(check) || /^(missed-)?hand-over \d+$/.test(check);
		expect(checks.filter(check => !isTest(check) && !isKnown(check))).toEqual([]);
	});
});
