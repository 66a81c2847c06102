/** Scenarios check where they act. The first violation ends the scenario. */

export type ScenarioOutcome = 'PASS' | 'FAIL' | 'NOT SHOWN';

/** Ends a scenario that says nothing about the replicas: NOT SHOWN. All other errors are a FAIL. */
export class NoVerdictError extends Error {}

/** Checks what the replicas guarantee. */
export function expect(what: string, isTrue: boolean, seen: string | number): asserts isTrue {
	if (!isTrue) throw new Error(`expected: ${what}; seen: ${seen}`);
}

/** Checks that the situation occurred that the scenario is about. Without it a pass would prove nothing. */
export function assume(what: string, isTrue: boolean, seen: string | number): asserts isTrue {
	if (!isTrue) throw new NoVerdictError(`needed: ${what}; seen: ${seen}`);
}
