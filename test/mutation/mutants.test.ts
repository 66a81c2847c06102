import {afterAll, beforeAll, expect, test} from '@jest/globals';
import {type Mutant, mutants, ProjectCopy} from './mutants.ts';

/**
 * Mutation tests: each deliberate bug must fail the checks listed with it. To run only some of them, select
 * them by name with `-t`.
 */
const parallelRuns = 2;
/** Includes the wait for a copy. `ProjectCopy` limits the time of the check itself. */
const timeoutMs = 900_000;

const idleCopies: ProjectCopy[] = [];
const waiting: Array<(copy: ProjectCopy) => void> = [];

beforeAll(() => {
	for (let count = 0; count < parallelRuns; count++) idleCopies.push(new ProjectCopy());
});
afterAll(() => {
	for (const copy of idleCopies) copy.remove();
});

/**
 * Runs a check against its mutant. If the mutant survives, runs all checks in order to suggest a replacement.
 */
async function outcomeOf(mutant: Mutant, check: string): Promise<string> {
	const copy = idleCopies.pop() ?? (await new Promise<ProjectCopy>(resolve => waiting.push(resolve)));
	try {
		const failure = await copy.run(mutant, check);
		if (failure !== undefined) return `found: ${failure}`;
		const replacement = await copy.run(mutant).catch((error: Error) => error.message);
		return `not found by this check; all checks say: ${replacement ?? 'no failure'}`;
	} finally {
		const next = waiting.shift();
		if (next) next(copy);
		else idleCopies.push(copy);
	}
}

for (const mutant of mutants)
	for (const check of mutant.caughtBy)
		test.concurrent(
			`${mutant.name}: ${check}`,
			async () => {
				const outcome = await outcomeOf(mutant, check);
				expect(outcome).toMatch(/^found/);
				// A mutant that is merely broken code proves nothing.
				expect(outcome).not.toMatch(/is not defined|is not a function|Cannot read prop|SyntaxError/);
			},
			timeoutMs,
		);
