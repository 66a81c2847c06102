import {execFileSync} from 'node:child_process';
import {beforeAll, expect, test} from '@jest/globals';
import {textOf} from '../source-files.ts';
import {type Mutant, mutants, ProjectCopy} from './mutants.ts';

/**
 * Shows that the tests find bugs: each of these deliberate bugs fails the checks that are noted beside it. Tries those whose files
 * differ from the parent commit. `npm run campaign` tries all (MUTANTS=all).
 */
const changed = process.env.MUTANTS === 'all' ? undefined : changedFiles();
const checks = mutants
	.flatMap(mutant => mutant.caughtBy.map(check => ({mutant, check})))
	.filter(
		({mutant, check}) =>
			changed === undefined ||
			mutant.edits.some(([file]) => changed.includes(file)) ||
			changed.some(file => file.startsWith(pathOf(check))),
	);
const outcomes = new Map<string, string>();
const parallelRuns = 2;

beforeAll(async () => {
	const pending = [...checks];
	const work = async () => {
		const copy = new ProjectCopy();
		try {
			for (let next = pending.shift(); next; next = pending.shift())
				outcomes.set(titleOf(next), await outcomeOf(copy, next));
		} finally {
			copy.remove();
		}
	};
	await Promise.all(Array.from({length: parallelRuns}, work));
}, 1_200_000);

/** Undefined if the history is not here. */
function changedFiles(): readonly string[] | undefined {
	try {
		return execFileSync('git', ['diff', '--name-only', 'HEAD^'], {encoding: 'utf8', stdio: 'pipe'}).split(
			'\n',
		);
	} catch {
		return undefined;
	}
}

/** What a check is made of. */
function pathOf(check: string): string {
	const [kind, name] = check.split(' ');
	if (kind === 'test') return `test/${name}.test.ts`;
	if (kind === 'script') return `test/consensus/scripts/${name}.txt`;
	return kind === 'scope' ? 'test/model-checking/' : 'test/simulation/';
}

type Check = {readonly mutant: Mutant; readonly check: string};

const titleOf = ({mutant, check}: Check) => `${mutant.name}: ${check}`;

/** If the check does not find the bug any more, runs all checks, to say which one could replace it. */
async function outcomeOf(copy: ProjectCopy, {mutant, check}: Check): Promise<string> {
	try {
		const failure = await copy.run(mutant, check);
		if (failure !== undefined) return `found: ${failure}`;
		return `not found by this check, but by: ${(await copy.run(mutant)) ?? 'none'}`;
	} catch (error) {
		return (error as Error).message;
	}
}

for (const title of checks.map(titleOf)) {
	test(title, () => {
		expect(outcomes.get(title)).toMatch(/^found/);
		// A mutant that cannot run shows nothing.
		expect(outcomes.get(title)).not.toMatch(/is not defined|is not a function|Cannot read prop|SyntaxError/);
	});
}

test('there are at least 80 mutants, with different names, and each has its place', () => {
	expect(new Set(mutants.map(({name}) => name)).size).toBe(mutants.length);
	expect(mutants.length).toBeGreaterThanOrEqual(80);
	for (const {name, edits} of mutants)
		for (const [file, from] of edits) expect([name, textOf(file).split(from).length]).toEqual([name, 2]);
});
