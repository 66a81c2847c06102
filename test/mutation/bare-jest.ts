import {registerHooks} from 'node:module';
import {mock as nodeMock} from 'node:test';
import {setTimeout as delay} from 'node:timers/promises';
import {expect} from 'expect';

/**
 * A minimal subset of jest for running tests against mutants. It starts much faster, and stops at the first
 * failure.
 */
type TestFunction = (...row: never[]) => unknown;
type Test = {
	readonly name: string;
	readonly run: () => unknown;
	readonly timeoutMs: number;
	readonly hooks: Hooks;
};
type Hooks = {readonly before: readonly TestFunction[]; readonly after: readonly TestFunction[]};

const tests: Test[] = [];
let hooks: Hooks = {before: [], after: []};
let defaultTimeoutMs = 5000;

const addTest = (name: string, run: () => unknown, timeoutMs = defaultTimeoutMs) =>
	void tests.push({name, run, timeoutMs, hooks});
const each =
	<Row>(rows: readonly Row[]) =>
	(name: string, run: (...row: unknown[]) => unknown, timeoutMs?: number) => {
		for (const row of rows) addTest(name, () => (Array.isArray(row) ? run(...row) : run(row)), timeoutMs);
	};

export {expect};
export const test = Object.assign(addTest, {each, concurrent: addTest});
export const jest = {
	setTimeout(timeoutMs: number) {
		defaultTimeoutMs = timeoutMs;
	},
	spyOn(object: Record<string, (...args: unknown[]) => unknown>, name: string) {
		const {mock} = nodeMock.method(object, name);
		return {
			mockImplementation: (run: (...args: unknown[]) => unknown) => mock.mockImplementation(run),
			mockRestore: () => mock.restore(),
			get mock() {
				return {results: mock.calls.map(({result}) => ({value: result}))};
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
	for (const {name, run, timeoutMs, hooks} of chosen) {
		const timeout = delay(timeoutMs, undefined, {ref: false}).then(() => {
			throw new Error(`not finished after ${timeoutMs / 1000} s`);
		});
		try {
			for (const prepare of hooks.before) await prepare();
			await Promise.race([run(), timeout]);
		} catch (error) {
			return `${name}: ${(error as Error).message}`;
		}

		for (const clean of hooks.after) await clean();
	}

	return undefined;
}
