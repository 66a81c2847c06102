import {readFileSync} from 'node:fs';
import {registerHooks} from 'node:module';
import {format} from 'node:util';
import {transformSync} from 'esbuild';
import {expect} from 'expect';
import {ModuleMocker} from 'jest-mock';

/**
 * A minimal subset of jest for running tests against mutants. It starts much faster, and stops at the first
 * failure. It ignores the timeouts of tests, because a slow test must not pass for a caught mutant.
 */
type TestFunction = (...row: never[]) => unknown;
export type BareTest = {
	readonly name: string;
	/** The name with the values of its row filled in. */
	readonly title: string;
	readonly run: () => unknown;
	readonly hooks: Hooks;
};
type Hooks = Readonly<Record<'setUp' | 'before' | 'after', readonly TestFunction[]>>;

const tests: BareTest[] = [];
let hooks: Hooks = {setUp: [], before: [], after: []};
let loadCount = 0;

const addTest = (name: string, run: () => unknown, title = name) =>
	void tests.push({name, title, run, hooks});
const each =
	(define: (...test: Parameters<typeof addTest>) => void) =>
	(rows: readonly unknown[]) =>
	(name: string, run: (...row: unknown[]) => unknown) => {
		for (const row of rows.map(row => (Array.isArray(row) ? row : [row])))
			define(name, () => run(...row), format(name, ...row.slice(0, name.split('%').length - 1)));
	};
const addPlainTest = (name: string, run: () => unknown) => addTest(name, run);

function addGroup(_name: string, run: () => unknown) {
	const outer = hooks;
	run();
	hooks = outer;
}

const mocker = new ModuleMocker(globalThis);

export {expect};
export const test = Object.assign(addPlainTest, {each: each(addTest), concurrent: addPlainTest, skip() {}});
export const describe = Object.assign(addGroup, {each: each(addGroup)});
export const jest = {
	setTimeout(_timeoutMs: number) {},
	fn: mocker.fn.bind(mocker),
	spyOn: mocker.spyOn.bind(mocker),
	replaceProperty: mocker.replaceProperty.bind(mocker),
	restoreAllMocks: mocker.restoreAllMocks.bind(mocker),
};
export const beforeAll = (run: TestFunction) => {
	let result: Promise<unknown> | undefined;
	hooks = {...hooks, setUp: [...hooks.setUp, () => (result ??= Promise.resolve(run()))]};
};
export const beforeEach = (run: TestFunction) => {
	hooks = {...hooks, before: [...hooks.before, run]};
};
export const afterEach = (run: TestFunction) => {
	hooks = {...hooks, after: [run, ...hooks.after]};
};
/** Ignored. Callers release the resources of a file with `endFile`. */
export const afterAll = (_run: TestFunction) => {};

/** Redirects later imports of `@jest/globals` to this module, and compiles JSX, which Node cannot strip. */
export function replaceJest(): void {
	registerHooks({
		resolve: (specifier, context, next) =>
			specifier === '@jest/globals' ? {url: import.meta.url, shortCircuit: true} : next(specifier, context),
		load(url, context, next) {
			if (!url.endsWith('.tsx')) return next(url, context);
			const {code} = transformSync(readFileSync(new URL(url), 'utf8'), {loader: 'tsx', jsx: 'automatic'});
			return {format: 'module', source: code, shortCircuit: true};
		},
	});
}

/**
 * Returns the tests of a file, given by its path in `test` without `.test.ts`. Each call evaluates the file
 * again, but not the modules that it imports.
 */
export async function loadTests(file: string): Promise<readonly BareTest[]> {
	const outer = hooks;
	await import(new URL(`../${file}.test.ts?${loadCount++}`, import.meta.url).href).finally(() => {
		hooks = outer;
	});
	return tests.splice(0);
}

/** Runs the `beforeAll` hooks that a test needs, unless they have already run. */
export async function setUp({hooks}: BareTest): Promise<void> {
	for (const prepare of hooks.setUp) await prepare();
}

/**
 * Runs a test with its hooks, and rejects with its failure. If `abort` settles first, the test is abandoned.
 */
export async function runTest(test: BareTest, abort = new Promise<never>(() => {})): Promise<void> {
	await Promise.race([setUp(test), abort]);
	try {
		for (const prepare of test.hooks.before) await Promise.race([prepare(), abort]);
		await Promise.race([test.run(), abort]);
	} finally {
		for (const clean of test.hooks.after) await clean();
	}
}

/** Runs the tests in order. Resolves with the first failure, or with undefined if all pass. */
export async function firstFailure(chosen: readonly BareTest[]): Promise<string | undefined> {
	for (const test of chosen) {
		try {
			await runTest(test);
		} catch (error) {
			return `${test.name}: ${(error as Error).message}`;
		}
	}

	return undefined;
}
