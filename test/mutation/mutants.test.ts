import {execFileSync} from 'node:child_process';
import {beforeAll, expect, test} from '@jest/globals';
import {type Mutant, mutants, ProjectCopy} from './mutants.ts';

/**
 * Mutation tests: each deliberate bug must fail the checks listed with it. By default, only mutants whose
 * source or checks changed since the parent commit are run. `npm run campaign` runs all of them
 * (MUTANTS=all).
 */
const changed = process.env.MUTANTS === 'all' ? undefined : changedFiles();
const checks = mutants
	.flatMap(mutant => mutant.caughtBy.map(check => ({mutant, check})))
	.filter(
		({mutant, check}, index) =>
			// The first check always runs, so that the suite is never empty and the runner itself is exercised.
			index === 0 ||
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

/** Returns the files changed since the parent commit, or undefined if the git history is unavailable. */
function changedFiles(): readonly string[] | undefined {
	try {
		return execFileSync('git', ['diff', '--name-only', 'HEAD^'], {encoding: 'utf8', stdio: 'pipe'}).split(
			'\n',
		);
	} catch {
		return undefined;
	}
}

/** Returns the path of the file or folder that implements a check. */
function pathOf(check: string): string {
	const [kind, name] = check.split(' ');
	if (kind === 'test') return `test/${name}.test.ts`;
	if (kind === 'script') return `test/consensus/scripts/${name}.txt`;
	return kind === 'scope' ? 'test/model-checking/' : 'test/simulation/';
}

type Check = {readonly mutant: Mutant; readonly check: string};

const titleOf = ({mutant, check}: Check) => `${mutant.name}: ${check}`;

/**
 * Runs a check against its mutant. If the mutant survives, runs all checks in order to suggest a replacement.
 */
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
		// A mutant that is merely broken code proves nothing.
		expect(outcomes.get(title)).not.toMatch(/is not defined|is not a function|Cannot read prop|SyntaxError/);
	});
}
