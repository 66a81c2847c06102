/** The verdict of a scenario. The first failed check ends the scenario and determines the verdict. */

export type ScenarioOutcome = 'PASS' | 'FAIL' | 'NOT SHOWN';

/** Ends a scenario as inconclusive (NOT SHOWN). Any other error ends it as a FAIL. */
export class NoVerdictError extends Error {}

/** Asserts a guarantee of the cluster. A violation fails the scenario. */
export function expect(what: string, isTrue: boolean, seen: string | number): asserts isTrue {
	if (!isTrue) throw new Error(`expected: ${what}; seen: ${seen}`);
}

/** Asserts a precondition without which a pass would prove nothing; see `NoVerdictError`. */
export function assume(what: string, isTrue: boolean, seen: string | number): asserts isTrue {
	if (!isTrue) throw new NoVerdictError(`needed: ${what}; seen: ${seen}`);
}
