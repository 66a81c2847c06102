import {registerHooks} from 'node:module';
import {mock as nodeMock} from 'node:test';
import {expect} from 'expect';

/**
 * A minimal subset of jest for running tests against mutants. It starts much faster, and stops at the first
 * failure. It ignores the timeouts of tests, because a slow test must not pass for a caught mutant.
 */
type TestFunction = (...row: never[]) => unknown;
type Test = {
	readonly name: string;
	readonly run: () => unknown;
	readonly hooks: Hooks;
};
type Hooks = {readonly before: readonly TestFunction[]; readonly after: readonly TestFunction[]};

const tests: Test[] = [];
let hooks: Hooks = {before: [], after: []};

const addTest = (name: string, run: () => unknown) => void tests.push({name, run, hooks});
const each =
	<Row>(rows: readonly Row[]) =>
	(name: string, run: (...row: unknown[]) => unknown) => {
		for (const row of rows) addTest(name, () => (Array.isArray(row) ? run(...row) : run(row)));
	};

export {expect};
export const test = Object.assign(addTest, {each, concurrent: addTest});
export const jest = {
	setTimeout(_timeoutMs: number) {},
	spyOn(object: Record<string, (...args: unknown[]) => unknown>, name: string) {
		const {mock} = nodeMock.method(object, name);
		return {
			mockImplementation: (run: (...args: unknown[]) => unknown) => mock.mockImplementation(run),
			mockImplementationOnce: (run: (...args: unknown[]) => unknown) => mock.mockImplementationOnce(run),
			mockRestore: () => mock.restore(),
			get mock() {
				return {
					calls: mock.calls.map(call => call.arguments),
					results: mock.calls.map(({result}) => ({value: result})),
				};
			},
		};
	},
};
export const beforeEach = (run: TestFunction) => {
	hooks = {...hooks, before: [...hooks.before, run]};
};
export const afterEach = (run: TestFunction) => {
	hooks = {...hooks, after: [run, ...hooks.after]};
};
/** Ignored, because the process exits after the tests. */
export const afterAll = (_run: TestFunction) => {};

export function describe(_name: string, run: () => void) {
	const outer = hooks;
	run();
	hooks = outer;
}

/** Redirects later imports of `@jest/globals` to this module. */
export function replaceJest(): void {
	registerHooks({
		resolve: (specifier, context, next) =>
			specifier === '@jest/globals' ? {url: import.meta.url, shortCircuit: true} : next(specifier, context),
	});
}

/** Loads a test file, given by its path in `test` without `.test.ts`, and returns the names of its tests. */
export async function loadTests(file: string): Promise<readonly string[]> {
	const start = tests.length;
	await import(new URL(`../${file}.test.ts`, import.meta.url).href);
	return tests.slice(start).map(({name}) => name);
}

/**
 * Runs the tests whose names contain `part`. Resolves with the first failure, or with undefined if all pass.
 */
export async function firstFailure(part: string): Promise<string | undefined> {
	const chosen = tests.filter(({name}) => name.includes(part));
	if (chosen.length === 0) throw new Error(`there is no test "${part}"`);
	for (const {name, run, hooks} of chosen) {
		try {
			for (const prepare of hooks.before) await prepare();
			await run();
		} catch (error) {
			return `${name}: ${(error as Error).message}`;
		}

		for (const clean of hooks.after) await clean();
	}

	return undefined;
}
